//! The arguments of `devflow runner`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::Common;
use crate::config::parse_size;

#[derive(Debug, Args)]
pub(crate) struct RunnerArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Address of the forge, such as https://code.example.org
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<String>,
    /// File with the registration token, which the first start needs; `-` reads standard input
    #[arg(long, value_name = "FILE", conflicts_with = "token")]
    pub(crate) token_file: Option<PathBuf>,
    /// The registration token itself, which shows in the process list; prefer --token-file
    #[arg(long, value_name = "TOKEN")]
    pub(crate) token: Option<String>,
    /// Labels with their executors (sandbox, docker://IMAGE, dind://IMAGE or host), such as
    /// ubuntu-latest:sandbox,linux; a label alone has the executor of the one before it
    #[arg(long, value_name = "LABELS")]
    pub(crate) labels: Option<String>,
    /// Name of the runner [default: the host name]
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Number of jobs that run at once [default: 2]
    #[arg(long, value_name = "JOBS")]
    pub(crate) capacity: Option<usize>,
    /// Run one job and end; the forge then deletes the runner
    #[arg(long)]
    pub(crate) ephemeral: bool,
    /// End after this time without a job, such as 2m
    #[arg(long, value_name = "DURATION", value_parser = humantime_serde::re::humantime::parse_duration)]
    pub(crate) idle_timeout: Option<Duration>,
    /// Address of the Docker API, such as unix:///var/run/docker.sock
    #[arg(long, value_name = "URL")]
    pub(crate) docker_host: Option<String>,
    /// CPUs of each container [default: no limit]
    #[arg(long)]
    pub(crate) cpus: Option<f64>,
    /// Memory of each container, such as 4GiB [default: no limit]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(crate) memory: Option<u64>,
    /// Shut down when standard input ends, as the runner of `serve --runner` does
    #[arg(long, hide = true)]
    pub(crate) attached: bool,
    #[command(flatten)]
    pub(crate) kubernetes: KubernetesArguments,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Autoscaling")]
pub(crate) struct KubernetesArguments {
    /// Run no jobs here, but create a Kubernetes Job for each through this API server
    #[arg(long, value_name = "URL", requires_all = ["kubernetes_token_file", "kubernetes_namespace", "kubernetes_image", "kubernetes_secret"])]
    pub(crate) kubernetes_api: Option<String>,
    /// File with the service account's token
    #[arg(long, value_name = "FILE", requires = "kubernetes_api")]
    pub(crate) kubernetes_token_file: Option<PathBuf>,
    /// File with the API server's certificate authority
    #[arg(long, value_name = "FILE", requires = "kubernetes_api")]
    pub(crate) kubernetes_ca_file: Option<PathBuf>,
    /// Namespace of the Jobs
    #[arg(long, value_name = "NAME", requires = "kubernetes_api")]
    pub(crate) kubernetes_namespace: Option<String>,
    /// Prefix and label of the Jobs
    #[arg(
        long,
        value_name = "NAME",
        default_value = "devflow-runner",
        requires = "kubernetes_api"
    )]
    pub(crate) kubernetes_name: String,
    /// Image of the Jobs, which has `devflow` and the tools that workflows need
    #[arg(long, value_name = "IMAGE", requires = "kubernetes_api")]
    pub(crate) kubernetes_image: Option<String>,
    /// Secret whose key `token` is the registration token
    #[arg(long, value_name = "NAME", requires = "kubernetes_api")]
    pub(crate) kubernetes_secret: Option<String>,
    /// Pod template of the Jobs, as JSON
    #[arg(long, value_name = "FILE", requires = "kubernetes_api")]
    pub(crate) kubernetes_pod_template: Option<PathBuf>,
    /// Most Jobs at once
    #[arg(
        long,
        value_name = "JOBS",
        default_value_t = 10,
        requires = "kubernetes_api"
    )]
    pub(crate) kubernetes_max_jobs: usize,
    /// Delete a Job whose Pod has not started after this time
    #[arg(long, value_name = "DURATION", default_value = "15m", requires = "kubernetes_api", value_parser = humantime_serde::re::humantime::parse_duration)]
    pub(crate) kubernetes_start_timeout: Duration,
}

/// The executor of the runner of `serve --runner`.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum AttachedExecutor {
    /// Bubblewrap, which hides the server's key and data
    Sandbox,
    /// No isolation: jobs can read and change the server's key and data
    Host,
}
