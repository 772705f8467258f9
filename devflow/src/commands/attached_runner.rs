//! The runner that `devflow serve --runner` starts.
//!
//! It has the server's system user, so a job on the host could read the encryption key and all data.
//! It therefore never falls back to the host: without a working sandbox, jobs fail and say why.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use ci_dispatch::Dispatch;
use ci_dispatch::runners::RunnerScope;
use ci_executors::{JobSpec, Kind, Settings};
use frontend::Listeners;
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

use crate::cli::{AttachedExecutor, Common};
use crate::config::{Config, environment};

/// The runner's labels after the first, unless `runner.labels` is set.
const TRIAL_LABELS: &str = "ubuntu-24.04,ubuntu-22.04";

const HOST_WARNING: &str = "CI jobs run on this host without a sandbox. Everyone who can push a workflow \
     can read and change the encryption key and all data. To end this, remove \"host\" from --runner and runner.labels.";

/// Chooses the runner's labels, and warns of host execution and of a sandbox that does not work.
pub(super) async fn configure(
    config: &mut Config,
    common: &Common,
    executor: AttachedExecutor,
) -> anyhow::Result<()> {
    config.attached_runner = Some(common.clone());
    if config.runner.labels.is_empty() {
        let kind = match executor {
            AttachedExecutor::Sandbox => Kind::Sandbox,
            AttachedExecutor::Host => Kind::Host,
        };
        config.runner.labels = format!("ubuntu-latest:{kind},{TRIAL_LABELS}");
    }
    let labels = config.runner.parse_labels().context("runner.labels")?;
    let uses = |kind: Kind| labels.iter().any(|label| label.1 == kind);
    if uses(Kind::Host) {
        config.warnings.push(HOST_WARNING.to_owned());
    }
    if uses(Kind::Sandbox)
        && let Err(error) = try_sandbox().await
    {
        config.warnings.push(format!(
            "CI jobs will fail: {error:#}. {} \
             Or use --runner=host, which gives jobs the encryption key and all data.",
            super::sandbox::remedy()
        ));
    }
    for warning in &config.warnings {
        tracing::warn!("{warning}");
    }
    Ok(())
}

/// Starts and stops a sandbox as a job would.
pub(super) async fn try_sandbox() -> anyhow::Result<()> {
    let directory = tempfile::tempdir().context("create a temporary directory")?;
    let job = JobSpec {
        directory: directory.path().to_owned(),
        ..JobSpec::default()
    };
    let settings = Settings {
        inherited_env: environment().filter(|(name, _)| name == "PATH").collect(),
        ..Settings::default()
    };
    let (output, _) = tokio::sync::mpsc::channel(1);
    let stop = CancellationToken::new();
    let sandbox = ci_executors::start(&Kind::Sandbox, &settings, job, output.clone(), stop).await?;
    sandbox.stop(output).await;
    Ok(())
}

/// With `serve --runner`, starts a runner as a child process, which ends when its standard input does.
pub(super) async fn start(
    config: &Config,
    listeners: &Listeners,
    dispatch: &Dispatch,
) -> anyhow::Result<Option<Child>> {
    let Some(common) = &config.attached_runner else {
        return Ok(None);
    };
    let token = dispatch
        .runners
        .registration_token(RunnerScope::Instance, None)
        .await?;
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["runner", "--attached", "--data"])
        .arg(&config.data);
    command.args(
        common
            .config
            .iter()
            .flat_map(|file| [Path::new("--config"), file]),
    );
    if config.runner.url.is_empty() {
        ensure!(
            listeners.certificate.is_none(),
            "with HTTPS, --runner needs the setting runner.url"
        );
        let mut address = listeners.http.local_addr()?;
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        command.args(["--url", &format!("http://{address}")]);
    }
    command.args(["--labels", &config.runner.labels]);
    command
        .env("DEVFLOW_RUNNER__TOKEN", token)
        .env("DEVFLOW_RUNNER__SHUTDOWN_TIMEOUT", "0s");
    command
        .stdin(Stdio::piped())
        .spawn()
        .map(Some)
        .context("start the runner")
}

/// Gives that runner a moment to cancel its jobs and to report on them.
pub(super) async fn stop(runner: &mut Child) {
    // Waiting closes its standard input.
    drop(tokio::time::timeout(Duration::from_secs(5), runner.wait()).await);
}
