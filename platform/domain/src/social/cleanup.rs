//! Removing the rows of deleted accounts and repositories, and old activity.

use async_trait::async_trait;
use platform_db::{Db, DbError, Statement, sql};
use platform_jobs::{JobError, Progress};

use crate::accounts::OwnedData;
use crate::limits::DELETE_BATCH;
use crate::repositories::PurgeStep;
use crate::social::Social;
use crate::{Repository, RepositoryKey};

/// An account's stars, watches, follows and blocks. They never prevent its deletion. Its activity
/// is hidden at once, and [`Social::sweep`] deletes it.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "stars",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "UPDATE repositories SET star_count = star_count - 1 \
         WHERE id IN (SELECT repository_id FROM stars WHERE account_id = $1)",
        "UPDATE removed_repositories SET star_count = star_count - 1 \
         WHERE id IN (SELECT repository_id FROM stars WHERE account_id = $1)",
        "UPDATE repositories SET watcher_count = watcher_count - 1 \
         WHERE id IN (SELECT repository_id FROM watches WHERE account_id = $1)",
        "UPDATE removed_repositories SET watcher_count = watcher_count - 1 \
         WHERE id IN (SELECT repository_id FROM watches WHERE account_id = $1)",
        "UPDATE users SET follower_count = follower_count - 1 \
         WHERE id IN (SELECT target_id FROM follows WHERE account_id = $1)",
        "UPDATE users SET following_count = following_count - 1 \
         WHERE id IN (SELECT account_id FROM follows WHERE target_id = $1)",
        "DELETE FROM stars WHERE account_id = $1",
        "DELETE FROM watches WHERE account_id = $1",
        "DELETE FROM follows WHERE account_id = $1 OR target_id = $1",
        "DELETE FROM blocks WHERE account_id = $1 OR target_id = $1",
    ],
};

/// Returns the statements that take back [`on_create`](super::on_create).
pub(crate) fn on_undo_create(key: RepositoryKey) -> [Statement; 2] {
    ["watches", "activities"]
        .map(|table| sql!(format!("DELETE FROM {table} WHERE repository_id = $1"), key))
}

/// Deletes a purged repository's stars, watches and activity.
#[derive(Debug)]
pub(crate) struct PurgeSocial(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeSocial {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let first = |table| {
            format!(
                "SELECT account_id FROM {table} WHERE repository_id = $1 ORDER BY account_id LIMIT $2"
            )
        };
        let delete = |table| {
            format!(
                "DELETE FROM {table} WHERE repository_id = $1 AND account_id IN ({})",
                first(table)
            )
        };
        let statements = [
            format!(
                "UPDATE users SET starred_count = starred_count - 1 WHERE id IN ({})",
                first("stars")
            ),
            delete("stars"),
            delete("watches"),
            delete_activities("repository_id = $1"),
        ];
        let statements = statements.map(|text| sql!(text, repository.key, DELETE_BATCH));
        Ok(delete_some(&self.0, statements.into()).await?)
    }
}

impl Social {
    /// Deletes a bounded amount of activity that is past its retention or by deleted users.
    #[boxed::future]
    pub async fn sweep(&self) -> Result<Progress, DbError> {
        let by_deleted = "actor_id IN (SELECT id FROM users WHERE is_deleted = $1)";
        let statements = vec![
            sql!(
                delete_activities("created < $1"),
                self.retention_start(),
                DELETE_BATCH
            ),
            sql!(delete_activities(by_deleted), true, DELETE_BATCH),
        ];
        delete_some(&self.db, statements).await
    }
}

/// Returns SQL that deletes at most `$2` activities. Which ones does not matter.
fn delete_activities(condition: &str) -> String {
    format!(
        "DELETE FROM activities WHERE id IN (SELECT id FROM activities WHERE {condition} LIMIT $2)"
    )
}

async fn delete_some(db: &Db, statements: Vec<Statement>) -> Result<Progress, DbError> {
    let results = db.execute_raw(statements).await?;
    Ok(Progress::more_if(
        results.iter().any(|rows| rows.changed >= DELETE_BATCH),
    ))
}
