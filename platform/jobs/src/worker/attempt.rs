//! Running claimed jobs and storing their outcomes.

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};

use futures_util::FutureExt;
use platform_db::read_only::{Gate, Window};
use platform_db::residency::{Confined, divertible};
use platform_db::{Batch, DbError};
use platform_resources::{Class, TenantId, Work};
use runtime::Timestamp;
use tokio_util::sync::CancellationToken;

use super::{Candidate, Worker};
use crate::claim::Claim;
use crate::events::delivery::Delivery;
use crate::limits::LEASE_RENEWAL;
use crate::registry::Handler;
use crate::{ContentReaders, JobError, Lane, Progress, ReaderKind, error_chain};

/// How an attempt ended.
enum Outcome {
    Returned(Result<Progress, JobError>),
    /// Another worker has claimed the job.
    LeaseLost,
    /// The worker is stopping.
    Interrupted,
    /// The job needs content that this region must not hold.
    Confined(Confined),
    /// The site is read-only, or an owner whose data the job changes.
    Paused(Arc<Window>),
}

impl Worker {
    /// Claims a job, runs it and stores its outcome. Returns whether the claim succeeded.
    pub(super) async fn attempt(
        &self,
        job: &Candidate,
        shutdown: &CancellationToken,
    ) -> Result<bool, DbError> {
        let is_short = self.registry.handlers[&job.name].is_short();
        let _reading = is_short.then(|| self.content_readers.begin_short_job(self.db.now()));
        ContentReaders::track(ReaderKind::Job, Box::pin(self.claim_and_run(job, shutdown))).await
    }

    async fn claim_and_run(
        &self,
        job: &Candidate,
        shutdown: &CancellationToken,
    ) -> Result<bool, DbError> {
        let Some(claim) = Claim::acquire(&self.db, &self.writer, job.id).await? else {
            return Ok(false);
        };
        let outcome = self.run_claimed(job, &claim, shutdown).await;
        if !outcome.is_empty() {
            self.writer.execute(&self.db, outcome).await?;
        }
        Ok(true)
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
            let gate = Gate::new(&self.db, !handler.runs_while_read_only);
            let gate = gate.for_owner((!claim.is_cron).then_some(job.tenant));
            let call = gate.run_until_refused(Box::pin(self.call_divertible(handler, claim)));
            tokio::select! {
                biased;
                outcome = work.clone().run(call) => outcome.unwrap_or_else(Outcome::Paused),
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
        let call = Box::pin(self.call(handler, claim));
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
    async fn call(&self, handler: &Handler, claim: &Claim) -> Result<Progress, JobError> {
        let run = async {
            let Some(run) = &handler.run else {
                let delivery = Delivery {
                    db: &self.db,
                    writer: &self.writer,
                    registry: &self.registry,
                    claim,
                    spent: Mutex::default(),
                };
                return delivery.run().await;
            };
            let effect = run(&claim.payload).await?;
            if !effect.statements.is_empty() {
                self.db.execute(effect.statements).await?;
            }
            Ok(effect.progress)
        };
        tokio::select! {
            biased;
            result = AssertUnwindSafe(run).catch_unwind() => {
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
            // The delivery job has stored its outcome.
            Outcome::Returned(Ok(Progress::Done)) if handler.run.is_none() => {
                return ("done", Batch::new());
            }
            Outcome::Returned(Ok(Progress::More)) if handler.run.is_none() => {
                return ("more", Batch::new());
            }
            Outcome::Returned(Ok(Progress::Done)) => {
                let batch = next_tick.map_or_else(|| claim.complete(), |at| claim.run_again(at));
                return ("done", batch);
            }
            Outcome::Returned(Ok(Progress::More)) => return ("more", claim.run_again(now)),
            Outcome::Interrupted => return ("interrupted", claim.release(now)),
            Outcome::Confined(confined) => return ("interrupted", claim.divert(now, &confined)),
            Outcome::Paused(window) => return ("interrupted", claim.pause(now, &window)),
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
