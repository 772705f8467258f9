//! The loop that claims and runs jobs.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use platform_db::{Batch, Db, DbError, MigrateError, SqlBuilder, Watch, sql};
use runtime::Timestamp;
use serde::Deserialize;
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use crate::claim::Claim;
use crate::limits::{ERROR_PAUSE, LEASE_RENEWAL, POLL_INTERVAL, SHUTDOWN_TIMEOUT};
use crate::metrics::Metrics;
use crate::registry::{Handler, Lane};
use crate::relay::Relay;
use crate::{JobError, JobId, Progress, Registry, SCHEMA, TOPIC, error_chain};

/// The settings of a [`Worker`].
#[derive(Clone, Debug)]
pub struct Config {
    /// The most ordinary jobs that run at once in this process, and the most urgent ones.
    pub concurrency: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self { concurrency: 4 }
    }
}

/// The jobs that a [`Worker`] claims.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Every job.
    #[default]
    All,
    /// Only scans.
    Scans,
    /// Every job except scans.
    General,
}

/// An error from [`Worker::install`].
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The tables could not be created, for example during a rolling upgrade.
    #[error("create the job tables")]
    Migrate(#[from] MigrateError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

/// Runs the jobs that a registry has handlers for, and the relay of the push feed.
#[derive(Debug)]
pub struct Worker {
    db: Db,
    registry: Registry,
    concurrency: usize,
    role: Role,
    relay: Relay,
    metrics: Metrics,
    installed: OnceCell<()>,
}

/// A job that can be claimed from `run_at` on.
#[derive(Deserialize)]
struct Candidate {
    id: JobId,
    name: String,
    run_at: Timestamp,
}

/// How an attempt ended.
enum Outcome {
    Returned(Result<Progress, JobError>),
    /// Another worker has claimed the job.
    LeaseLost,
    /// The worker is stopping.
    Interrupted,
}

impl Worker {
    /// Creates a worker. It does nothing until it is run.
    pub fn new(db: Db, registry: Registry, config: Config) -> Self {
        let metrics = Metrics::new();
        Self {
            relay: Relay::new(db.clone(), metrics.clone(), registry.relay_hint()),
            db,
            registry,
            concurrency: config.concurrency.max(1),
            role: Role::All,
            metrics,
            installed: OnceCell::new(),
        }
    }

    /// Limits the jobs that it claims. It still stores all subscriptions and cron jobs.
    pub fn with_role(mut self, role: Role) -> Self {
        self.role = role;
        self
    }

    /// Returns the names of the jobs that it claims in a lane, or in all lanes.
    fn job_names(&self, lane: Option<Lane>) -> Vec<&String> {
        let handlers = self.registry.handlers.iter();
        let handlers = handlers.filter(|(_, it)| lane.is_none_or(|lane| it.lane == lane));
        let claimed = handlers.filter(|(_, handler)| match self.role {
            Role::All => true,
            Role::Scans => handler.is_scan,
            Role::General => !handler.is_scan,
        });
        claimed.map(|(name, _)| name).collect()
    }

    /// Registers the metrics whose names begin with `jobs_`.
    pub fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.metrics.register(registry);
    }

    /// Creates the tables and stores the registry's subscriptions and cron jobs, once. Running the
    /// worker does this too.
    pub async fn install(&self) -> Result<(), InstallError> {
        let install = async || {
            self.db.migrate(&SCHEMA).await?;
            Ok(self.registry.install(&self.db).await?)
        };
        self.installed.get_or_try_init(install).await.copied()
    }

    /// Runs until `shutdown` is cancelled, then releases the running jobs to other workers.
    pub async fn run(&self, shutdown: CancellationToken) {
        let install = async {
            while let Err(error) = self.install().await {
                tracing::warn!(error = %error_chain(&error), "cannot start jobs yet, retrying");
                self.sleep(ERROR_PAUSE).await;
            }
        };
        if shutdown.run_until_cancelled(install).await.is_some() {
            tokio::join!(
                self.dispatch(Lane::Ordinary, &shutdown),
                self.dispatch(Lane::Urgent, &shutdown),
                shutdown.run_until_cancelled(self.relay.run()),
                shutdown.run_until_cancelled(self.report_depth()),
            );
        }
    }

    /// Relays the feed and runs due jobs one after another until there are none. Returns the number
    /// of attempts. For tests, which advance the clock themselves to reach retries and cron ticks.
    pub async fn run_until_idle(&self) -> Result<usize, InstallError> {
        self.install().await?;
        let never = CancellationToken::new();
        let mut attempts = 0;
        loop {
            while self.relay.pass(false).await? {}
            let next = self.candidates(None, 1).await?.pop();
            let Some(job) = next.filter(|job| job.run_at <= self.db.now()) else {
                self.metrics.refresh_depth(&self.db).await?;
                return Ok(attempts);
            };
            attempts += usize::from(self.attempt(&job, &never).await?);
        }
    }

    /// Returns whether no job that this worker handles is due or running, here or elsewhere.
    pub async fn is_idle(&self) -> Result<bool, DbError> {
        let busy = SqlBuilder::new(sql!("SELECT id FROM jobs"))
            .push_in("WHERE name", self.job_names(None))
            .push(sql!(
                "AND (state = 'running' OR run_at <= $1) LIMIT 1",
                self.db.now()
            ))
            .build();
        Ok(self.db.fetch_optional::<JobId>(busy).await?.is_none())
    }

    async fn dispatch(&self, lane: Lane, shutdown: &CancellationToken) {
        if self.job_names(Some(lane)).is_empty() {
            return;
        }
        let mut watch = self.db.watch(TOPIC);
        let mut running = FuturesUnordered::new();
        let mut active = BTreeSet::new();
        loop {
            let free = self.concurrency - active.len();
            tokio::select! {
                biased;
                () = shutdown.cancelled() => break,
                Some(id) = running.next() => {
                    active.remove(&id);
                }
                due = self.wait_for_due(lane, &mut watch, &active), if free > 0 => {
                    for job in due.into_iter().take(free) {
                        active.insert(job.id);
                        running.push(self.attempt_or_pause(job, shutdown));
                    }
                }
            }
        }
        tokio::select! {
            _ = running.count() => {}
            () = self.sleep(SHUTDOWN_TIMEOUT) => {}
        }
    }

    /// Waits until some jobs of a lane other than the `active` ones are due.
    async fn wait_for_due(
        &self,
        lane: Lane,
        watch: &mut Watch,
        active: &BTreeSet<JobId>,
    ) -> Vec<Candidate> {
        loop {
            let mut jobs = match self.candidates(Some(lane), self.concurrency).await {
                Ok(jobs) => jobs,
                Err(error) => {
                    tracing::warn!(%error, "cannot read the job queue, retrying");
                    self.sleep(ERROR_PAUSE).await;
                    continue;
                }
            };
            jobs.retain(|job| !active.contains(&job.id));
            let now = self.db.now();
            let next = jobs.first().map(|job| job.run_at.since(now));
            jobs.retain(|job| job.run_at <= now);
            if !jobs.is_empty() {
                return jobs;
            }
            let timeout = next.map_or(POLL_INTERVAL, |next| next.min(POLL_INTERVAL));
            watch.wait(timeout).await;
        }
    }

    /// Reads the earliest jobs that this worker has handlers for, due or not.
    async fn candidates(
        &self,
        lane: Option<Lane>,
        limit: usize,
    ) -> Result<Vec<Candidate>, DbError> {
        let select = SqlBuilder::new(sql!("SELECT id, name, run_at FROM jobs"))
            .push_in("WHERE name", self.job_names(lane))
            .push(sql!("AND run_at >= 0 ORDER BY run_at LIMIT $1", limit))
            .build();
        self.db.fetch_all(select).await
    }

    async fn attempt_or_pause(&self, job: Candidate, shutdown: &CancellationToken) -> JobId {
        if let Err(error) = self.attempt(&job, shutdown).await {
            tracing::warn!(job.name, job.id = job.id.0, %error, "cannot update the job queue");
            shutdown.run_until_cancelled(self.sleep(ERROR_PAUSE)).await;
        }
        job.id
    }

    /// Claims a job, runs it and stores the outcome. Returns whether the claim succeeded.
    async fn attempt(
        &self,
        job: &Candidate,
        shutdown: &CancellationToken,
    ) -> Result<bool, DbError> {
        let Some(claim) = Claim::acquire(&self.db, job.id).await? else {
            return Ok(false);
        };
        let handler = &self.registry.handlers[&job.name];
        let clock = &self.db.runtime().clock;
        let started = clock.monotonic();
        let outcome = if claim.attempts > handler.max_attempts && !claim.is_cron {
            Outcome::Returned(Err("the worker stopped during the last attempt".into()))
        } else {
            tokio::select! {
                biased;
                result = self.call(handler, &claim.payload) => Outcome::Returned(result),
                () = shutdown.cancelled() => Outcome::Interrupted,
                () = self.keep_lease(&claim) => Outcome::LeaseLost,
            }
        };
        let duration = clock.monotonic().saturating_sub(started);
        let (label, batch) = self.conclude(job, &claim, handler, outcome);
        self.metrics.record_run(&job.name, label, duration);
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(true)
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
        handler: &Handler,
        outcome: Outcome,
    ) -> (&'static str, Batch) {
        let now = self.db.now();
        // The clock may have stepped back to before the tick that has just run.
        let next_tick = (handler.cron.as_ref().filter(|_| claim.is_cron))
            .and_then(|cron| cron.schedule.next_after(now.max(job.run_at)));
        let error = match outcome {
            Outcome::Returned(Ok(Progress::Done)) => {
                let batch = next_tick.map_or_else(|| claim.complete(), |at| claim.run_again(at));
                return ("done", batch);
            }
            Outcome::Returned(Ok(Progress::More)) => return ("more", claim.run_again(now)),
            Outcome::Interrupted => return ("interrupted", claim.release(now)),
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
            tracing::warn!(job.name, job.id = job.id.0, %error, "job failed, retrying in {seconds} s");
            "failed"
        } else {
            tracing::error!(job.name, job.id = job.id.0, %error, "job failed on its last attempt");
            "dead"
        };
        (label, claim.fail(now, &error, retry_at))
    }

    async fn report_depth(&self) {
        loop {
            if let Err(error) = self.metrics.refresh_depth(&self.db).await {
                tracing::debug!(%error, "cannot count the job queue");
            }
            self.sleep(POLL_INTERVAL).await;
        }
    }

    async fn sleep(&self, duration: Duration) {
        self.db.runtime().clock.sleep(duration).await;
    }
}
