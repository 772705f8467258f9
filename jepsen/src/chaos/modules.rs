//! The workloads of the modules above git: images, packages, merges with webhooks, and CI jobs.

use std::net::Ipv4Addr;
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::images::Images;
use super::jobs::Jobs;
use super::merges::Merges;
use super::packages::Packages;
use super::workload::Door;
use crate::checkers::Verdict;
use crate::harness::Operator;

/// The clients of all these workloads.
pub(super) struct Modules {
    images: Images,
    packages: Packages,
    merges: Merges,
    jobs: Option<Jobs>,
}

/// Returns the setting that lets a frontend send webhooks to the clients' address.
pub(super) fn allow_webhooks(clients: Ipv4Addr) -> (String, String) {
    let key = "DEVFLOW_OUTBOUND__ALLOW";
    (key.to_owned(), format!("{clients}/32"))
}

impl Modules {
    /// Prepares clients at `address`. CI jobs run only if their `runners` get a directory.
    pub(super) fn connect(
        frontends: &[Door],
        address: Ipv4Addr,
        runners: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let jobs = runners.map(|directory| Jobs::connect(frontends.to_vec(), directory));
        Ok(Self {
            images: Images::connect(frontends.to_vec())?,
            packages: Packages::connect(frontends.to_vec())?,
            merges: Merges::connect(frontends.to_vec(), address)?,
            jobs: jobs.transpose()?,
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let with_jobs = || match &self.jobs {
            Some(jobs) => jobs.run_during(work),
            None => work(),
        };
        let with_merges = || self.merges.run_during(with_jobs);
        self.images
            .run_during(|| self.packages.run_during(with_merges))
    }

    /// Judges the workloads side by side, once all faults are healed.
    pub(super) fn judge(&self, operator: &Operator, timeout: Duration) -> Vec<Verdict> {
        let (mut images, mut packages, mut merges) = (None, None, None);
        let jobs = thread::scope(|scope| {
            scope.spawn(|| images = Some(self.images.judge(operator, timeout)));
            scope.spawn(|| packages = Some(self.packages.judge(timeout)));
            scope.spawn(|| merges = Some(self.merges.judge(timeout)));
            self.jobs.as_ref().map(|jobs| jobs.judge(timeout))
        });
        let (images, merges) = (images.into_iter().flatten(), merges.into_iter().flatten());
        images.chain(packages).chain(merges).chain(jobs).collect()
    }
}
