//! The CI load: the time from a push or a dispatch to the start of its job, and to its end.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use benches_load::Operation;
use http::Method;
use runtime::Runtime;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::forge::{Forge, call};
use super::git_client::push;
use super::http::Connection;
use super::options::{CiArguments, Trigger};
use super::pack::{Id, PackWriter};
use super::runs::{Runs, kind};

/// The time between two requests for a job's status, which is the resolution of the figures.
const POLL: Duration = Duration::from_millis(100);
const WORKFLOW_FILE: &str = "bench.yml";

/// The point of a job at which an operation ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Until {
    Start,
    End,
}

/// Runs of a workflow with one empty job.
#[derive(Debug)]
struct Builds {
    /// `/OWNER/NAME`.
    repository: String,
    workflow: String,
    trigger: Trigger,
    until: Until,
    runtime: Runtime,
    next: AtomicU64,
    workers: Vec<Mutex<Connection>>,
}

/// Measures starts and then whole jobs, and deletes the repositories with their runs.
pub(super) async fn run(arguments: &CiArguments) -> anyhow::Result<()> {
    let label = &arguments.runs_on;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    ensure!(
        !label.is_empty() && label.chars().all(is_plain),
        "--runs-on {label:?}: give one label of letters, digits, `-`, `_` and `.`"
    );
    let mut runs = Runs::new("ci", &arguments.load)?;
    let mut forge = Forge::enter(&arguments.target, &runs.runtime).await?;
    let result = measure(&mut runs, &mut forge, arguments).await;
    let left = forge.leave().await;
    result.and(runs.finish()).and(left)
}

async fn measure(
    runs: &mut Runs,
    forge: &mut Forge,
    arguments: &CiArguments,
) -> anyhow::Result<()> {
    let (trigger, label) = (arguments.trigger, &arguments.runs_on);
    let workflow = format!(
        "on: {{push: {{branches: ['bench-*']}}, workflow_dispatch: {{}}}}\n\
         jobs: {{bench: {{runs-on: '{label}', steps: [{{run: 'true'}}]}}}}\n"
    );
    let event = match trigger {
        Trigger::Push => "push",
        Trigger::Dispatch => "dispatch",
    };
    for plan in runs.plans.clone() {
        for (until, point) in [(Until::Start, "start"), (Until::End, "end")] {
            let repository = forge.repository(&runs.runtime).await?;
            let connection = |_| Mutex::new(forge.site.connection());
            let builds = Arc::new(Builds {
                repository,
                workflow: workflow.clone(),
                trigger,
                until,
                runtime: runs.runtime.clone(),
                next: AtomicU64::new(0),
                workers: (0..plan.workers).map(connection).collect(),
            });
            let mut connection = forge.site.connection();
            builds.push_commit(&mut connection, Some("main")).await?;
            let name = format!("{event} to job {point}, {} at a time", plan.workers);
            runs.run(name.clone(), builds, plan.clone()).await?;
            ensure!(
                !runs.has_only_timeouts(),
                "{name}: no job got there within --limit; check that a runner of the site or of \
                 {} is online and has the label {label}",
                forge.owner
            );
        }
    }
    Ok(())
}

impl Builds {
    /// Pushes a new commit with the workflow, to `branch` or to a new one that starts a run.
    async fn push_commit(
        &self,
        connection: &mut Connection,
        branch: Option<&str>,
    ) -> anyhow::Result<Id> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let mut pack = PackWriter::new();
        let file = pack.blob(self.workflow.as_bytes());
        let files = pack.tree([(WORKFLOW_FILE, file)]);
        let workflows = pack.parent_tree("workflows", files);
        let root = pack.parent_tree(".github", workflows);
        let commit = pack.commit(root, None, number, "ci");
        let branch = branch.map_or_else(|| format!("bench-{number}"), str::to_owned);
        let (name, pack) = (format!("refs/heads/{branch}"), pack.finish());
        push(
            connection,
            &self.repository,
            &name,
            (Id::ZERO, commit),
            &pack,
        )
        .await?;
        Ok(commit)
    }

    /// Starts a run, and returns its id.
    async fn start_run(&self, connection: &mut Connection) -> anyhow::Result<i64> {
        if self.trigger == Trigger::Dispatch {
            let route = format!("workflows/{WORKFLOW_FILE}/dispatches?return_run_details=true");
            let body = json!({"ref": "main"});
            let run = call(connection, Method::POST, &self.path(&route), Some(&body)).await?;
            return run["workflow_run_id"]
                .as_i64()
                .context("no run was started");
        }
        let commit = self.push_commit(connection, None).await?;
        let route = format!("runs?head_sha={commit}&exclude_pull_requests=true");
        let find = |list: &Value| list["workflow_runs"][0]["id"].as_i64();
        self.poll(connection, &route, find).await
    }

    async fn build(&self, connection: &mut Connection) -> anyhow::Result<()> {
        let route = format!("runs/{}/jobs", self.start_run(connection).await?);
        let find = |list: &Value| {
            let job = &list["jobs"][0];
            let has_started = self.until == Until::Start && job["status"] == "in_progress";
            (has_started || job["status"] == "completed").then(|| job.clone())
        };
        let job = self.poll(connection, &route, find).await?;
        let conclusion = job["conclusion"].as_str().unwrap_or("success");
        let message = job["message"].as_str().unwrap_or_default();
        ensure!(
            conclusion == "success",
            "the job ended with {conclusion} {message}"
        );
        Ok(())
    }

    /// Repeats a request until `find` returns a value. The operation's time limit ends it.
    async fn poll<T>(
        &self,
        connection: &mut Connection,
        route: &str,
        find: impl Fn(&Value) -> Option<T>,
    ) -> anyhow::Result<T> {
        loop {
            let response = call(connection, Method::GET, &self.path(route), None).await?;
            if let Some(found) = find(&response) {
                return Ok(found);
            }
            self.runtime.clock.sleep(POLL).await;
        }
    }

    fn path(&self, route: &str) -> String {
        format!("/api/v1/repos{}/actions/{route}", self.repository)
    }
}

#[async_trait]
impl Operation for Builds {
    async fn once(&self, worker: usize) -> Result<u64, String> {
        let mut connection = self.workers[worker].lock().await;
        let built = self.build(&mut connection).await;
        built.map(|()| 0).map_err(|error| kind(&error))
    }
}
