//! `devflow runner`, and the runner that `devflow serve --runner` starts.

use std::io::Read;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use ci_dispatch::Dispatch;
use ci_dispatch::runners::RunnerScope;
use ci_executors::kubernetes;
use ci_runner::daemon::{self, Runner};
use frontend::Listeners;
use rustix::fs::Mode;
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

use super::{block_on, stop_signal};
use crate::cli::RunnerArguments;
use crate::config::{Config, config_file, environment};
use crate::telemetry;

/// The labels of the runner of `serve --runner`, after the first, unless `runner.labels` is set.
const TRIAL_LABELS: &str = "ubuntu-24.04,ubuntu-22.04";

/// How often the autoscaler reads the queue.
const AUTOSCALER_INTERVAL: Duration = Duration::from_secs(2);

/// Runs jobs until a signal arrives.
pub(crate) fn run(arguments: &RunnerArguments) -> anyhow::Result<()> {
    let mut config = Config::load(&arguments.common, None)?;
    telemetry::start(&config, "runner")?;
    let own = config.runner;
    config.runner = daemon::Config {
        url: arguments.url.clone().unwrap_or(own.url),
        token: arguments.token.clone().or(own.token),
        name: arguments.name.clone().or(own.name),
        labels: arguments.labels.clone().unwrap_or(own.labels),
        capacity: arguments.capacity.unwrap_or(own.capacity),
        ephemeral: arguments.ephemeral || own.ephemeral,
        idle_timeout: arguments.idle_timeout.or(own.idle_timeout),
        docker_host: arguments.docker_host.clone().or(own.docker_host),
        cpus: arguments.cpus.or(own.cpus),
        memory_bytes: arguments.memory.or(own.memory_bytes),
        ..own
    };
    // Jobs expect the usual permissions. The runner makes its own files private.
    rustix::process::umask(Mode::WGRP | Mode::WOTH);
    block_on(async {
        let shutdown = shutdown_token(arguments.attached)?;
        if arguments.kubernetes.kubernetes_api.is_some() {
            return Ok(kubernetes::run(autoscaler(arguments, config.runner)?, shutdown).await?);
        }
        let secrets = [
            config_file(&arguments.common),
            Some(config.secrets.file(&config.data)),
            config.cluster.join_secret_file,
        ];
        let hidden = secrets
            .iter()
            .flatten()
            .filter_map(|path| path.canonicalize().ok());
        let connect = Runner::connect(
            config.runner,
            &config.data,
            hidden.collect(),
            environment().collect(),
        );
        let Some(runner) = shutdown
            .run_until_cancelled(Box::pin(connect))
            .await
            .transpose()?
        else {
            return Ok(());
        };
        announce!("the runner {:?} is waiting for jobs", runner.name());
        Ok(Box::pin(runner.run(shutdown)).await?)
    })
}

/// Returns a token that is cancelled by SIGTERM or SIGINT, and in an attached process also by the end
/// of standard input.
pub(super) fn shutdown_token(is_attached: bool) -> anyhow::Result<CancellationToken> {
    let (shutdown, signal) = (CancellationToken::new(), stop_signal()?);
    let guard = shutdown.clone().drop_guard();
    tokio::spawn(async move {
        signal.await;
        drop(guard);
    });
    if is_attached {
        let guard = shutdown.clone().drop_guard();
        std::thread::spawn(move || (std::io::stdin().read_to_end(&mut Vec::new()), drop(guard)));
    }
    Ok(shutdown)
}

fn autoscaler(
    arguments: &RunnerArguments,
    runner: daemon::Config,
) -> anyhow::Result<kubernetes::Config> {
    let flags = &arguments.kubernetes;
    Ok(kubernetes::Config {
        url: runner.server_url()?,
        labels: runner
            .labels
            .split(',')
            .map(|label| label.trim().to_owned())
            .collect(),
        token: runner
            .token
            .context("give the registration token with --token")?,
        api: flags.kubernetes_api.clone().unwrap_or_default(),
        token_file: flags.kubernetes_token_file.clone().unwrap_or_default(),
        ca_file: flags.kubernetes_ca_file.clone(),
        namespace: flags.kubernetes_namespace.clone().unwrap_or_default(),
        name: flags.kubernetes_name.clone(),
        image: flags.kubernetes_image.clone().unwrap_or_default(),
        secret: flags.kubernetes_secret.clone().unwrap_or_default(),
        pod_template: flags.kubernetes_pod_template.clone(),
        max_jobs: flags.kubernetes_max_jobs,
        poll_interval: AUTOSCALER_INTERVAL,
    })
}

/// With `serve --runner`, starts a runner as a child process, which ends when its standard input does.
pub(super) async fn start_attached(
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
    if config.runner.labels.is_empty() {
        let probe = Command::new("bwrap")
            .args(["--unshare-pid", "--ro-bind", "/", "/", "true"])
            .output()
            .await;
        let executor = if probe.is_ok_and(|output| output.status.success()) {
            "sandbox"
        } else {
            tracing::warn!(
                "bubblewrap does not work here, so CI jobs can read and change all of the forge's data"
            );
            "host"
        };
        command.args([
            "--labels",
            &format!("ubuntu-latest:{executor},{TRIAL_LABELS}"),
        ]);
    }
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
pub(super) async fn stop_attached(runner: &mut Child) {
    // Waiting closes its standard input.
    drop(tokio::time::timeout(Duration::from_secs(5), runner.wait()).await);
}
