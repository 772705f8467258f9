//! The handlers of one process, and the rows of its cron jobs.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use platform_db::{Batch, Db, DbError, SqlBuilder, sql};
use runtime::BoxFuture;
use serde::de::DeserializeOwned;

use crate::events::feed::OwnerQuery;
use crate::events::subscriber::{Subscriber, job_name};
use crate::events::{changes, delivery};
use crate::limits::{DEFAULT_MAX_ATTEMPTS, DEFAULT_TIMEOUT};
use crate::{Event, Job, JobError, Progress, RefsPushed, RelayHint, Schedule, Subscription, TOPIC};

/// The deduplication key of a cron job's row.
const CRON_KEY: &str = "@cron";

/// The jobs that the previous release enqueues, and that have no work left in this one.
const RETIRED_JOBS: [&str; 2] = ["merge.recover_override", "pull.copy_lfs"];

/// A function of a JSON payload.
pub(crate) type Call<T> =
    Box<dyn Fn(&str) -> BoxFuture<'static, Result<T, JobError>> + Send + Sync>;

/// The result of a handler.
pub(crate) struct Effect {
    pub(crate) progress: Progress,
    /// The statements of a consumer, which are not committed yet.
    pub(crate) statements: Batch,
}

impl From<Progress> for Effect {
    fn from(progress: Progress) -> Self {
        Self {
            progress,
            statements: Batch::new(),
        }
    }
}

impl From<Batch> for Effect {
    fn from(statements: Batch) -> Self {
        Self {
            progress: Progress::Done,
            statements,
        }
    }
}

/// A handler with its payload type erased.
pub(crate) struct Handler {
    /// `None` for the delivery job, which the worker runs itself.
    pub(crate) run: Option<Call<Effect>>,
    pub(crate) max_attempts: u32,
    pub(crate) timeout: Duration,
    pub(crate) is_scan: bool,
    pub(crate) is_outbound: bool,
    pub(crate) runs_while_read_only: bool,
    pub(crate) cron: Option<CronJob>,
    pub(crate) lane: Lane,
}

impl Handler {
    /// Returns whether its runs are expected to end within moments.
    pub(crate) fn is_short(&self) -> bool {
        !matches!(self.lane, Lane::Bulk | Lane::Own(_)) && self.timeout <= DEFAULT_TIMEOUT
    }
}

/// A part of the queue with workers of its own. Each lane has one more worker for a tenant that has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lane {
    /// Short jobs.
    #[default]
    Ordinary,
    /// Short jobs that a user waits for.
    Urgent,
    /// The jobs that deliver events. Each is short, and a user may wait for it.
    Events,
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
    /// By the name of their event.
    subscribers: BTreeMap<&'static str, Vec<Subscriber>>,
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
        let handler = self.insert(J::NAME.to_owned(), Some(erase(context, run, Effect::from)));
        handler.max_attempts = J::MAX_ATTEMPTS;
        handler.timeout = J::TIMEOUT;
        handler.is_scan = J::IS_SCAN;
        handler.is_outbound = J::IS_OUTBOUND;
        handler.runs_while_read_only = J::RUNS_WHILE_READ_ONLY;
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

    /// Subscribes to events of type `E`. The handler runs in a delivery job. If it fails, is slow or has more to do, it
    /// runs again in a job of its own, `{event}/{name}`.
    pub fn subscribe<E, C, F>(
        &mut self,
        name: &'static str,
        context: C,
        run: fn(C, E) -> F,
    ) -> Subscription<'_, E, C>
    where
        E: Event,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Progress, JobError>> + Send + 'static,
    {
        self.add_subscriber(Subscriber::new(name, false), context, run)
    }

    /// Subscribes a consumer: a quick function that only reads, and returns statements. The router commits them with
    /// the removal of the event, so they usually cost no job and no batch of their own.
    pub fn consume<E, C, F>(
        &mut self,
        name: &'static str,
        context: C,
        run: fn(C, E) -> F,
    ) -> Subscription<'_, E, C>
    where
        E: Event,
        C: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Batch, JobError>> + Send + 'static,
    {
        self.add_subscriber(Subscriber::new(name, true), context, run)
    }

    fn add_subscriber<E, C, T, F>(
        &mut self,
        subscriber: Subscriber,
        context: C,
        run: fn(C, E) -> F,
    ) -> Subscription<'_, E, C>
    where
        E: Event,
        C: Clone + Send + Sync + 'static,
        T: Into<Effect> + 'static,
        F: Future<Output = Result<T, JobError>> + Send + 'static,
    {
        let call = || Some(erase(context.clone(), run, T::into));
        let job = job_name(E::NAME, subscriber.name);
        if E::NAME == RefsPushed::NAME {
            // Frontends of 1.1.0 enqueue the parts of a large push under this name.
            self.insert(format!("{job}.bulk"), call()).lane = Lane::Ordinary;
        }
        self.insert(job, call());
        if self.subscribers.is_empty() {
            let deliver = self.insert(delivery::JOB.to_owned(), None);
            (deliver.lane, deliver.max_attempts) = (Lane::Events, u32::MAX);
        }
        let subscribers = self.subscribers.entry(E::NAME).or_default();
        Subscription::new(subscribers.push_mut(subscriber), context)
    }

    /// Returns the subscribers of the event with this name.
    pub(crate) fn subscribers(&self, event: &str) -> &[Subscriber] {
        self.subscribers.get(event).map_or(&[], Vec::as_slice)
    }

    /// Returns the function that handles the job with this name.
    pub(crate) fn call(&self, job: &str) -> Option<&Call<Effect>> {
        self.handlers.get(job)?.run.as_ref()
    }

    fn insert(&mut self, name: String, run: Option<Call<Effect>>) -> &mut Handler {
        let is_new = !self.handlers.contains_key(&name);
        assert!(is_new, "job {name} is registered twice");
        self.handlers.entry(name).or_insert(Handler {
            run,
            max_attempts: DEFAULT_MAX_ATTEMPTS,
            timeout: DEFAULT_TIMEOUT,
            is_scan: false,
            is_outbound: false,
            runs_while_read_only: false,
            cron: None,
            lane: self.lane,
        })
    }

    /// Writes the cron rows that are missing, updates changed schedules, deletes retired jobs, and starts the event log.
    pub(crate) async fn install(&self, db: &Db) -> Result<(), DbError> {
        let delete = SqlBuilder::new(sql!("DELETE FROM jobs"))
            .push_in("WHERE name", RETIRED_JOBS)
            .build();
        let mut batch = Batch::from(vec![delete, changes::start(db)]);
        for (name, handler) in &self.handlers {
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

/// Returns a function that decodes a payload, runs a handler and converts its result.
pub(crate) fn erase<P, C, T, U, F>(context: C, run: fn(C, P) -> F, convert: fn(T) -> U) -> Call<U>
where
    P: DeserializeOwned + Send + 'static,
    C: Clone + Send + Sync + 'static,
    T: 'static,
    U: 'static,
    F: Future<Output = Result<T, JobError>> + Send + 'static,
{
    Box::new(move |payload| {
        let (context, payload) = (context.clone(), serde_json::from_str(payload));
        Box::pin(async move {
            let payload = payload.map_err(|error| format!("invalid payload: {error}"))?;
            run(context, payload).await.map(convert)
        })
    })
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.handlers.keys()).finish()
    }
}
