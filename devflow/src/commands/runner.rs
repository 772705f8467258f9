//! `devflow runner`.

use std::io::{IsTerminal, Read, Write};
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use ci_executors::kubernetes;
use ci_runner::daemon::{self, Runner};
use rustix::fs::Mode;
use tokio_util::sync::CancellationToken;

use super::{block_on, stop_signal};
use crate::cli::RunnerArguments;
use crate::config::{Config, environment, read_text_or_stdin};
use crate::telemetry;

/// How often the autoscaler reads the queue.
const AUTOSCALER_INTERVAL: Duration = Duration::from_secs(2);

/// Runs jobs until a signal arrives.
pub(crate) fn run(arguments: &RunnerArguments) -> anyhow::Result<()> {
    let mut config = Config::load(&arguments.common, None)?;
    telemetry::start(&config, "runner")?;
    let own = config.runner;
    let token = registration_token(arguments, &own)?;
    config.runner = daemon::Config {
        url: arguments.url.clone().unwrap_or(own.url),
        token,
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
    if config.runner.ephemeral {
        // Its jobs may run as the same user, and must not read the registration token from this process.
        #[cfg(target_os = "linux")]
        rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable)
            .context("hide the runner's memory from its jobs")?;
    }
    // Jobs expect the usual permissions. The runner makes its own files private.
    rustix::process::umask(Mode::WGRP | Mode::WOTH);
    block_on(async {
        let shutdown = shutdown_token(arguments.attached)?;
        if arguments.kubernetes.kubernetes_api.is_some() {
            return Ok(kubernetes::run(autoscaler(arguments, config.runner)?, shutdown).await?);
        }
        if let Some(remedy) = super::sandbox::kernel_remedy() {
            tracing::warn!("jobs in a sandbox will fail. {remedy}");
        }
        let hidden = config.private_paths();
        if arguments.attached {
            // The runner of the server's previous start may still be cleaning up after a job.
            shutdown
                .run_until_cancelled(Runner::wait_for_directory(&config.data))
                .await;
        }
        let connect = Runner::connect(config.runner, &config.data, hidden, environment().collect());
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

/// Returns the registration token. Arguments take precedence over settings, and an empty token is none.
fn registration_token(
    arguments: &RunnerArguments,
    settings: &daemon::Config,
) -> anyhow::Result<Option<String>> {
    let sources = [
        (&arguments.token, &arguments.token_file),
        (&settings.token, &settings.token_file),
    ];
    let token = match sources
        .into_iter()
        .find(|it| it.0.is_some() || it.1.is_some())
    {
        Some((Some(token), _)) => token.clone(),
        Some((None, Some(file))) => {
            read_token(file).context("cannot read the registration token")?
        }
        _ => return Ok(None),
    };
    Ok(Some(token.trim().to_owned()).filter(|token| !token.is_empty()))
}

/// Reads a file or standard input. A terminal gets a prompt, and its input ends with the line.
fn read_token(file: &Path) -> anyhow::Result<String> {
    let input = std::io::stdin();
    if file != Path::new("-") || !input.is_terminal() {
        return read_text_or_stdin(file);
    }
    write!(
        std::io::stderr(),
        "Registration token (empty if this runner is registered): "
    )?;
    let mut line = String::new();
    input.read_line(&mut line)?;
    Ok(line)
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
            .context("give the registration token with --token-file")?,
        api: flags.kubernetes_api.clone().unwrap_or_default(),
        token_file: flags.kubernetes_token_file.clone().unwrap_or_default(),
        ca_file: flags.kubernetes_ca_file.clone(),
        namespace: flags.kubernetes_namespace.clone().unwrap_or_default(),
        name: flags.kubernetes_name.clone(),
        image: flags.kubernetes_image.clone().unwrap_or_default(),
        secret: flags.kubernetes_secret.clone().unwrap_or_default(),
        pod_template: flags.kubernetes_pod_template.clone(),
        max_jobs: flags.kubernetes_max_jobs,
        start_timeout: flags.kubernetes_start_timeout,
        poll_interval: AUTOSCALER_INTERVAL,
    })
}
