//! Additions to `runner.v1`, as JSON. Other runners ignore them.

use ci_workflow::Value;
use serde::{Deserialize, Serialize};

use crate::action_policy::ActionPolicy;

/// The key in a task's context whose value is [`TaskDetails`] as JSON text.
pub const DETAILS_KEY: &str = "devflow_task";

/// The path to which a runner posts a [`Report`], with the headers of the other methods.
pub const REPORT_PATH: &str = "/api/actions/devflow.v1.RunnerService/Report";

/// The route that serves an action's repository as a gzipped tar with one top directory. It takes
/// the query `ref` and the job's runtime token as a bearer token.
pub const ACTION_ROUTE: &str = "/api/actions/archives/{owner}/{repo}";

/// The header with the commit that the `ref` of an action stands for.
pub const ACTION_COMMIT_HEADER: &str = "x-action-commit";

/// The header with a warning about an action's source, for the job's log.
pub const ACTION_WARNING_HEADER: &str = "x-action-warning";

/// The header that tells a failure of the server's upstream from that of a proxy before the server.
pub const UPSTREAM_FAILURE_HEADER: &str = "x-upstream-failure";

/// The path from which a job requests OIDC ID tokens.
pub const ID_TOKEN_PATH: &str = "/api/actions/oidc/token?api-version=1";

/// The most annotations of a job.
pub const MAX_ANNOTATIONS: usize = 50;

/// The longest message of an annotation.
pub const MAX_ANNOTATION_BYTES: usize = 4096;

/// The longest summary of a step.
pub const MAX_SUMMARY_BYTES: usize = 1 << 20;

/// The contexts of a task that `runner.v1` cannot carry, or carries without order and types.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskDetails {
    /// An object with the contexts `devflow`, `inputs`, `matrix`, `strategy` and `needs`.
    pub contexts: Value,
    /// Whether the job may request ID tokens.
    pub has_id_token: bool,
    /// Whether the job gets GitHub's APIs rather than Gitea's.
    pub has_github_api: bool,
    /// The variables that the server added to the workflow's `env`, for runners that do not set them.
    pub fallback_env: Vec<String>,
    /// The rules that the runner applies to the actions inside other actions.
    #[serde(skip_serializing_if = "ActionPolicy::is_empty")]
    pub action_policy: ActionPolicy,
}

/// Sets the addresses of a server and its APIs in a `github` context.
pub fn set_server_urls(github: &mut Value, url: &str, has_github_api: bool) {
    github.set("server_url", url);
    if has_github_api {
        github.set("api_url", format!("{url}/api/v3"));
        github.set("graphql_url", format!("{url}/api/graphql"));
    } else {
        github.set("api_url", format!("{url}/api/v1"));
    }
}

/// Results of a task besides its state and its log. A runner sends them before the task's result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The task.
    pub task_id: i64,
    /// All annotations so far, if there are new ones.
    pub annotations: Vec<Annotation>,
    /// The Markdown that a step wrote, with a number that orders the job's summaries.
    pub summary: Option<(u32, String)>,
    /// The evaluated names of steps, by index.
    pub step_names: Vec<(usize, String)>,
    /// The evaluated `environment.url`.
    pub environment_url: Option<String>,
}

/// A message about a job, from a workflow command or a problem matcher.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Annotation {
    /// Its severity.
    pub level: Severity,
    /// Its title; may be empty.
    pub title: String,
    /// Its text.
    pub message: String,
    /// The file that it is about, relative to the repository; may be empty.
    pub path: String,
    /// The first line.
    pub line: Option<u32>,
    /// The last line.
    pub end_line: Option<u32>,
    /// The first column.
    pub column: Option<u32>,
}

/// The severity of an [`Annotation`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Information.
    Notice,
    /// A warning.
    Warning,
    /// An error.
    #[default]
    Error,
}
