//! Removing the rows of deleted issues, repositories and accounts.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::{Forge, Repository};
use platform_db::{Db, Statement, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{Change, IssueChanged, delete_some, run_round};

/// A user's stopwatch. Like comments, the user's entries stay without a name.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "stopwatches",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &["DELETE FROM stopwatches WHERE account_id = $1"],
};

async fn delete_rows(db: &Db, condition: Statement) -> Result<Progress, JobError> {
    let batch = vec![
        delete_some("tracked_times", "id", condition.clone()),
        delete_some("stopwatches", "account_id", condition),
    ];
    Ok(run_round(db, batch.into()).await?)
}

pub(crate) async fn on_change(db: Db, event: IssueChanged) -> Result<Progress, JobError> {
    match event.change {
        Change::Deleted { .. } => delete_rows(&db, sql!("issue_id = $1", event.issue)).await,
        _ => Ok(Progress::Done),
    }
}

/// Removes the rows of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Forge);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        delete_rows(&self.0.db, sql!("repository_id = $1", repository.key)).await
    }
}
