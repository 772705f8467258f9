use platform_db::{Batch, Db, DbError, Guard, Page, Slice, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::{Event, JobId, TOPIC};

/// A job that has used all its attempts.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct DeadJob {
    /// The job's id.
    pub id: JobId,
    /// The job's name.
    pub name: String,
    /// The first 4,096 characters of the JSON payload.
    pub payload: String,
    /// The number of consecutive failed attempts.
    pub attempts: u32,
    /// The error of the last attempt.
    pub last_error: String,
    /// When the job was enqueued.
    pub created: Timestamp,
    /// When the last attempt failed.
    pub failed: Timestamp,
}

/// The dead-letter queue. Its jobs stay until an administrator retries or deletes them, or they [expire](Self::expire).
#[derive(Clone, Copy, Debug)]
pub struct DeadJobs<'a>(pub &'a Db);

impl DeadJobs<'_> {
    /// Lists dead jobs, the latest failure first.
    #[boxed::future]
    pub async fn list(self, slice: Slice) -> Result<Page<DeadJob>, DbError> {
        let select = sql!(
            "SELECT id, name, substr(payload, 1, 4096) AS payload, attempts, last_error, created, \
             failed FROM jobs WHERE state = 'dead' ORDER BY failed DESC, id DESC"
        );
        self.0.fetch_page(select, slice).await
    }

    /// Queues a dead job again with all its attempts, and commits `batch` with that. Returns whether
    /// there was such a dead job.
    pub async fn retry(self, id: JobId, batch: impl Into<Batch>) -> Result<bool, DbError> {
        let update = sql!(
            "UPDATE jobs SET state = 'queued', run_at = $2, attempts = 0 \
             WHERE id = $1 AND state = 'dead'",
            id,
            self.0.now()
        );
        execute_if_found(self.0, update, batch.into()).await
    }

    /// Deletes a dead job, and commits `batch` with that. Returns whether there was such a dead job.
    pub async fn delete(self, id: JobId, batch: impl Into<Batch>) -> Result<bool, DbError> {
        let delete = sql!("DELETE FROM jobs WHERE id = $1 AND state = 'dead'", id);
        execute_if_found(self.0, delete, batch.into()).await
    }

    /// Returns a statement that deletes at most `limit` jobs of an event's subscribers that died before a time. It suits
    /// events that quote text which users can delete.
    pub fn expire<E: Event>(before: Timestamp, limit: u64) -> Statement {
        sql!(
            "DELETE FROM jobs WHERE id IN (SELECT id FROM jobs \
             WHERE state = 'dead' AND name LIKE $1 AND failed < $2 LIMIT $3)",
            format!("{}/%", E::NAME),
            before,
            limit
        )
    }
}

/// Commits `batch` with a change of one job, and wakes the workers. Returns `false` and commits
/// nothing if the change matches no job.
pub(crate) async fn execute_if_found(
    db: &Db,
    change: Statement,
    mut batch: Batch,
) -> Result<bool, DbError> {
    let index = batch.push(change.guarded(Guard::Rows(1)));
    batch.notify(TOPIC);
    match db.execute(batch).await {
        Ok(_) => Ok(true),
        Err(error) if error.failed_guard() == Some(index) => Ok(false),
        Err(error) => Err(error),
    }
}
