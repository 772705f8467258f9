//! The loop that claims and runs jobs.

mod attempt;
mod dispatch;
mod read_only;
mod residency;
mod standby;
mod writer;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use platform_db::scope::Readers;
use platform_db::{Db, DbError, MigrateError, SqlBuilder, sql};
use platform_resources::Scheduler;
use runtime::Timestamp;
use serde::Deserialize;
use tokio::sync::{OnceCell, watch};
use tokio_util::sync::CancellationToken;

pub(crate) use self::writer::Writer;
use crate::events::router::{Pass, Router};
use crate::limits::{COUNT_INTERVAL, ERROR_PAUSE, NEW_JOB_TIME, POLL_INTERVAL};
use crate::metrics::Metrics;
use crate::relay::Relay;
use crate::{Backlog, ContentReaders, JobId, Registry, SCHEMA, TOPIC, error_chain};

/// The settings of a [`Worker`].
#[derive(Clone, Debug)]
pub struct Config {
    /// The most ordinary jobs that run at once in this process. The same number applies to urgent jobs, and to
    /// those that deliver events.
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
    /// The tables could not be created.
    #[error("create the job tables")]
    Migrate(#[from] MigrateError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

/// Runs the jobs that a registry has handlers for, the router of events and the relay of the push feed.
#[derive(Debug)]
pub struct Worker {
    db: Db,
    registry: Registry,
    concurrency: usize,
    role: Role,
    readers: Option<Arc<dyn Readers>>,
    /// The kinds of job that the home region runs instead: `true` for scans.
    left_to_home: watch::Sender<Vec<bool>>,
    relay: Relay,
    routing: tokio::sync::Mutex<()>,
    writer: Writer,
    backlog: Backlog,
    content_readers: ContentReaders,
    scheduler: Scheduler,
    metrics: Metrics,
    installed: OnceCell<()>,
    /// Whether it has ever lost a claim to another worker.
    has_competitor: AtomicBool,
}

/// A job that can be claimed from `run_at` on.
#[derive(Clone, Deserialize)]
struct Candidate {
    id: JobId,
    name: String,
    tenant: i64,
    run_at: Timestamp,
}

impl Worker {
    /// Creates a worker. It does nothing until it is run.
    pub fn new(db: Db, registry: Registry, config: Config) -> Self {
        let metrics = Metrics::new();
        Self {
            relay: Relay::new(db.clone(), metrics.clone(), &registry),
            scheduler: Scheduler::new(Arc::clone(&db.runtime().clock), 1, None),
            db,
            registry,
            concurrency: config.concurrency.max(1),
            role: Role::All,
            readers: None,
            left_to_home: watch::Sender::default(),
            routing: tokio::sync::Mutex::default(),
            writer: Writer::default(),
            backlog: Backlog::default(),
            content_readers: ContentReaders::default(),
            metrics,
            installed: OnceCell::new(),
            has_competitor: AtomicBool::new(false),
        }
    }

    /// Limits the jobs that it claims. It still routes events and stores all cron jobs.
    pub fn with_role(mut self, role: Role) -> Self {
        self.role = role;
        self
    }

    /// Makes it leave jobs to the home region if `readers` locate it elsewhere.
    pub fn with_location(mut self, readers: Option<Arc<dyn Readers>>) -> Self {
        self.readers = readers;
        self
    }

    /// Makes it charge jobs to the scheduler of the requests, and order them by its measurements.
    pub fn with_scheduler(mut self, scheduler: Scheduler) -> Self {
        self.scheduler = scheduler;
        self
    }

    /// Makes it keep the count of `backlog` up to date while it runs.
    pub fn with_backlog(mut self, backlog: Backlog) -> Self {
        self.metrics.set_backlog_limit(backlog.limit());
        self.backlog = backlog;
        self
    }

    /// Makes its short jobs and its router count among `readers`.
    pub fn with_content_readers(mut self, readers: ContentReaders) -> Self {
        self.content_readers = readers;
        self
    }

    /// Counts the backlog now, up to twice its limit. Returns the count.
    #[boxed::future]
    pub async fn count_backlog(&self) -> Result<u64, DbError> {
        let handlers = self.registry.handlers.iter();
        let counted =
            handlers.filter(|(_, it)| !it.is_scan && !it.is_outbound && it.cron.is_none());
        let names: Vec<&String> = counted.map(|(name, _)| name).collect();
        let count = self.backlog.count(&self.db, names).await?;
        self.metrics.set_backlog(count);
        Ok(count)
    }

    fn router(&self) -> Router<'_> {
        Router {
            db: &self.db,
            registry: &self.registry,
            scheduler: &self.scheduler,
            metrics: &self.metrics,
            content_readers: &self.content_readers,
            passing: &self.routing,
        }
    }

    /// Returns the names of the jobs that it claims.
    fn job_names(&self) -> Vec<&String> {
        let handlers = self.registry.handlers.iter();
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

    /// Creates the tables and stores the registry's cron jobs, once. Running the
    /// worker does this too.
    #[boxed::future]
    pub async fn install(&self) -> Result<(), InstallError> {
        let install = async || {
            self.db.migrate(&SCHEMA).await?;
            Ok(self.registry.install(&self.db).await?)
        };
        self.installed.get_or_try_init(install).await.copied()
    }

    /// Runs until `shutdown` is cancelled, then releases the running jobs to other workers.
    #[boxed::future]
    pub async fn run(&self, shutdown: CancellationToken) {
        let install = async {
            while let Err(error) = self.install().await {
                tracing::warn!(error = %error_chain(&error), "cannot start jobs yet, retrying");
                self.sleep(ERROR_PAUSE).await;
            }
            self.update_standby().await
        };
        if let Some(pause) = shutdown.run_until_cancelled(install).await {
            tokio::join!(
                self.dispatch(&shutdown),
                shutdown.run_until_cancelled(self.route_unless_standby()),
                shutdown.run_until_cancelled(self.follow_home(pause)),
                shutdown.run_until_cancelled(self.report_depth()),
                shutdown.run_until_cancelled(self.follow_backlog()),
            );
        }
    }

    /// Routes events and runs due jobs one after another until there are none. Returns the number
    /// of attempts. For tests, which advance the clock themselves to reach retries and cron ticks.
    #[boxed::future]
    pub async fn run_until_idle(&self) -> Result<usize, InstallError> {
        self.install().await?;
        let never = CancellationToken::new();
        let mut attempts = 0;
        loop {
            while self.relay.pass(self.router(), false).await? {}
            while self.router().pass().await? != Pass::Idle {}
            let next = self.candidates(self.job_names(), 1).await?.pop();
            let Some(job) = next.filter(|job| job.run_at <= self.db.now()) else {
                self.metrics.refresh_depth(&self.db).await?;
                return Ok(attempts);
            };
            attempts += usize::from(self.attempt(&job, &never).await?);
        }
    }

    /// Returns whether no event waits, and no job that this worker handles is due or running, here or elsewhere.
    #[boxed::future]
    pub async fn is_idle(&self) -> Result<bool, DbError> {
        let select = "SELECT min(due) FROM (SELECT CASE state WHEN 'running' THEN 0 ELSE run_at END AS due FROM jobs";
        let mut select = SqlBuilder::new(sql!(select));
        self.skip_paused(select.push_in("WHERE name", self.job_names()));
        let select = select
            .push(sql!(
                "UNION ALL SELECT position FROM events WHERE position = 0) AS waiting"
            ))
            .build();
        // The clock is read last, since a job that ends during the query may be queued again for that moment.
        let next: Option<Timestamp> = self.db.fetch_one(select).await?;
        Ok(next.is_none_or(|at| at > self.db.now()))
    }

    /// Reads the earliest jobs with one of these names, due or not.
    async fn candidates(
        &self,
        names: Vec<&String>,
        limit: usize,
    ) -> Result<Vec<Candidate>, DbError> {
        let select = self
            .select_jobs(&names)
            .push(sql!("AND run_at >= 0 ORDER BY run_at LIMIT $1", limit))
            .build();
        self.db.fetch_all(select).await
    }

    async fn attempt_or_pause(&self, job: Candidate, shutdown: &CancellationToken) -> JobId {
        let is_late = self.db.now().since(job.run_at) >= NEW_JOB_TIME;
        let attempt = self.attempt(&job, shutdown).await;
        self.has_competitor
            .fetch_or(matches!(attempt, Ok(false)) && !is_late, Ordering::Relaxed);
        if let Err(error) = attempt {
            tracing::warn!(job.name, job.id = job.id.0, %error, "cannot update the job queue");
            shutdown.run_until_cancelled(self.sleep(ERROR_PAUSE)).await;
        }
        job.id
    }

    async fn report_depth(&self) {
        loop {
            if let Err(error) = self.metrics.refresh_depth(&self.db).await {
                tracing::debug!(%error, "cannot count the job queue");
            }
            self.sleep(POLL_INTERVAL).await;
        }
    }

    async fn follow_backlog(&self) {
        if self.backlog.limit() == 0 {
            return;
        }
        let mut watch = self.db.watch(TOPIC);
        loop {
            let count = self.count_backlog().await;
            if let Err(error) = &count {
                tracing::debug!(%error, "cannot count the job backlog");
            }
            self.sleep(COUNT_INTERVAL).await;
            if matches!(count, Ok(0)) {
                watch.wait(POLL_INTERVAL).await;
            }
        }
    }

    async fn sleep(&self, duration: Duration) {
        self.db.runtime().clock.sleep(duration).await;
    }
}
