//! Commit statuses: what CI systems and other tools report about a commit.
//!
//! A commit keeps every status that was set on it. Of those with one context, the latest counts.
//! Contexts ignore the case of ASCII letters, which is what `lower` folds in both databases.
//! CI jobs and check runs are mirrored as statuses, so that rules need to read nothing else. A check
//! run replaces only the status of another check run.
//!
//! Nothing here checks permissions or that the commit exists.

mod read;
mod set;

use platform_db::{Db, id_type, text_enum};
use platform_jobs::Event;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::{AccountId, RepositoryKey};
pub use read::HistoryFilter;
pub use set::{NewStatus, SetStatusError, StatusSource};

/// The commit statuses of all repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Statuses {
    db: Db,
}

impl Statuses {
    pub(crate) fn new(db: Db) -> Self {
        Self { db }
    }
}

id_type! {
    /// The id of a commit status.
    pub struct StatusId;
}

text_enum! {
    /// The outcome of a check. The names are Gitea's.
    pub enum StatusState {
        /// The check has not finished.
        Pending = "pending",
        /// The check passed.
        Success = "success",
        /// The check could not run.
        Error = "error",
        /// The check failed.
        Failure = "failure",
        /// The check passed with warnings.
        Warning = "warning",
        /// The check did not apply.
        Skipped = "skipped",
    }
}

impl StatusState {
    /// Every state.
    pub const ALL: [Self; 6] = [
        Self::Pending,
        Self::Success,
        Self::Error,
        Self::Failure,
        Self::Warning,
        Self::Skipped,
    ];

    /// Finds a state by its name, in any case.
    pub fn parse(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|state| state.as_str().eq_ignore_ascii_case(name))
    }

    /// Returns whether the check finished without objection.
    pub fn has_passed(self) -> bool {
        matches!(self, Self::Success | Self::Warning | Self::Skipped)
    }

    /// Returns whether the check failed or could not run.
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Error | Self::Failure)
    }

    /// Combines states: `Failure` if any failed, else `Pending` if any is pending, else `Success`.
    /// Returns `None` if there are none.
    pub fn combine(states: impl IntoIterator<Item = Self>) -> Option<Self> {
        let rank = |state: Self| usize::from(!state.has_passed()) + usize::from(state.has_failed());
        let worst = states.into_iter().map(rank).max()?;
        Some([Self::Success, Self::Pending, Self::Failure][worst])
    }
}

/// One report about a commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Its id.
    pub id: StatusId,
    /// The commit's id in hexadecimal.
    pub commit_id: String,
    /// Its position among the commit's statuses, from 1. This is the `id` of Gitea's API.
    pub number: u64,
    /// The name of the check, such as `ci/test`.
    pub context: String,
    /// The outcome.
    pub state: StatusState,
    /// A short explanation; may be empty.
    pub description: String,
    /// An `http` or `https` address with details; may be empty.
    pub target_url: String,
    /// The account that set it, if one did.
    pub creator_id: Option<AccountId>,
    /// When it was set.
    pub created: Timestamp,
    /// The check run that it mirrors.
    pub check_run_id: Option<i64>,
    job_name: Option<String>,
}

/// The part of `target_url` that, without a creator, identifies the statuses of CI in all releases.
const RUN_PATH: &str = "/actions/runs/";

impl Status {
    /// Returns whether it has a context, in any letter case.
    pub fn has_context(&self, context: &str) -> bool {
        self.context.eq_ignore_ascii_case(context)
    }

    /// Returns whether it mirrors a check run, a CI job or a CI run.
    pub fn is_check(&self) -> bool {
        self.check_run_id.is_some() || self.run_path().is_some()
    }

    /// Returns the id of the CI run, if it mirrors that run or one of its jobs.
    pub fn workflow_run_id(&self) -> Option<i64> {
        self.run_path()?.split('/').next()?.parse().ok()
    }

    /// Returns the name of the CI job that it mirrors, without the workflow and the event.
    pub fn job_name(&self) -> Option<&str> {
        self.job_name.as_deref().or_else(|| {
            // Earlier releases stored only the context, `workflow / job (event)`.
            self.run_path().filter(|path| path.contains("/jobs/"))?;
            Some(self.context.split_once(" / ")?.1.rsplit_once(" (")?.0)
        })
    }

    fn run_path(&self) -> Option<&str> {
        let (_, path) = self.target_url.rsplit_once(RUN_PATH)?;
        self.creator_id.is_none().then_some(path)
    }
}

/// The event that a status was set. [`Statuses::get`] loads the rest of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusSet {
    /// The repository.
    pub repository: RepositoryKey,
    /// The commit's id in hexadecimal.
    pub commit: String,
    /// The new status.
    pub status: StatusId,
    /// Its outcome.
    pub state: StatusState,
}

impl Event for StatusSet {
    const NAME: &'static str = "status.set";

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }
}
