//! Finds the repositories that a policy archives or deletes, and the jobs that do so.

use std::sync::Arc;
use std::time::Duration;

use domain::repositories::Edit;
use domain::{AccountId, Failure, Forge, RepositoryKey};
use frontend_core::AppState;
use platform_db::{Batch, Db, DbError, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::policy::{StoredPolicy, days};

/// The days after a change of the policy in which it archives and deletes nothing.
pub(super) const NOTICE_DAYS: u32 = 7;

/// The least days for which a repository that a policy deleted can be restored.
pub(super) const RESTORE_DAYS: u32 = 30;

/// The days that a preview looks ahead.
pub(super) const PREVIEW_DAYS: u32 = 30;

/// The repositories that are read at once.
const PAGE: usize = 100;

/// The pages that a preview reads, and the number of changes at which it stops.
const PREVIEW_PAGES: usize = 50;
const PREVIEW_CHANGES: usize = 200;

#[derive(Deserialize)]
struct Candidate {
    id: RepositoryKey,
    name: String,
    updated: Timestamp,
    pushed: Option<Timestamp>,
    archived: Option<Timestamp>,
}

/// A repository that is to be archived or deleted.
pub(super) struct Change {
    key: RepositoryKey,
    pub(super) name: String,
    pub(super) is_deletion: bool,
    pub(super) due: Timestamp,
}

impl StoredPolicy {
    /// Returns the changes that are due within `ahead` in one page of repositories, and the next page's cursor.
    async fn changes(
        &self,
        forge: &Forge,
        (owner, after): (AccountId, RepositoryKey),
        ahead: Duration,
    ) -> Result<(Vec<Change>, Option<RepositoryKey>), DbError> {
        let db = &forge.db;
        let (policy, until) = (&self.policy, db.now().plus(ahead));
        if policy
            .archive_after_days
            .or(policy.delete_after_days)
            .is_none()
        {
            return Ok((Vec::new(), None));
        }
        let query = "SELECT id, name, updated, pushed, archived FROM repositories WHERE owner_id = $1 AND id > $2 \
                     AND state || '' = 'active' AND is_template + 0 = 0 AND mirror_interval IS NULL ORDER BY id LIMIT $3";
        let rows: Vec<Candidate> = db.fetch_all(sql!(query, owner, after, PAGE)).await?;
        let next = rows.get(PAGE - 1).map(|last| last.id);
        let exempt = policy
            .exemptions()
            .map_err(|error| DbError::Encode(error.to_string()))?;
        let (earliest, mut changes) = (self.updated.plus(days(NOTICE_DAYS)), Vec::new());
        for row in rows.into_iter().filter(|row| !exempt.is_match(&row.name)) {
            let (period, since) = match row.archived {
                Some(archived) => (policy.delete_after_days, archived),
                // Early releases did not record pushes, so their absence proves nothing about the past.
                None => (
                    policy.archive_after_days,
                    row.pushed.unwrap_or(self.created),
                ),
            };
            let Some(period) = period.map(days) else {
                continue;
            };
            let mut due = since.max(row.updated).plus(period).max(earliest);
            if due <= until && row.archived.is_none() {
                let latest = forge.repositories.last_module_activity(row.id).await?;
                due = due.max(latest.plus(period));
            }
            if due <= until {
                changes.push(Change {
                    key: row.id,
                    name: row.name,
                    is_deletion: row.archived.is_some(),
                    due,
                });
            }
        }
        Ok((changes, next))
    }

    /// Returns the changes of the next days, the earliest first, and whether more may exist.
    pub(super) async fn preview(
        &self,
        forge: &Forge,
        owner: AccountId,
    ) -> Result<(Vec<Change>, bool), DbError> {
        let (mut all, mut cursor) = (Vec::new(), Some(RepositoryKey(0)));
        for _ in 0..PREVIEW_PAGES {
            let Some(after) = cursor.filter(|_| all.len() < PREVIEW_CHANGES) else {
                break;
            };
            let (changes, next) = self
                .changes(forge, (owner, after), days(PREVIEW_DAYS))
                .await?;
            all.extend(changes);
            cursor = next;
        }
        all.sort_by(|a, b| (a.due, &a.name).cmp(&(b.due, &b.name)));
        Ok((all, cursor.is_some()))
    }
}

/// Starts the daily pass over all policies.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct StartPolicies;

impl Job for StartPolicies {
    const NAME: &'static str = "repository.start_policies";
}

/// Applies the first policy from `owner` on to one page of repositories, and enqueues the rest.
#[derive(Serialize, Deserialize)]
pub(super) struct ApplyPolicy {
    owner: AccountId,
    after: RepositoryKey,
}

impl Job for ApplyPolicy {
    const NAME: &'static str = "repository.apply_policy";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.owner, self.after))
    }
}

async fn continue_at(
    db: &Db,
    owner: AccountId,
    after: RepositoryKey,
) -> Result<Progress, JobError> {
    let mut batch = Batch::new();
    ApplyPolicy { owner, after }.enqueue(db, &mut batch)?;
    db.execute(batch).await?;
    Ok(Progress::Done)
}

pub(super) async fn start(db: Db, _: StartPolicies) -> Result<Progress, JobError> {
    continue_at(&db, AccountId(0), RepositoryKey(0)).await
}

async fn perform(
    state: &AppState,
    owner: AccountId,
    change: &Change,
    restore_days: u32,
) -> Result<(), JobError> {
    let repositories = &state.forge.repositories;
    let repository = repositories.by_key(change.key).await?;
    let repository =
        repository.filter(|it| it.owner.id == owner && it.archived.is_some() == change.is_deletion);
    let Some(repository) = repository else {
        return Ok(());
    };
    if change.is_deletion {
        let window = state.config.undelete_window().max(days(restore_days));
        return match repositories.remove(&repository, window).await {
            Err(error) if error.failure() != Failure::NotFound => Err(error.into()),
            _ => Ok(()),
        };
    }
    let edit = Edit {
        is_archived: Some(true),
        ..Edit::default()
    };
    match repositories.edit(&repository, edit).await {
        Err(error) if error.failure() != Failure::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

pub(super) async fn apply(state: Arc<AppState>, job: ApplyPolicy) -> Result<Progress, JobError> {
    let db = &state.forge.db;
    let query =
        "SELECT owner_id FROM repository_policies WHERE owner_id >= $1 ORDER BY owner_id LIMIT 1";
    let Some(owner) = db
        .fetch_optional::<AccountId>(sql!(query, job.owner))
        .await?
    else {
        return Ok(Progress::Done);
    };
    if db.windows().covering(owner.0).is_some() {
        return continue_at(db, AccountId(owner.0 + 1), RepositoryKey(0)).await;
    }
    let after = if owner == job.owner {
        job.after
    } else {
        RepositoryKey(0)
    };
    let stored = StoredPolicy::read(db, owner).await?;
    let (changes, next) = stored
        .changes(&state.forge, (owner, after), Duration::ZERO)
        .await?;
    let restore_days = stored.policy.restore_days.unwrap_or(0).max(RESTORE_DAYS);
    for change in &changes {
        Box::pin(perform(&state, owner, change, restore_days)).await?;
    }
    match next {
        Some(after) => continue_at(db, owner, after).await,
        None => continue_at(db, AccountId(owner.0 + 1), RepositoryKey(0)).await,
    }
}
