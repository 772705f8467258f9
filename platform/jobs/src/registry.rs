//! The handlers of one process, and the rows that announce them to the cluster.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use platform_db::{Batch, Db, DbError, SqlBuilder, sql};
use runtime::BoxFuture;
use serde::de::DeserializeOwned;

use crate::event::BULK_SUFFIX;
use crate::feed_events::OwnerQuery;
use crate::limits::{DEFAULT_MAX_ATTEMPTS, DEFAULT_TIMEOUT};
use crate::{Event, Job, JobError, Progress, RelayHint, Schedule, TOPIC};

/// The deduplication key of a cron job's row.
const CRON_KEY: &str = "@cron";

/// The jobs that the previous release enqueues, and that have no work left in this one.
const RETIRED_JOBS: [&str; 2] = ["merge.recover_override", "pull.copy_lfs"];

type Run = Box<dyn Fn(&str) -> BoxFuture<'static, Result<Progress, JobError>> + Send + Sync>;

/// A handler with its payload type erased.
pub(crate) struct Handler {
    pub(crate) run: Run,
    pub(crate) max_attempts: u32,
    pub(crate) timeout: Duration,
    pub(crate) is_scan: bool,
    pub(crate) is_outbound: bool,
    pub(crate) cron: Option<CronJob>,
    pub(crate) lane: Lane,
    /// The event that the handler subscribes to.
    pub(crate) event: Option<&'static str>,
}

/// A part of the queue with workers of its own. Each lane has one more worker for a tenant that has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lane {
    /// Short jobs.
    #[default]
    Ordinary,
    /// Short jobs that a user waits for.
    Urgent,
    /// Long jobs that nobody waits for. Their blocking calls run on threads of low priority.
    Bulk,
    /// One kind of long job, with this many workers.
    Own(usize),
}

pub(crate) struct CronJob {
    pub(crate) schedule: Schedule,
    payload: fn() -> Result<String, DbError>,
}

/// The job handlers, cron jobs and event subscribers of one process.
///
/// Each method takes a context, which is cloned for every run, and an asynchronous function of the
/// context and the payload. Registering a name twice is a defect and panics.
#[derive(Default)]
pub struct Registry {
    pub(crate) handlers: BTreeMap<String, Handler>,
    relay_hint: RelayHint,
    pub(crate) owner_query: Option<OwnerQuery>,
    /// The lane of the handlers that are registered next.
    lane: Lane,
}

impl Registry {
    /// Creates an empty registry.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the handle that hurries the relay of the worker that runs this registry.
    pub fn relay_hint(&self) -> RelayHint {
        self.relay_hint.clone()
    }

    /// Runs the handlers that `register` adds on reserved workers, so that no backlog of other jobs
    /// delays them. It is meant for short jobs that a user waits for.
    pub fn urgent(&mut self, register: impl FnOnce(&mut Self)) {
        let outer = std::mem::replace(&mut self.lane, Lane::Urgent);
        register(self);
        self.lane = outer;
    }

    /// Registers the handler of jobs of type `J`.
    pub fn register<J, C, F>(&mut self, context: C, run: fn(C, J) -> F)
    where
        J: Job,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Progress, JobError>> + Send + 'static,
    {
        let handler = self.insert(J::NAME.to_owned(), context, run);
        handler.max_attempts = J::MAX_ATTEMPTS;
        handler.timeout = J::TIMEOUT;
        handler.is_scan = J::IS_SCAN;
        handler.is_outbound = J::IS_OUTBOUND;
        if J::LANE != Lane::Ordinary {
            handler.lane = J::LANE;
        }
    }

    /// Moves the registered handler of `J` to another lane, such as one whose size is a setting.
    pub fn set_lane<J: Job>(&mut self, lane: Lane) {
        if let Some(handler) = self.handlers.get_mut(J::NAME) {
            handler.lane = lane;
        }
    }

    /// Sets the query for a repository's owner, to whom the events of the push feed are charged.
    pub fn set_owner_query(&mut self, query: OwnerQuery) {
        self.owner_query = Some(query);
    }

    /// Registers the handler of `J` and runs `J::default()` once per tick, on one of all workers.
    /// Ticks that pass while it runs, or while no worker does, are merged into one run.
    pub fn schedule<J, C, F>(&mut self, schedule: Schedule, context: C, run: fn(C, J) -> F)
    where
        J: Job + Default,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Progress, JobError>> + Send + 'static,
    {
        self.register(context, run);
        if let Some(handler) = self.handlers.get_mut(J::NAME) {
            let payload = || crate::job::encode(J::NAME, &J::default());
            handler.cron = Some(CronJob { schedule, payload });
        }
    }

    /// Subscribes to events of type `E`. Each delivery is a job named `{event}/{subscriber}`.
    pub fn subscribe<E, C, F>(&mut self, subscriber: &str, context: C, run: fn(C, E) -> F)
    where
        E: Event,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Progress, JobError>> + Send + 'static,
    {
        let name = format!("{}/{subscriber}", E::NAME);
        if E::HAS_BULK {
            let bulk = self.insert(format!("{name}{BULK_SUFFIX}"), context.clone(), run);
            (bulk.event, bulk.lane) = (Some(E::NAME), Lane::Ordinary);
        }
        self.insert(name, context, run).event = Some(E::NAME);
    }

    fn insert<P, C, F>(&mut self, name: String, context: C, run: fn(C, P) -> F) -> &mut Handler
    where
        P: DeserializeOwned + Send + 'static,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Progress, JobError>> + Send + 'static,
    {
        let run: Run = Box::new(move |payload| match serde_json::from_str(payload) {
            Ok(payload) => {
                let context = context.clone();
                Box::pin(async move { run(context, payload).await })
            }
            Err(error) => invalid_payload(&error),
        });
        self.insert_boxed(name, run)
    }

    fn insert_boxed(&mut self, name: String, run: Run) -> &mut Handler {
        let is_new = !self.handlers.contains_key(&name);
        assert!(is_new, "job {name} is registered twice");
        self.handlers.entry(name).or_insert(Handler {
            run,
            max_attempts: DEFAULT_MAX_ATTEMPTS,
            timeout: DEFAULT_TIMEOUT,
            is_scan: false,
            is_outbound: false,
            cron: None,
            lane: self.lane,
            event: None,
        })
    }

    /// Writes the subscriptions and cron rows that are missing, updates changed schedules, and deletes retired jobs.
    pub(crate) async fn install(&self, db: &Db) -> Result<(), DbError> {
        let delete = SqlBuilder::new(sql!("DELETE FROM jobs"))
            .push_in("WHERE name", RETIRED_JOBS)
            .build();
        let mut batch = Batch::from(delete);
        for (name, handler) in &self.handlers {
            if let Some(event) = handler.event.filter(|_| !name.ends_with(BULK_SUFFIX)) {
                batch.push(sql!(
                    "INSERT INTO event_subscriptions (event, job, id) VALUES ($1, $2, $3) \
                     ON CONFLICT DO NOTHING",
                    event,
                    name,
                    db.new_id()
                ));
            }
            if let Some(CronJob { schedule, payload }) = &handler.cron {
                batch.push(sql!(
                    "INSERT INTO jobs (id, name, dedup_key, schedule, run_at, created, payload) \
                     VALUES ($1, $2, $3, $4, $5, $6, $7) \
                     ON CONFLICT (name, dedup_key) DO UPDATE SET schedule = $4, \
                     run_at = CASE jobs.state WHEN 'queued' THEN $5 ELSE jobs.run_at END \
                     WHERE jobs.schedule <> $4",
                    db.new_id(),
                    name,
                    CRON_KEY,
                    schedule.to_string(),
                    schedule.next_after(db.now()),
                    db.now(),
                    payload()?
                ));
                batch.notify(TOPIC);
            }
        }
        db.execute(batch).await.map(drop)
    }
}

fn invalid_payload(error: &serde_json::Error) -> BoxFuture<'static, Result<Progress, JobError>> {
    Box::pin(std::future::ready(Err(
        format!("invalid payload: {error}").into()
    )))
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.handlers.keys()).finish()
    }
}
