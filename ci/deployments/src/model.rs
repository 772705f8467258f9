//! Deployments and statuses as they are stored.

use ci_engine::{Json, RunId};
use domain::{AccountId, RepositoryKey};
use platform_db::{Statement, sql, text_enum};
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

text_enum! {
    /// The state of a deployment.
    pub enum State {
        /// It waits, such as for approval.
        Pending = "pending",
        /// It waits for a machine.
        Queued = "queued",
        /// It is under way.
        InProgress = "in_progress",
        /// It succeeded, and is active.
        Success = "success",
        /// It failed.
        Failure = "failure",
        /// It could not be carried out, or was cancelled.
        Error = "error",
        /// It was replaced or taken down.
        Inactive = "inactive",
    }
}

/// The deployment of a commit to an environment.
#[derive(Clone, Debug, Deserialize)]
pub struct Deployment {
    /// Its id; for that of a job, the job's.
    pub id: i64,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// The run of its job.
    pub run_id: Option<RunId>,
    /// The commit.
    pub sha: String,
    /// The branch, tag or commit, as its creator wrote it.
    pub ref_name: String,
    /// The ref on which it starts workflows: empty if it names only a commit, and `None` if it starts none.
    pub git_ref: Option<String>,
    /// The kind of work, such as `deploy`.
    pub task: String,
    /// Data for the tool that carries it out.
    pub payload: Json<Value>,
    /// The environment with which it was created.
    pub original_environment: String,
    /// The environment of its latest status.
    pub environment: String,
    /// Its description; may be empty.
    pub description: String,
    /// The account that created it, or that started its job.
    pub creator_id: Option<AccountId>,
    /// Whether its environment exists only for it.
    pub is_transient: bool,
    /// Whether its environment serves end users.
    pub is_production: bool,
    /// The state of its latest status.
    pub state: Option<State>,
    pub(crate) status_count: u32,
    /// When it was created.
    pub created: Timestamp,
    /// When it got its latest status.
    pub updated: Timestamp,
}

/// The columns that a new deployment sets, besides `environment_key`.
pub(crate) const COLUMNS: &str = "id, repository_id, run_id, sha, ref_name, git_ref, task, payload, \
    original_environment, environment, description, creator_id, is_transient, is_production, created, updated";

impl Deployment {
    pub(crate) fn insert(&self) -> Statement {
        let insert = format!(
            "INSERT INTO ci_deployments ({COLUMNS}, environment_key) VALUES \
             ($1, $2, $3, $4, $5, $6, $7, $8, $9, $9, $10, $11, $12, $13, $14, $14, $15) ON CONFLICT DO NOTHING"
        );
        sql!(
            insert,
            self.id,
            self.repository_id,
            self.run_id,
            self.sha,
            self.ref_name,
            self.git_ref,
            self.task,
            self.payload,
            self.environment,
            self.description,
            self.creator_id,
            self.is_transient,
            self.is_production,
            self.created,
            self.environment.to_lowercase()
        )
    }
}

/// A report on a deployment.
#[derive(Clone, Debug, Deserialize)]
pub struct DeploymentStatus {
    /// Its id.
    pub id: i64,
    /// Its deployment.
    pub deployment_id: i64,
    /// The state.
    pub state: State,
    /// Its description; may be empty.
    pub description: String,
    /// The environment.
    pub environment: String,
    /// The address of what was deployed; may be empty.
    pub environment_url: String,
    /// The address of the deployment's output; may be empty.
    pub log_url: String,
    /// The account that caused it.
    pub creator_id: Option<AccountId>,
    /// When it was created.
    pub created: Timestamp,
}

/// A client created a deployment or a status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The deployment.
    pub deployment: i64,
    /// The new status, unless the deployment is new.
    pub status: Option<i64>,
    /// The client's account.
    pub actor: Option<AccountId>,
}

impl Event for DeploymentChanged {
    const NAME: &'static str = "ci.deployment_changed";
}
