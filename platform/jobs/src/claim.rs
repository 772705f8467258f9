//! A worker's claim on a job. Every write names the claim's fence, so a worker that has lost its
//! lease changes nothing.

use std::time::Duration;

use platform_db::read_only::{SITE, Window};
use platform_db::residency::Confined;
use platform_db::{Batch, Db, DbError, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::{LEASE, MAX_BACKOFF, MAX_ERROR_CHARS, MIN_BACKOFF};
use crate::worker::Writer;
use crate::{JobId, TOPIC};

#[derive(Debug, Deserialize)]
pub(crate) struct Claim {
    pub(crate) id: JobId,
    fence: i64,
    /// The attempts since the last success, including this one.
    pub(crate) attempts: u32,
    pub(crate) is_cron: bool,
    pub(crate) payload: String,
}

impl Claim {
    /// Claims a job that is due or whose lease has ended, unless another worker was first.
    pub(crate) async fn acquire(
        db: &Db,
        writer: &Writer,
        id: JobId,
    ) -> Result<Option<Self>, DbError> {
        const CLAIM: &str = "UPDATE jobs SET started = $1, state = 'running', run_at = $2, \
             rerun_at = NULL, fence = fence + 1, attempts = attempts + 1 WHERE id = $3 AND run_at <= $1 \
             RETURNING id, fence, attempts, schedule IS NOT NULL AS is_cron, payload";
        let claim = sql!(CLAIM, db.now(), db.now().plus(LEASE), id);
        Ok(writer.execute(db, claim.into()).await?.all(0)?.pop())
    }

    /// Extends the lease. Returns whether the claim is still held.
    pub(crate) async fn renew(&self, db: &Db) -> Result<bool, DbError> {
        let renew = sql!(
            "UPDATE jobs SET run_at = $3 WHERE id = $1 AND fence = $2 AND state = 'running'",
            self.id,
            self.fence,
            db.now().plus(LEASE)
        );
        Ok(db.execute(renew).await?.changed(0) == 1)
    }

    /// Deletes the job, or queues it again if its key was enqueued while it ran.
    pub(crate) fn complete(&self) -> Batch {
        let delete = sql!(
            "DELETE FROM jobs WHERE id = $1 AND fence = $2 AND rerun_at IS NULL",
            self.id,
            self.fence
        );
        let rerun = sql!(
            "UPDATE jobs SET state = 'queued', run_at = rerun_at, attempts = 0 \
             WHERE id = $1 AND fence = $2",
            self.id,
            self.fence
        );
        vec![delete, rerun].into()
    }

    /// Queues the job again after a success.
    pub(crate) fn run_again(&self, at: Timestamp) -> Batch {
        self.requeue(at, 0).into()
    }

    /// Hands the job to another worker without counting the attempt.
    pub(crate) fn release(&self, at: Timestamp) -> Batch {
        let mut batch = Batch::from(self.requeue(at, self.attempts - 1));
        batch.notify(TOPIC);
        batch
    }

    /// Returns the job to the queue without counting the attempt. It becomes a job of the window's owner, so that no
    /// worker takes it before the window ends.
    pub(crate) fn pause(&self, now: Timestamp, window: &Window) -> Batch {
        let mut batch = self.release(now);
        if window.owner != SITE {
            let update = "UPDATE jobs SET tenant = $3 WHERE id = $1 AND fence = $2";
            batch.push(sql!(update, self.id, self.fence, window.owner));
        }
        batch
    }

    /// Records a failure and queues the job for `retry_at`, or marks it dead if that is `None`.
    pub(crate) fn fail(&self, now: Timestamp, error: &str, retry_at: Option<Timestamp>) -> Batch {
        // Text columns cannot hold a zero byte.
        let error = error.chars().filter(|c| *c != '\0').take(MAX_ERROR_CHARS);
        let fail = sql!(
            "UPDATE jobs SET state = $3, run_at = $4, failed = $5, last_error = $6 \
             WHERE id = $1 AND fence = $2",
            self.id,
            self.fence,
            retry_at.map_or("dead", |_| "queued"),
            retry_at,
            now,
            error.collect::<String>()
        );
        let revive = sql!(
            "UPDATE jobs SET state = 'queued', run_at = rerun_at, attempts = 0 \
             WHERE id = $1 AND fence = $2 AND state = 'dead' AND rerun_at IS NOT NULL",
            self.id,
            self.fence
        );
        vec![fail, revive].into()
    }

    /// Returns the delay before the next attempt: exponential, plus up to a quarter of jitter.
    pub(crate) fn backoff(&self, db: &Db) -> Duration {
        let factor = 2_u32.saturating_pow(self.attempts - 1);
        let delay = MIN_BACKOFF.saturating_mul(factor);
        let jitter = delay / 1024 * u32::from(db.runtime().random.u64() as u8);
        delay.saturating_add(jitter).min(MAX_BACKOFF)
    }

    /// Returns the job to the queue for a worker that may hold a confined domain. Only the first diversion is free, so
    /// a job that no single region can run ends as dead.
    pub(crate) fn divert(&self, now: Timestamp, confined: &Confined) -> Batch {
        let update = "UPDATE jobs SET state = 'queued', run_at = $3, last_error = $5, confined_domain = $4, \
             attempts = CASE confined_domain WHEN 0 THEN attempts - 1 ELSE attempts END WHERE id = $1 AND fence = $2";
        let mut batch = Batch::from(sql!(
            update,
            self.id,
            self.fence,
            now,
            confined.domain.0.cast_signed(),
            confined.to_string()
        ));
        batch.notify(TOPIC);
        batch
    }

    fn requeue(&self, at: Timestamp, attempts: u32) -> Statement {
        sql!(
            "UPDATE jobs SET state = 'queued', run_at = $3, attempts = $4 \
             WHERE id = $1 AND fence = $2",
            self.id,
            self.fence,
            at,
            attempts
        )
    }
}
