//! Running claimed jobs and storing their outcomes.

use std::collections::VecDeque;
use std::panic::AssertUnwindSafe;
use std::pin::pin;

use futures_util::FutureExt;
use platform_db::residency::{Confined, divertible};
use platform_db::{Batch, DbError};
use platform_resources::{Class, TenantId, Work};
use runtime::Timestamp;
use tokio_util::sync::CancellationToken;

use super::siblings::Siblings;
use super::{Candidate, Worker};
use crate::claim::Claim;
use crate::limits::{BACKLOG_TURN, LEASE_RENEWAL, OUTCOME_WAIT};
use crate::registry::Handler;
use crate::{JobError, Lane, Progress, error_chain};

/// How an attempt ended.
enum Outcome {
    Returned(Result<Progress, JobError>),
    /// Another worker has claimed the job.
    LeaseLost,
    /// The worker is stopping.
    Interrupted,
    /// The job needs content that this region must not hold.
    Confined(Confined),
}

impl Worker {
    /// Claims a job and up to `followers` more of its name, runs them in order and stores the
    /// outcomes in one write. Returns whether any claim succeeded.
    pub(super) async fn attempt(
        &self,
        job: &Candidate,
        followers: usize,
        siblings: Siblings,
        shutdown: &CancellationToken,
    ) -> Result<bool, DbError> {
        let claims = Claim::acquire(
            &self.db,
            &self.writer,
            job.id,
            (&job.name, job.tenant),
            followers,
        )
        .await?;
        let (mut waiting, mut outcomes) = (VecDeque::from(claims), Batch::new());
        let has_claimed = !waiting.is_empty();
        let mut end_of_turn = pin!(self.sleep(BACKLOG_TURN));
        while let Some(claim) = waiting.pop_front() {
            let mut run = pin!(self.run_claimed(job, &claim, shutdown));
            let outcome = tokio::select! {
                biased;
                () = &mut end_of_turn, if followers > 0 => {
                    // Only the running job's lease is renewed, so the others must not wait for it.
                    let others = self.store(std::mem::take(&mut outcomes), &mut waiting);
                    let (stored, outcome) = tokio::join!(others, run);
                    self.store(outcome, &mut waiting).await?;
                    return stored.map(|()| true);
                }
                outcome = &mut run => outcome,
            };
            outcomes.append(outcome);
            if shutdown.is_cancelled() {
                break;
            }
        }
        if has_claimed && followers == 0 {
            let wait = if self.is_urgent(&job.name) {
                OUTCOME_WAIT / 5
            } else {
                OUTCOME_WAIT
            };
            tokio::select! {
                biased;
                () = siblings.finish() => {}
                () = self.sleep(wait) => {}
            }
        }
        self.store(outcomes, &mut waiting).await?;
        Ok(has_claimed)
    }

    /// Stores outcomes, and releases the claims whose jobs have not started.
    async fn store(&self, mut batch: Batch, waiting: &mut VecDeque<Claim>) -> Result<(), DbError> {
        for claim in waiting.drain(..) {
            batch.append(claim.release(claim.created));
        }
        if !batch.is_empty() {
            self.writer.execute(&self.db, batch).await?;
        }
        Ok(())
    }

    /// Runs a claimed job, and returns the batch that stores its outcome.
    async fn run_claimed(
        &self,
        job: &Candidate,
        claim: &Claim,
        shutdown: &CancellationToken,
    ) -> Batch {
        let handler = &self.registry.handlers[&job.name];
        let clock = &self.db.runtime().clock;
        let started = clock.monotonic();
        let next_tick = self.next_tick(job, claim, handler);
        let work = Work::new(&self.scheduler);
        if handler.lane == Lane::Bulk {
            work.set_bulk();
        }
        work.assign(TenantId(job.tenant), Class::Job, 0);
        let outcome = if claim.attempts > handler.max_attempts && !claim.is_cron {
            Outcome::Returned(Err("the worker stopped during the last attempt".into()))
        } else {
            tokio::select! {
                biased;
                outcome = work.clone().run(Box::pin(self.call_divertible(handler, claim))) => outcome,
                () = shutdown.cancelled() => Outcome::Interrupted,
                () = self.keep_lease(claim) => Outcome::LeaseLost,
            }
        };
        let duration = clock.monotonic().saturating_sub(started);
        // These workers are scarce even while they only wait, such as for a model.
        if matches!(handler.lane, Lane::Own(_)) {
            work.charge(duration);
        }
        let (label, batch) = self.conclude(job, claim, next_tick, outcome);
        self.metrics.record_run(&job.name, label, duration);
        batch
    }

    /// A cron job visits many owners, so it gets a refusal as an error and stays in its region.
    async fn call_divertible(&self, handler: &Handler, claim: &Claim) -> Outcome {
        let call = Box::pin(self.call(handler, &claim.payload));
        match claim.is_cron {
            true => Outcome::Returned(call.await),
            false => divertible(true, call)
                .await
                .map_or_else(Outcome::Confined, Outcome::Returned),
        }
    }

    /// Returns a cron job's first tick after the run that starts now. A tick that passes during the
    /// run is then due at its end, because the run may have read its input before that tick.
    fn next_tick(&self, job: &Candidate, claim: &Claim, handler: &Handler) -> Option<Timestamp> {
        let cron = handler.cron.as_ref().filter(|_| claim.is_cron)?;
        // The clock may have stepped back to before the tick that is about to run.
        cron.schedule.next_after(self.db.now().max(job.run_at))
    }

    /// Calls a handler, turning a panic or a timeout into an error.
    async fn call(&self, handler: &Handler, payload: &str) -> Result<Progress, JobError> {
        tokio::select! {
            biased;
            result = AssertUnwindSafe((handler.run)(payload)).catch_unwind() => {
                result.unwrap_or_else(|_| Err("the handler panicked".into()))
            }
            () = self.sleep(handler.timeout) => {
                Err(format!("timed out after {} s", handler.timeout.as_secs()).into())
            }
        }
    }

    /// Renews the lease, and returns when another worker has taken it.
    async fn keep_lease(&self, claim: &Claim) {
        loop {
            self.sleep(LEASE_RENEWAL).await;
            match claim.renew(&self.db).await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => {
                    tracing::warn!(job.id = claim.id.0, %error, "cannot renew a job lease")
                }
            }
        }
    }

    /// Returns the metric label of an outcome and the batch that stores it.
    fn conclude(
        &self,
        job: &Candidate,
        claim: &Claim,
        next_tick: Option<Timestamp>,
        outcome: Outcome,
    ) -> (&'static str, Batch) {
        let (now, handler) = (self.db.now(), &self.registry.handlers[&job.name]);
        let error = match outcome {
            Outcome::Returned(Ok(Progress::Done)) => {
                let batch = next_tick.map_or_else(|| claim.complete(), |at| claim.run_again(at));
                return ("done", batch);
            }
            Outcome::Returned(Ok(Progress::More)) => return ("more", claim.run_again(now)),
            Outcome::Interrupted => return ("interrupted", claim.release(now)),
            Outcome::Confined(confined) => return ("interrupted", claim.divert(now, &confined)),
            Outcome::LeaseLost => return ("interrupted", Batch::new()),
            Outcome::Returned(Err(error)) => error_chain(&*error),
        };
        let retry_at = now.plus(claim.backoff(&self.db));
        let retry_at = match next_tick {
            Some(tick) => Some(retry_at.min(tick)),
            None => (claim.is_cron || claim.attempts < handler.max_attempts).then_some(retry_at),
        };
        let label = if let Some(at) = retry_at {
            let seconds = at.since(now).as_secs();
            tracing::warn!(job.name, job.id = claim.id.0, %error, "job failed, retrying in {seconds} s");
            "failed"
        } else {
            tracing::error!(job.name, job.id = claim.id.0, %error, "job failed on its last attempt");
            "dead"
        };
        (label, claim.fail(now, &error, retry_at))
    }
}
