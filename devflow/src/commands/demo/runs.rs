//! Running the sample's workflow.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context;
use http::Method;
use serde_json::Value;
use tempfile::TempDir;

use super::client::{Client, items};
use super::executor_name;
use super::process::Process;
use super::sample::route;
use crate::cli::AttachedExecutor;

const RUNNER_NAME: &str = "devflow-demo";

/// The sample's runs: one of the push to `main`, and one of the pull request.
const RUNS: usize = 2;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The polls before giving up. They take longer than the site needs to fail the job of a lost runner.
const POLLS: u32 = 1200;

/// A runner on this machine that takes only the jobs of the sample repository.
pub(super) struct TemporaryRunner {
    process: Process,
    directory: TempDir,
}

impl TemporaryRunner {
    pub(super) async fn start(
        client: &Client,
        executor: AttachedExecutor,
        ca_file: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let path = route("actions/runners/registration-token");
        let registration = client.post(&path, Value::Null).await?;
        let token = registration["token"].as_str();
        let token = token.context("the site sent no registration token")?;
        let directory = tempfile::tempdir().context("create a temporary directory")?;
        let labels = format!("ubuntu-latest:{}", executor_name(executor));
        let mut command = Process::command("runner")?;
        command
            .args(["--url", client.url(), "--name", RUNNER_NAME])
            .args(["--labels", &labels, "--data"])
            .arg(directory.path())
            .env("DEVFLOW_RUNNER__TOKEN", token)
            .env("DEVFLOW_RUNNER__SHUTDOWN_TIMEOUT", "0s")
            .env("DEVFLOW_LOG__LEVEL", "warn")
            .envs(ca_file.map(|file| ("DEVFLOW_RUNNER__CA_FILE", file)))
            .stdout(Stdio::null());
        let process = Process::spawn(&mut command)?;
        Ok(Self { process, directory })
    }

    /// Stops the runner and deletes its registration, and those of interrupted runs.
    pub(super) async fn remove(self, client: &Client) -> anyhow::Result<()> {
        self.process.stop().await;
        drop(self.directory);
        let list = client.get(&route("actions/runners")).await?;
        for runner in items(&list["runners"]) {
            if runner["name"] == RUNNER_NAME {
                let path = route(&format!("actions/runners/{}", runner["id"]));
                client.call_if_exists(Method::DELETE, &path).await?;
            }
        }
        Ok(())
    }
}

/// Waits for the sample's runs, and reports whether they passed in time. A run that fails is repeated
/// once, since an interrupted demo may have cut it short.
pub(super) async fn wait(client: &Client) -> anyhow::Result<bool> {
    announce!("running its workflow");
    let mut repeated = BTreeSet::new();
    for _ in 0..POLLS {
        let list = client.get(&route("actions/runs")).await?;
        let runs = items(&list["workflow_runs"]);
        if runs.len() >= RUNS && runs.iter().all(|run| run["status"] == "completed") {
            let failed = runs.iter().filter(|run| run["conclusion"] != "success");
            let failed: Vec<String> = failed.map(|run| run["id"].to_string()).collect();
            if failed.iter().all(|id| repeated.contains(id)) {
                return Ok(failed.is_empty());
            }
            for id in failed {
                let path = route(&format!("actions/runs/{id}/rerun"));
                client.post(&path, Value::Null).await?;
                repeated.insert(id);
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(false)
}
