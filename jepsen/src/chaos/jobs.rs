//! The CI workload: clients commit, and one runner per frontend runs the commits' workflows.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::RngExt;
use serde_json::{Value, json};

use super::background::{ensure_none, lock, repeat_during, require, retry, use_token};
use super::runners::Runners;
use super::workload::{Door, Request};
use crate::checkers::Verdict;
use crate::harness::{ADMINISTRATOR, Git, Http};

const REPOSITORY: &str = "jobs";

/// The numbered lines that each job prints.
const LINES: usize = 300;

/// The unfinished runs at which clients wait, so that a long test builds up no backlog.
const MAX_WAITING_RUNS: usize = 10;

/// The jobs that a runner runs at once by default.
const RUNNER_CAPACITY: usize = 2;

/// The time between a client's commits.
const PAUSE: Duration = Duration::from_secs(3);

/// Each job appends its commit, its name and its run's attempt to the file `$LEDGER`.
const WORKFLOW: &str = r#"
on: {push: {branches: ['change-*']}}
jobs:
  first:
    runs-on: chaos
    steps: &steps
      - run: echo "$GITHUB_SHA $GITHUB_JOB $GITHUB_RUN_ATTEMPT" >> "$LEDGER"
      - run: seq -f 'line %g' 150; sleep 1; seq -f 'line %g' 151 300
  second: {needs: first, runs-on: chaos, steps: *steps}
"#;

/// The runners, and the state that the clients share.
pub(super) struct Jobs {
    frontends: Vec<Door>,
    acknowledged: Mutex<Vec<String>>,
    pub(super) runners: Arc<Runners>,
}

impl Jobs {
    /// Creates the repository and starts the runners, in the calling thread's network.
    pub(super) fn connect(
        mut frontends: Vec<Door>,
        directory: &Path,
        program: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let base = &frontends.first().context("no frontend")?.base;
        let git = Git::init(directory.join(REPOSITORY), false)?;
        git.commit(".github/workflows/chaos.yml", WORKFLOW)?;
        git.run(&[
            "push",
            "--quiet",
            &Git::url(base, &format!("{ADMINISTRATOR}/{REPOSITORY}.git")),
            "main",
        ])?;
        let (http, policy) = (Http::new(base), json!({"rerun_interrupted": true}));
        http.call("PUT", &path("actions/policy/options"), Some(&policy))?;
        let token = http.call("POST", &path("actions/runners/registration-token"), None)?;
        let token = token["token"].as_str().context("no token")?;
        let runners = Arc::new(Runners::start(&frontends, token, directory, program)?);
        use_token(&mut frontends, "jobs", &["write:repository"])?;
        Ok(Self {
            frontends,
            acknowledged: Mutex::default(),
            runners,
        })
    }

    /// Runs the clients until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let round = || {
            let executed = self.runners.executed().len();
            if lock(&self.acknowledged).len() < executed / 2 + MAX_WAITING_RUNS {
                // Faults make any request fail. Such a commit may or may not get a run.
                drop(self.commit());
            }
        };
        repeat_during(&self.frontends[0].load, PAUSE, round, work)
    }

    /// Judges the run once all faults are healed. The jobs get `timeout` to finish.
    pub(super) fn judge(&self, timeout: Duration) -> Verdict {
        let last = retry(timeout, || self.commit()).context("commit after the last fault");
        Verdict::of("jobs", last.and_then(|()| retry(timeout, || self.check())))
    }

    fn commit(&self) -> anyhow::Result<()> {
        let name = format!("change-{:x}", rand::rng().random::<u64>());
        let file = json!({"content": "eAo=", "message": name, "new_branch": name});
        let created: Value =
            serde_json::from_str(&self.send(&format!("contents/{name}"), Some(&file))?)?;
        lock(&self.acknowledged).push(
            created["commit"]["sha"]
                .as_str()
                .context("no commit")?
                .to_owned(),
        );
        Ok(())
    }

    fn list(&self, route: &str, field: &str) -> anyhow::Result<Vec<Value>> {
        let mut all = Vec::new();
        for page in 1_u32.. {
            let list: Value =
                serde_json::from_str(&self.send(&format!("{route}?limit=50&page={page}"), None)?)?;
            match list[field].as_array().filter(|items| !items.is_empty()) {
                Some(items) => all.extend_from_slice(items),
                None => break,
            }
        }
        Ok(all)
    }

    fn check(&self) -> anyhow::Result<String> {
        let (runs, mut violations) = (self.list("actions/runs", "workflow_runs")?, Vec::new());
        for commit in lock(&self.acknowledged).iter() {
            let count = runs
                .iter()
                .filter(|run| run["head_sha"] == **commit)
                .count();
            ensure!(count == 1, "the commit {commit} has {count} runs");
        }
        for run in &runs {
            ensure!(
                run["conclusion"] == "success",
                "the run {} is {} {}",
                run["id"],
                run["status"],
                run["conclusion"]
            );
        }
        let (executed, interruptions) = (self.runners.executed(), self.runners.interruptions());
        let count = 2 * runs.len();
        let repeated = check_executions(&executed, count, interruptions)?;
        let mut jobs = self.list("actions/jobs", "jobs")?;
        jobs.retain(|job| job["conclusion"] == "success");
        ensure!(
            jobs.len() >= count,
            "{} of {count} jobs succeeded",
            jobs.len()
        );
        for job in jobs {
            let log = self.send(&format!("actions/jobs/{}/logs", job["id"]), None)?;
            let numbers = log
                .lines()
                .filter_map(|line| line.rsplit_once(" line ")?.1.parse::<usize>().ok());
            if !numbers.eq(1..=LINES) {
                violations.push(format!("the log of the job {} is not whole", job["id"]));
            }
        }
        ensure_none(&violations)?;
        Ok(format!(
            "all {count} jobs succeeded, with whole logs; {repeated} ran again after \
             {interruptions} interruptions of a runner, and the others once"
        ))
    }

    /// Posts a body, or else reads, through any frontend.
    fn send(&self, route: &str, body: Option<&Value>) -> anyhow::Result<String> {
        let response =
            self.frontends[rand::rng().random_range(0..self.frontends.len())].send(&Request {
                method: if body.is_some() { "POST" } else { "GET" },
                path: path(route),
                headers: vec!["Content-Type: application/json".to_owned()],
                body: body.map(Value::to_string).unwrap_or_default().into_bytes(),
                reads: body.is_none(),
            })?;
        Ok(require(response, if body.is_some() { 201 } else { 200 })?.text())
    }
}

/// Checks that `jobs` different jobs ran, and again only in a later attempt that the interruption
/// of a runner explains. Returns the number of repetitions.
fn check_executions(
    executed: &[String],
    jobs: usize,
    interruptions: usize,
) -> anyhow::Result<usize> {
    let mut seen = BTreeSet::new();
    for line in executed {
        ensure!(seen.insert(line), "the job {line} ran twice in one attempt");
    }
    let without_attempt = executed
        .iter()
        .filter_map(|it| Some(it.rsplit_once(' ')?.0));
    let distinct = BTreeSet::from_iter(without_attempt).len();
    ensure!(distinct == jobs, "{distinct} jobs ran instead of {jobs}");
    let repeated = executed.len() - jobs;
    ensure!(
        repeated <= interruptions * RUNNER_CAPACITY,
        "{repeated} jobs ran again after {interruptions} interruptions of a runner"
    );
    Ok(repeated)
}

fn path(route: &str) -> String {
    format!("/api/v1/repos/{ADMINISTRATOR}/{REPOSITORY}/{route}")
}

#[cfg(test)]
mod tests {
    use super::check_executions;

    #[test]
    fn a_job_may_run_again_only_after_an_interruption() {
        let check = |lines: [&str; 2], jobs, interruptions| {
            check_executions(&lines.map(str::to_owned), jobs, interruptions).ok()
        };
        assert_eq!(check(["a first 1", "a second 1"], 2, 0), Some(0));
        assert_eq!(check(["a first 1", "a first 2"], 1, 1), Some(1));
        assert_eq!(check(["a first 1", "a first 2"], 1, 0), None);
        assert_eq!(check(["a first 1", "a first 2"], 2, 1), None);
        assert_eq!(check(["a first 1", "a first 1"], 1, 1), None);
    }
}
