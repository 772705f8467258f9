//! The CI workload: clients commit, and one runner per frontend runs the commits' workflows.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::Rng;
use serde_json::{Value, json};

use super::background::{ensure_none, lock, repeat_during, require, retry, use_token};
use super::workload::{Door, Request};
use crate::checkers::Verdict;
use crate::harness::{ADMINISTRATOR, Git, Http, Process};

const REPOSITORY: &str = "jobs";

/// The numbered lines that each job prints.
const LINES: usize = 300;

/// The unfinished runs at which clients wait, so that a long test builds up no backlog.
const MAX_WAITING_RUNS: usize = 10;

/// The time between a client's commits.
const PAUSE: Duration = Duration::from_secs(3);

/// Each job appends its commit and name to the file `$LEDGER`.
const WORKFLOW: &str = r#"
on: {push: {branches: ['change-*']}}
jobs:
  first:
    runs-on: chaos
    steps: &steps
      - run: echo "$GITHUB_SHA $GITHUB_JOB" >> "$LEDGER"
      - run: seq -f 'line %g' 150; sleep 1; seq -f 'line %g' 151 300
  second: {needs: first, runs-on: chaos, steps: *steps}
"#;

/// The runners, and the state that the clients share.
pub(super) struct Jobs {
    frontends: Vec<Door>,
    ledger: PathBuf,
    acknowledged: Mutex<Vec<String>>,
    _runners: Vec<Process>,
}

impl Jobs {
    /// Creates the repository and starts the runners, in the calling thread's network.
    pub(super) fn connect(mut frontends: Vec<Door>, directory: &Path) -> anyhow::Result<Self> {
        let base = &frontends.first().context("no frontend")?.base;
        let git = Git::init(directory.join(REPOSITORY), false)?;
        git.commit(".github/workflows/chaos.yml", WORKFLOW)?;
        git.run(&[
            "push",
            "--quiet",
            &Git::url(base, &format!("{ADMINISTRATOR}/{REPOSITORY}.git")),
            "main",
        ])?;
        let token =
            Http::new(base).call("POST", &path("actions/runners/registration-token"), None)?;
        let ledger = directory.join("executed-jobs");
        let variables = [
            (
                "DEVFLOW_RUNNER__TOKEN",
                token["token"].as_str().context("no token")?,
            ),
            ("DEVFLOW_RUNNER__PASS_ENV", "LEDGER"),
            ("LEDGER", ledger.to_str().context("the path is not UTF-8")?),
        ];
        let start = |door: &Door| {
            let name = format!("runner-of-{}", door.name);
            let data = format!("--data={}", directory.join(&name).display());
            let arguments = ["runner", "--url", &door.base, &data, "--labels=chaos:host"];
            let runner = Process::start_with(&name, &arguments, &variables, 0, directory)?;
            let credentials = directory.join(name).join("runner/credentials.json");
            retry(Duration::from_secs(60), || Ok(fs::metadata(&credentials)?))
                .context("register a runner")?;
            Ok(runner)
        };
        let runners = frontends.iter().map(start).collect::<anyhow::Result<_>>()?;
        use_token(&mut frontends, "jobs", &["write:repository"])?;
        Ok(Self {
            frontends,
            ledger,
            acknowledged: Mutex::default(),
            _runners: runners,
        })
    }

    /// Runs the clients until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let round = || {
            let executed = fs::read_to_string(&self.ledger).unwrap_or_default();
            if lock(&self.acknowledged).len() < executed.lines().count() / 2 + MAX_WAITING_RUNS {
                // Faults make any request fail. Such a commit may or may not get a run.
                drop(self.commit());
            }
            thread::sleep(PAUSE);
        };
        repeat_during(round, work)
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
        let executed = fs::read_to_string(&self.ledger)?;
        let (count, distinct) = (
            executed.lines().count(),
            BTreeSet::from_iter(executed.lines()).len(),
        );
        ensure!(
            count == distinct && count == 2 * runs.len(),
            "{} runs executed {count} jobs, of which {distinct} differ",
            runs.len()
        );
        for job in self.list("actions/jobs", "jobs")? {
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
            "all {count} jobs ran once and succeeded, with whole logs"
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

fn path(route: &str) -> String {
    format!("/api/v1/repos/{ADMINISTRATOR}/{REPOSITORY}/{route}")
}
