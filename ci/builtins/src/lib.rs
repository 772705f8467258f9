//! The actions that are built into the runner, so that they work offline and on any host name.
//!
//! They run in the runner's process, outside the job's executor. So they start programs only through
//! [`Step::run`], and open an isolated job's files only in its directory, wherever its links point.

pub mod confined;
pub mod glob;
pub mod retry;

mod archives;
mod checkout;
mod platform;
mod programs;
mod publish;

use std::collections::BTreeMap;
use std::path::PathBuf;

use async_trait::async_trait;

/// The failure of a step. The message is for the job's log.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub String);

/// The runner's services to a built-in action.
#[async_trait]
pub trait Step: Send + Sync {
    /// Adds a line to the log. Workflow commands in it are not interpreted.
    fn log(&self, line: &str);

    /// Adds a warning to the log and to the job's annotations.
    fn warn(&self, message: &str);

    /// Hides a value in the log from now on.
    fn mask(&self, secret: &str);

    /// Sets an output of the step.
    fn set_output(&self, name: &str, value: &str);

    /// Keeps a value for the post step.
    fn save_state(&self, name: &str, value: &str);

    /// Runs a program in the job's executor, with the step's variables.
    async fn run(&self, program: Program) -> Result<Finished, Error>;

    /// Lets the action read and change the files of programs that ran as another user.
    async fn reclaim_files(&self) {}
}

/// A program for [`Step::run`].
#[derive(Clone, Debug, Default)]
pub struct Program {
    /// Its name and arguments.
    pub args: Vec<String>,
    /// More variables.
    pub env: Vec<(String, String)>,
    /// Its working directory.
    pub directory: PathBuf,
    /// Whether its output is returned instead of logged.
    pub capture: bool,
}

/// The result of a [`Program`].
#[derive(Clone, Debug, Default)]
pub struct Finished {
    /// Its exit code.
    pub code: i32,
    /// The captured lines of both streams, or else the last lines that were logged.
    pub lines: Vec<String>,
}

/// One use of a built-in action.
#[derive(Clone)]
pub struct Invocation<'a> {
    /// The evaluated `with`, by lower-case name.
    pub inputs: BTreeMap<String, String>,
    /// The step's variables, including `GITHUB_*` and `ACTIONS_*`. The job can change them.
    pub env: BTreeMap<String, String>,
    /// The values that the main step saved.
    pub state: BTreeMap<String, String>,
    /// The server's URL, without a trailing slash. Requests go nowhere else.
    pub server_url: String,
    /// The job's token for git, REST and packages.
    pub token: String,
    /// The job's token for artifacts and caches.
    pub runtime_token: String,
    /// The host's path of the job's directory. All other paths are as the job sees them.
    pub job_directory: PathBuf,
    /// The directories that the job shares with the runner.
    pub files: confined::Dir,
    /// The workspace, in [`Self::files`].
    pub workspace: PathBuf,
    /// `RUNNER_TEMP`, in [`Self::files`].
    pub temp: PathBuf,
    /// The directory of `~`: in [`Self::files`], unless [`Self::is_on_host`].
    pub home: PathBuf,
    /// Whether the job is not isolated, so that actions may open any path.
    pub is_on_host: bool,
    /// Whether all earlier steps succeeded.
    pub has_succeeded: bool,
    /// The client for requests to the server.
    pub http: reqwest::Client,
    /// The runner.
    pub step: &'a dyn Step,
}

/// A built-in action. The runner drops its future to cancel it.
#[async_trait]
pub trait Builtin: Sync {
    /// Returns the first input that it does not implement. The runner then uses the real action.
    fn unsupported_input(&self, inputs: &BTreeMap<String, String>) -> Option<String>;

    /// Runs the main step.
    async fn run(&self, call: &Invocation<'_>) -> Result<(), Error>;

    /// Returns whether it has a post step.
    fn has_post(&self) -> bool {
        false
    }

    /// Runs the post step, whatever the job's status.
    async fn post(&self, _call: &Invocation<'_>) -> Result<(), Error> {
        Ok(())
    }
}

/// Finds a built-in action by its lower-case name without the version, such as `actions/cache/save`.
pub fn find(name: &str) -> Option<&'static dyn Builtin> {
    match name {
        "actions/checkout" => Some(&checkout::Checkout),
        "devflow/hub-query" => Some(&platform::HubQuery),
        "devflow/registry-publish" => Some(&publish::Publish),
        "devflow/runtime-deploy" => Some(&platform::RuntimeDeploy),
        "actions/upload-artifact" => Some(&archives::UploadArtifact),
        "actions/upload-artifact/merge" => Some(&archives::MergeArtifacts),
        "actions/download-artifact" => Some(&archives::DownloadArtifact),
        "actions/cache" => Some(&archives::Cache::RestoreAndSave),
        "actions/cache/restore" => Some(&archives::Cache::Restore),
        "actions/cache/save" => Some(&archives::Cache::Save),
        _ => None,
    }
}
