//! The settings of owners and repositories, and the minutes that owners use.

use ci_workflow::{PermissionLevel, Permissions};
use domain::{AccountId, Repository};
use platform_db::{DbError, Statement, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::{Engine, Json, Scope};

/// The pull requests from forks whose runs wait for approval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ForkApproval {
    /// Those of people who may not push to the repository.
    #[default]
    Outsiders,
    /// Those of such people who have no merged pull request in it.
    FirstTime,
    /// None.
    Never,
}

/// The settings of an owner or a repository. A repository inherits those that it leaves unset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Policy {
    /// Whether a job without `permissions` may write. By default it reads the code and packages.
    pub token_can_write: Option<bool>,
    /// The runs that wait for approval.
    pub fork_approval: Option<ForkApproval>,
    /// The days for which logs and artifacts are kept, up to the configured number.
    pub retention_days: Option<u32>,
    /// Whether the owner's other non-public repositories may use this one's actions and workflows.
    pub is_shared: Option<bool>,
    /// The priority of jobs, by default 0. Only a site administrator sets it.
    pub priority: Option<i64>,
    /// An owner's minutes per month; 0 for no limit. Only a site administrator sets it.
    pub monthly_minutes: Option<u64>,
    /// An owner's jobs that run at once; 0 for no limit. Only a site administrator sets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_running_jobs: Option<u32>,
    /// An owner's bytes of artifacts and caches; 0 for no limit. Only a site administrator sets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_storage_bytes: Option<u64>,
    /// Whether jobs are run again after their runner was lost or shut down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rerun_interrupted: Option<bool>,
    /// Whether a pull mirror's runs are trusted like those of a push. By default they are restricted like a fork's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust_mirror: Option<bool>,
}

impl Policy {
    /// Returns the permissions of a job that names none.
    pub(crate) fn default_permissions(&self) -> Permissions {
        if self.token_can_write != Some(true) {
            let read =
                ["contents", "packages"].map(|scope| (scope.to_owned(), PermissionLevel::Read));
            return Permissions(read.into());
        }
        let mut all = Permissions::all(PermissionLevel::Write);
        all.0.remove("id-token");
        all
    }

    /// Returns the statement that stores it.
    pub fn save(&self, scope: Scope) -> Statement {
        let upsert = "INSERT INTO ci_policies (holder_id, policy) VALUES ($1, $2) \
                      ON CONFLICT (holder_id) DO UPDATE SET policy = $2";
        sql!(upsert, scope.holder(), Json(self))
    }
}

/// Returns the calendar month of a time in UTC, such as `2027-01`.
pub(crate) fn month(time: Timestamp) -> String {
    let time = jiff::Timestamp::from_millisecond(time.millis().cast_signed());
    time.unwrap_or_default().strftime("%Y-%m").to_string()
}

impl Engine {
    /// Returns the settings that are stored for a scope.
    #[boxed::future]
    pub async fn own_policy(&self, scope: Scope) -> Result<Policy, DbError> {
        let query = sql!(
            "SELECT policy FROM ci_policies WHERE holder_id = $1",
            scope.holder()
        );
        let policy: Option<Json<Policy>> = self.db.fetch_optional(query).await?;
        Ok(policy.unwrap_or_default().0)
    }

    /// Returns the settings in effect for a repository. `retention_days` and `monthly_minutes` are set.
    #[boxed::future]
    pub async fn policy(&self, repository: &Repository) -> Result<Policy, DbError> {
        let (own, owner) = tokio::try_join!(
            self.own_policy(Scope::Repository(repository.key)),
            self.own_policy(Scope::Owner(repository.owner.id))
        )?;
        let most_days = self.config.retention_days;
        let days = own.retention_days.or(owner.retention_days);
        Ok(Policy {
            token_can_write: own.token_can_write.or(owner.token_can_write),
            fork_approval: own.fork_approval.or(owner.fork_approval),
            retention_days: Some(days.unwrap_or(most_days).min(most_days)),
            is_shared: own.is_shared.or(owner.is_shared),
            priority: own.priority.or(owner.priority),
            monthly_minutes: owner.monthly_minutes.or(Some(self.config.monthly_minutes)),
            max_running_jobs: self.job_limit(&owner),
            max_storage_bytes: self.storage_limit(&owner),
            rerun_interrupted: own.rerun_interrupted.or(owner.rerun_interrupted),
            trust_mirror: own.trust_mirror.or(owner.trust_mirror),
        })
    }

    /// Returns whether the workflows of `user` may use the actions and workflows of `provider`.
    #[boxed::future]
    pub async fn may_use(&self, user: &Repository, provider: &Repository) -> Result<bool, DbError> {
        Ok(provider.is_public()
            || provider.key == user.key
            || (provider.owner.id == user.owner.id
                && !user.is_public()
                && self.policy(provider).await?.is_shared == Some(true)))
    }

    /// Returns the minutes of an owner's jobs that ended in this month, each rounded up.
    #[boxed::future]
    pub async fn used_minutes(&self, owner: AccountId) -> Result<u64, DbError> {
        let query = "SELECT minutes FROM ci_usage WHERE owner_id = $1 AND period = $2";
        let minutes = self
            .db
            .fetch_optional(sql!(query, owner, month(self.db.now())));
        Ok(minutes.await?.unwrap_or(0))
    }
}
