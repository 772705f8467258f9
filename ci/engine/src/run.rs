//! Workflows and runs as they are stored.

use domain::{AccountId, RepositoryKey};
use platform_db::{id_type, text_enum};
use platform_jobs::Event;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

id_type! {
    /// The id of a workflow.
    pub struct WorkflowId;
}

id_type! {
    /// The id of a run.
    pub struct RunId;
}

impl WorkflowId {
    /// Returns the id of the workflow at a path, whether or not it has a row yet.
    pub fn of(repository: RepositoryKey, path: &str) -> Self {
        Self(derive_id(&format!("workflow {repository} {path}")))
    }
}

/// Returns a row id that depends only on `key`.
pub(crate) fn derive_id(key: &str) -> i64 {
    let hash = ring::digest::digest(&ring::digest::SHA256, key.as_bytes());
    let bytes = hash.as_ref().iter().take(7);
    (bytes.fold(0, |id, byte| (id << 8) | i64::from(*byte)) >> 3).max(1)
}

text_enum! {
    /// The state of a run or a job, by GitHub's names and Gitea's `blocked`.
    pub enum Status {
        /// The job waits for those that it needs.
        Blocked = "blocked",
        /// It waits for approval, or for its environment's timer.
        Waiting = "waiting",
        /// It waits for its concurrency group, or for `max-parallel`.
        Pending = "pending",
        /// It waits for a runner.
        Queued = "queued",
        /// It runs.
        InProgress = "in_progress",
        /// It has a conclusion.
        Completed = "completed",
    }
}

text_enum! {
    /// The result of a run, a job or a step. A combination of results is the greatest.
    #[derive(PartialOrd, Ord)]
    pub enum Conclusion {
        /// Its `if` was false.
        Skipped = "skipped",
        /// It succeeded.
        Success = "success",
        /// It was cancelled.
        Cancelled = "cancelled",
        /// It failed or timed out.
        Failure = "failure",
    }
}

/// A workflow file that has run, or that the default branch has.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct WorkflowRow {
    /// Its id.
    pub id: WorkflowId,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// Its path, such as `.github/workflows/test.yml`.
    pub path: String,
    /// Its `name`, or else its path.
    pub name: String,
    /// Whether it starts no runs.
    pub is_disabled: bool,
    /// Whether the default branch has it.
    pub is_on_default_branch: bool,
    /// Whether it has `workflow_dispatch` there.
    pub can_dispatch: bool,
    /// When it was first seen.
    pub created: Timestamp,
    /// When its row was last changed.
    pub updated: Timestamp,
}

/// A run of a workflow, in its latest attempt.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Run {
    /// Its id.
    pub id: RunId,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// Its workflow.
    pub workflow_id: WorkflowId,
    /// The workflow's path.
    pub path: String,
    /// The workflow's name in this run.
    pub name: String,
    /// Its number among the workflow's runs, from 1.
    pub number: u64,
    /// The number of the attempt, from 1.
    pub attempt: u32,
    pub(crate) version: i64,
    /// The event's name.
    pub event: String,
    /// Its `run-name`, or a description of the event.
    pub title: String,
    /// `github.ref`.
    pub git_ref: String,
    /// `github.sha`.
    pub sha: String,
    /// The commit that gets its statuses: for a pull request its head, otherwise `sha`.
    pub head_sha: String,
    /// The short name of the branch or tag; for a pull request that of its head.
    pub head_branch: String,
    /// The base branch of a pull request or a merge group; otherwise empty.
    pub base_branch: String,
    /// The number of the pull request.
    pub pull_number: Option<u64>,
    /// The account that caused the event.
    pub actor_id: Option<AccountId>,
    /// The account that started this attempt.
    pub triggering_actor_id: Option<AccountId>,
    /// Whether it runs a fork's code, and so gets no secrets and a token that only reads.
    pub is_fork: bool,
    /// Whether its jobs need [`Engine::approve_run`](crate::Engine::approve_run). A run that was
    /// cancelled without approval keeps this for its next attempt.
    pub needs_approval: bool,
    /// The number of runs in the chain that led to it.
    pub depth: u32,
    /// Its state, which is never `Blocked`.
    pub status: Status,
    /// Its result, once it is completed.
    pub conclusion: Option<Conclusion>,
    /// 1 if it was cancelled, and 2 if jobs with `always()` must stop too.
    pub cancellations: u32,
    /// The faults of its workflow, or the reason for its cancellation; may be empty.
    pub message: String,
    /// The line of the first fault in the workflow's own file.
    pub error_line: Option<u32>,
    /// The status that its own commit status shows.
    pub(crate) reported: Option<Status>,
    /// When the event happened.
    pub created: Timestamp,
    /// When this attempt was requested.
    pub started: Timestamp,
    /// When it was completed.
    pub completed: Option<Timestamp>,
}

impl Run {
    /// Returns the time that orders it among other runs: that of its event, unless it runs again.
    pub(crate) fn order_time(&self) -> Timestamp {
        if self.attempt == 1 {
            self.created
        } else {
            self.started
        }
    }

    /// Returns the path of its page below the repository's.
    pub fn page_path(&self) -> String {
        format!("actions/runs/{}", self.id)
    }
}

/// An attempt of a run was requested, began to run, or was completed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The run.
    pub run: RunId,
    /// The attempt.
    pub attempt: u32,
    /// `Queued` when it was requested, `InProgress` or `Completed`.
    pub status: Status,
    /// The attempt's result, if it is completed.
    pub conclusion: Option<Conclusion>,
}

impl Event for RunChanged {
    const NAME: &'static str = "ci.run_changed";
}

/// A run and its jobs were deleted, other than by the purge of their repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunDeleted {
    /// The repository.
    pub repository: RepositoryKey,
    /// The run.
    pub run: RunId,
}

impl Event for RunDeleted {
    const NAME: &'static str = "ci.run_deleted";
}
