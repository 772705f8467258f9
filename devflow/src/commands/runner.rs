//! `devflow runner`.

use std::io::Read;
use std::time::Duration;

use anyhow::Context;
use ci_executors::kubernetes;
use ci_runner::daemon::{self, Runner};
use rustix::fs::Mode;
use tokio_util::sync::CancellationToken;

use super::{block_on, stop_signal};
use crate::cli::RunnerArguments;
use crate::config::{Config, config_file, environment};
use crate::telemetry;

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
        if let Some(remedy) = super::sandbox::kernel_remedy() {
            tracing::warn!("jobs in a sandbox will fail. {remedy}");
        }
        let secrets = [
            config_file(&arguments.common),
            Some(config.secrets.file(&config.data)),
            config.http.tls.key,
            Some(config.node.cold.url.trim_start_matches("file://").into()),
        ];
        let hidden = secrets
            .iter()
            .flatten()
            .chain(&config.secret_files)
            .filter_map(|path| path.canonicalize().ok());
        if arguments.attached {
            // The runner of the server's previous start may still be cleaning up after a job.
            shutdown
                .run_until_cancelled(Runner::wait_for_directory(&config.data))
                .await;
        }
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
        start_timeout: flags.kubernetes_start_timeout,
        poll_interval: AUTOSCALER_INTERVAL,
    })
}
