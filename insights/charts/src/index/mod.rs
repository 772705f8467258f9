//! The jobs that keep the commits and the complexity of default branches in tables.
//!
//! A push costs nothing here. A sweep finds the repositories that have changed, and a request for a repository's
//! report queues its update at once. All rows derive from git, so rewritten history corrects them.

mod commits;
mod complexity;

use std::sync::Arc;

use domain::accounts::USER_IS_LISTED;
use domain::{DbError, Failure, Repository, RepositoryKey};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use git_store::View;
use platform_db::{Batch, Db, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use serde::{Deserialize, Serialize};

use crate::limits::{SWEEP_INTERVAL, SWEEP_REPOSITORIES};
use crate::period::today;

/// The condition that the repository `r` may have changed since its index `i` was made.
pub(crate) const IS_STALE: &str =
    "(i.checked IS NULL OR i.checked < r.pushed OR i.checked < r.updated)";

/// Brings a repository's index up to date.
#[derive(Serialize, Deserialize)]
pub(crate) struct UpdateIndex {
    pub(crate) repository: RepositoryKey,
}

impl Job for UpdateIndex {
    const NAME: &'static str = "insights.index";
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

/// Queues the updates of repositories that have changed.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "insights.sweep";
}

pub(crate) async fn sweep(state: Arc<AppState>, _: Sweep) -> Result<Progress, JobError> {
    let db = &state.forge.db;
    let query = format!(
        "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
         LEFT JOIN insight_indexes i ON i.repository_id = r.id \
         WHERE r.state = 'active' AND {USER_IS_LISTED} AND {IS_STALE} ORDER BY coalesce(i.checked, 0), r.id LIMIT $1"
    );
    let stale: Vec<RepositoryKey> = db.fetch_all(sql!(query, SWEEP_REPOSITORIES)).await?;
    let mut batch = Batch::new();
    for (position, repository) in (0_u32..).zip(stale) {
        let delay = SWEEP_INTERVAL / SWEEP_REPOSITORIES * position;
        UpdateIndex { repository }.enqueue_after(db, &mut batch, delay)?;
    }
    if !batch.is_empty() {
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

/// Queues an update if the index is not that of the default branch's commit, and returns whether it did.
pub(crate) async fn request_if_stale(
    state: &AppState,
    repository: &Repository,
) -> Result<bool, ApiError> {
    let (db, view) = (&state.forge.db, View::open(&state.git, repository).await?);
    let indexed = indexed_tip(db, repository.key).await?;
    if indexed.unwrap_or_default() == tip_of(&view) {
        return Ok(false);
    }
    let mut batch = Batch::new();
    UpdateIndex {
        repository: repository.key,
    }
    .enqueue(db, &mut batch)?;
    db.record_use(batch).await?;
    Ok(true)
}

pub(crate) async fn update(state: Arc<AppState>, job: UpdateIndex) -> Result<Progress, JobError> {
    let (db, key) = (&state.forge.db, job.repository);
    let checked = db.now();
    let Some(repository) = state.forge.repositories.by_key(key).await? else {
        return Ok(Progress::Done);
    };
    let view = match View::open(&state.git, &repository).await {
        Err(error) if error.failure() == Failure::NotFound => return Ok(Progress::Done),
        view => view?,
    };
    let tip = tip_of(&view);
    if indexed_tip(db, key).await?.as_ref() == Some(&tip) {
        db.execute(sql!(
            "UPDATE insight_indexes SET checked = $1 WHERE repository_id = $2",
            checked,
            key
        ))
        .await?;
        return Ok(Progress::Done);
    }
    let index = Index {
        db,
        repository: key,
        parent: repository.fork_of,
        view: &view,
        today: today(db),
    };
    // Until the update is complete, the rows are those of no commit.
    index
        .write(vec![sql!(
            "UPDATE insight_indexes SET tip = '-' WHERE repository_id = $1",
            key
        )])
        .await?;
    let has_all_commits = Box::pin(index.update_commits()).await?;
    let outcome = Box::pin(index.update_complexity()).await?;
    if outcome == complexity::Outcome::Unfinished {
        return Ok(Progress::More);
    }
    let is_partial = !has_all_commits || outcome == complexity::Outcome::TooLarge;
    let upsert = "INSERT INTO insight_indexes (repository_id, tip, checked, is_partial) VALUES ($1, $2, $3, $4) \
         ON CONFLICT (repository_id) DO UPDATE SET tip = excluded.tip, checked = excluded.checked, \
         is_partial = excluded.is_partial";
    index
        .write(vec![sql!(upsert, key, tip, checked, is_partial)])
        .await?;
    Ok(Progress::Done)
}

fn tip_of(view: &View) -> String {
    view.refs()
        .head_id()
        .map(|id| id.to_string())
        .unwrap_or_default()
}

async fn indexed_tip(db: &Db, repository: RepositoryKey) -> Result<Option<String>, DbError> {
    db.fetch_optional(sql!(
        "SELECT tip FROM insight_indexes WHERE repository_id = $1",
        repository
    ))
    .await
}

/// One round of a repository's update.
struct Index<'a> {
    db: &'a Db,
    repository: RepositoryKey,
    parent: Option<RepositoryKey>,
    view: &'a View,
    today: u64,
}

impl Index<'_> {
    /// Runs statements in one batch, which fails if the repository was deleted meanwhile.
    async fn write(&self, statements: Vec<Statement>) -> Result<(), DbError> {
        let is_active = sql!(
            "SELECT id FROM repositories WHERE id = $1 AND state = 'active'",
            self.repository
        );
        let mut batch = Batch::from(is_active.guarded(Guard::Rows(1)));
        batch.extend(statements);
        self.db.execute(batch).await.map(drop)
    }
}
