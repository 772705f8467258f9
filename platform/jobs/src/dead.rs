use platform_db::{Batch, Db, DbError, Page, Slice, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::{JobId, TOPIC};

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

/// The dead-letter queue. Its jobs stay until an administrator retries or deletes them.
#[derive(Clone, Copy, Debug)]
pub struct DeadJobs<'a>(pub &'a Db);

impl DeadJobs<'_> {
    /// Lists dead jobs, the latest failure first.
    pub async fn list(self, slice: Slice) -> Result<Page<DeadJob>, DbError> {
        let select = sql!(
            "SELECT id, name, substr(payload, 1, 4096) AS payload, attempts, last_error, created, \
             failed FROM jobs WHERE state = 'dead' ORDER BY failed DESC, id DESC"
        );
        self.0.fetch_page(select, slice).await
    }

    /// Queues a dead job again with all its attempts. Returns whether there was such a dead job.
    pub async fn retry(self, id: JobId) -> Result<bool, DbError> {
        let mut batch = Batch::from(sql!(
            "UPDATE jobs SET state = 'queued', run_at = $2, attempts = 0 \
             WHERE id = $1 AND state = 'dead'",
            id,
            self.0.now()
        ));
        batch.notify(TOPIC);
        Ok(self.0.execute(batch).await?.changed(0) == 1)
    }

    /// Deletes a dead job. Returns whether there was such a dead job.
    pub async fn delete(self, id: JobId) -> Result<bool, DbError> {
        let delete = sql!("DELETE FROM jobs WHERE id = $1 AND state = 'dead'", id);
        Ok(self.0.execute(delete).await?.changed(0) == 1)
    }
}
