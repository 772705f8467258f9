//! Runs one job. Nothing here talks `runner.v1`: progress goes to a channel.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ci_protocol::extension::Annotation;
use ci_protocol::runner::{Task, TaskResult};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// The runner's part of a job's inputs.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The runner's name.
    pub runner_name: String,
    /// The URL by which the runner reaches the server, without a trailing slash. It replaces the
    /// task's `server_url` and `api_url`.
    pub server_url: String,
    /// The client for requests to the server.
    pub http: reqwest::Client,
    /// The job's directory, which is created and removed again.
    pub directory: PathBuf,
    /// The executor of the job's label.
    pub executor: ci_executors::Kind,
    /// The executors' settings.
    pub settings: ci_executors::Settings,
}

/// The progress of a job. All text has its secrets masked.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A line of the log. Commands that show in it are written `##[group]`, `##[endgroup]`,
    /// `##[error]`, `##[warning]`, `##[notice]`, `##[debug]` and `##[command]`.
    Log(String),
    /// The step of the job with this index started, under this name. Lines before the first step belong
    /// to the job's set-up, and lines after the last to its completion.
    StepStarted(usize, String),
    /// A step that was started has ended, or was skipped.
    StepFinished(usize, TaskResult),
    /// An annotation.
    Annotation(Annotation),
    /// The Markdown summary of a step.
    Summary(String),
}

/// The end of a job.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// Its result.
    pub result: TaskResult,
    /// Its outputs, except those that contain a secret.
    pub outputs: BTreeMap<String, String>,
    /// Its `environment.url`.
    pub environment_url: Option<String>,
}

/// Runs a task. `cancel` stops the current step, after which only steps whose `if` allows it run.
pub async fn run(
    _task: Task,
    _setup: Setup,
    _events: mpsc::Sender<Event>,
    _cancel: CancellationToken,
) -> Outcome {
    unimplemented!()
}
