//! Deleting the rows of a repository that is erased.

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{Repository, RepositoryKey};
use platform_db::{Db, DbError, sql};
use platform_jobs::{JobError, Progress};

use crate::limits::PAGE_ROWS;
use crate::schema::PurgeId;

#[derive(Debug)]
pub(crate) struct Cleanup(pub(crate) Db);

#[async_trait]
impl PurgeStep for Cleanup {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        Ok(forget(&self.0, repository.key).await?)
    }
}

/// Deletes some rows of a repository's finished purges, and its rows in those of its ancestors. An unfinished purge goes
/// on for the forks and the nodes, and calls this at its end. No one could lift its block, so that is done here.
pub(crate) async fn forget(db: &Db, repository: RepositoryKey) -> Result<Progress, DbError> {
    let next = sql!(
        "SELECT p.id, p.repository_id, p.finished FROM content_purge_targets t \
         CROSS JOIN content_purges p ON p.id = t.purge_id WHERE t.repository_id = $1 \
         AND (p.finished IS NOT NULL OR (p.repository_id = $1 AND p.is_blocking = 1)) LIMIT 1",
        repository
    );
    let next: Option<(PurgeId, RepositoryKey, Option<u64>)> = db.fetch_optional(next).await?;
    let Some((purge, origin, finished)) = next else {
        return Ok(Progress::Done);
    };
    if finished.is_none() {
        let unblock = "UPDATE content_purges SET is_blocking = 0 WHERE id = $1";
        db.execute(sql!(unblock, purge)).await?;
        return Ok(Progress::More);
    }
    let (first, last) = match origin == repository {
        true => (0, i64::MAX),
        false => (repository.0, repository.0),
    };
    let objects = sql!(
        "DELETE FROM content_purge_objects WHERE purge_id = $1 AND repository_id BETWEEN $2 AND $3 AND oid IN \
         (SELECT oid FROM content_purge_objects WHERE purge_id = $1 AND repository_id BETWEEN $2 AND $3 \
         ORDER BY repository_id, kind, oid LIMIT $4)",
        purge,
        first,
        last,
        PAGE_ROWS
    );
    if db.execute(objects).await?.changed(0) < PAGE_ROWS as u64 {
        let targets = "DELETE FROM content_purge_targets WHERE purge_id = $1 AND repository_id BETWEEN $2 AND $3";
        let own = "DELETE FROM content_purges WHERE id = $1 AND repository_id = $2";
        let batch = vec![
            sql!(targets, purge, first, last),
            sql!(own, purge, repository),
        ];
        db.execute(batch).await?;
    }
    Ok(Progress::More)
}
