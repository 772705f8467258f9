//! The workloads of the modules above git: images, packages, merges with webhooks, and CI jobs. A
//! soak adds GitHub's API and code search.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use super::github::Github;
use super::images::Images;
use super::jobs::Jobs;
use super::merges::Merges;
use super::packages::Packages;
use super::runners::Runners;
use super::search::Search;
use super::workload::Door;
use crate::checkers::Verdict;
use crate::harness::Operator;

/// The clients of all these workloads.
pub(super) struct Modules {
    frontends: Vec<Door>,
    address: Ipv4Addr,
    images: Images,
    packages: Packages,
    merges: Merges,
    jobs: Option<Jobs>,
    github_and_search: Option<(Github, Search)>,
}

/// Returns the setting that lets a frontend send webhooks to the clients' address.
pub(super) fn allow_webhooks(clients: Ipv4Addr) -> (String, String) {
    let key = "DEVFLOW_OUTBOUND__ALLOW";
    (key.to_owned(), format!("{clients}/32"))
}

impl Modules {
    /// Prepares the clients of images, packages and merges at `address`.
    pub(super) fn connect(frontends: &[Door], address: Ipv4Addr) -> anyhow::Result<Self> {
        Ok(Self {
            frontends: frontends.to_vec(),
            address,
            images: Images::connect(frontends.to_vec())?,
            packages: Packages::connect(frontends.to_vec())?,
            merges: Merges::connect(frontends.to_vec(), address)?,
            jobs: None,
            github_and_search: None,
        })
    }

    /// Adds CI jobs, and returns their runners. `program` is another binary than the one under test.
    pub(super) fn add_jobs(
        &mut self,
        directory: &Path,
        program: Option<&Path>,
    ) -> anyhow::Result<Arc<Runners>> {
        let jobs = Jobs::connect(self.frontends.clone(), directory, program)?;
        Ok(Arc::clone(&self.jobs.insert(jobs).runners))
    }

    /// Adds the clients of GitHub's API and of code search.
    pub(super) fn add_github_and_search(&mut self, directory: &Path) -> anyhow::Result<()> {
        self.github_and_search = Some((
            Github::connect(self.frontends.clone(), self.address)?,
            Search::connect(self.frontends.clone(), directory)?,
        ));
        Ok(())
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let with_github = || match &self.github_and_search {
            Some((github, search)) => github.run_during(|| search.run_during(work)),
            None => work(),
        };
        let with_jobs = || match &self.jobs {
            Some(jobs) => jobs.run_during(with_github),
            None => with_github(),
        };
        let with_merges = || self.merges.run_during(with_jobs);
        self.images
            .run_during(|| self.packages.run_during(with_merges))
    }

    /// Judges the workloads side by side, once all faults are healed.
    pub(super) fn judge(&self, operator: &Operator, timeout: Duration) -> Vec<Verdict> {
        let mut verdicts: [Vec<Verdict>; 6] = Default::default();
        let [images, packages, merges, jobs, writes, found] = &mut verdicts;
        thread::scope(|scope| {
            scope.spawn(|| images.extend(self.images.judge(operator, timeout)));
            scope.spawn(|| packages.push(self.packages.judge(timeout)));
            scope.spawn(|| merges.extend(self.merges.judge(timeout)));
            if let Some((github, search)) = &self.github_and_search {
                scope.spawn(move || writes.extend(github.judge(timeout)));
                scope.spawn(move || found.push(search.judge(timeout)));
            }
            jobs.extend(self.jobs.as_ref().map(|it| it.judge(timeout)));
        });
        verdicts.concat()
    }
}
