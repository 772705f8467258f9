//! A storage that counts what it is asked, a job that follows a script, and running workers.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use platform_db::{Batch, Db, sql};
use platform_jobs::{Config, Job, JobError, Progress, Registry, SCHEMA, Worker};
use runtime::{ManualClock, Runtime};
use serde::{Deserialize, Serialize};
use storage_node_api::content::{BeginError, GetError, Held, PutError, Session};
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{
    self, ExecuteError, Executed, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot};
use storage_node_memory::MemoryStorage;
use tokio::sync::{RwLock, oneshot};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub(crate) const SECOND: Duration = Duration::from_secs(1);

pub(crate) struct World {
    pub(crate) db: Db,
    pub(crate) clock: ManualClock,
    pub(crate) storage: Arc<Observed>,
    pub(crate) script: Script,
}

impl World {
    pub(crate) async fn new() -> Self {
        let (runtime, clock) = Runtime::simulated(1);
        let inner = Arc::new(platform_postgres::testing::storage(runtime.clone()));
        let storage = Observed::new(inner, runtime.clone());
        let db = Db::new(storage.clone(), runtime);
        db.migrate(&SCHEMA).await.unwrap();
        Self {
            db,
            clock,
            storage,
            script: Script::default(),
        }
    }

    /// Returns a worker with the handlers that `register` adds.
    pub(crate) fn worker_with(&self, register: impl FnOnce(&mut Registry)) -> Arc<Worker> {
        let mut registry = Registry::new();
        register(&mut registry);
        Arc::new(Worker::new(self.db.clone(), registry, Config::default()))
    }

    /// Returns a worker that handles [`Task`].
    pub(crate) fn worker(&self) -> Arc<Worker> {
        self.worker_with(|registry| registry.register(self.script.clone(), run_task))
    }

    pub(crate) async fn enqueue(&self, text: &str, key: Option<&str>, delay: Duration) {
        let task = Task {
            text: text.to_owned(),
            key: key.map(str::to_owned),
        };
        let mut batch = Batch::new();
        task.enqueue_after(&self.db, &mut batch, delay).unwrap();
        self.db.execute(batch).await.unwrap();
    }

    pub(crate) async fn enqueue_now(&self, text: &str) {
        self.enqueue(text, None, Duration::ZERO).await;
    }

    pub(crate) async fn states(&self) -> Vec<String> {
        let select = sql!("SELECT state FROM jobs ORDER BY state");
        self.db.fetch_all(select).await.unwrap()
    }

    /// Advances the clock second by second, letting running workers act in between.
    pub(crate) async fn pass(&self, duration: Duration) {
        settle().await;
        for _ in 0..duration.as_secs() {
            self.clock.advance(SECOND);
            settle().await;
        }
    }
}

thread_local! {
    /// Has one more reference for each SQL call in progress. On PostgreSQL they take real time.
    static SQL_CALLS: Arc<()> = Arc::new(());
}

/// Lets the other tasks run. They share the test's only thread and wait for nothing but each other,
/// the database and the simulated clock, so the outcome does not depend on real time.
pub(crate) async fn settle() {
    for _ in 0..100 {
        tokio::task::yield_now().await;
        while SQL_CALLS.with(Arc::strong_count) > 1 {
            tokio::task::yield_now().await;
        }
    }
}

pub(crate) fn start(worker: &Arc<Worker>) -> (CancellationToken, JoinHandle<()>) {
    let (worker, shutdown) = (worker.clone(), CancellationToken::new());
    let token = shutdown.clone();
    (
        token,
        tokio::spawn(async move { worker.run(shutdown).await }),
    )
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) text: String,
    pub(crate) key: Option<String>,
}

impl Job for Task {
    const NAME: &'static str = "test.task";
    const MAX_ATTEMPTS: u32 = 3;
    const TIMEOUT: Duration = Duration::from_secs(300);

    fn dedup_key(&self) -> Option<String> {
        self.key.clone()
    }
}

/// The behaviour of one run of a [`Task`].
pub(crate) enum Action {
    More,
    Fail,
    Panic,
    Wait(oneshot::Receiver<Result<Progress, JobError>>),
}

/// The actions of the next runs (after which runs succeed), and the text of each run so far.
#[derive(Clone, Default)]
pub(crate) struct Script(Arc<Mutex<(VecDeque<Action>, Vec<String>)>>);

impl Script {
    pub(crate) fn then(&self, actions: impl IntoIterator<Item = Action>) {
        self.0.lock().unwrap().0.extend(actions);
    }

    /// Makes a run wait for its result.
    pub(crate) fn then_wait(&self) -> oneshot::Sender<Result<Progress, JobError>> {
        let (sender, receiver) = oneshot::channel();
        self.then([Action::Wait(receiver)]);
        sender
    }

    pub(crate) fn runs(&self) -> Vec<String> {
        self.0.lock().unwrap().1.clone()
    }
}

pub(crate) async fn run_task(script: Script, task: Task) -> Result<Progress, JobError> {
    let action = {
        let mut script = script.0.lock().unwrap();
        script.1.push(task.text);
        script.0.pop_front()
    };
    match action {
        None => Ok(Progress::Done),
        Some(Action::More) => Ok(Progress::More),
        Some(Action::Fail) => Err("scripted\0 failure".into()),
        Some(Action::Panic) => panic!("scripted panic"),
        Some(Action::Wait(result)) => result.await?,
    }
}

/// A storage that counts requests and can stall SQL writes.
#[derive(Debug)]
pub(crate) struct Observed {
    pub(crate) inner: Arc<MemoryStorage>,
    pub(crate) sql_writes: AtomicUsize,
    /// Proposals and linearizable reads: the requests that wake a sleeping group.
    pub(crate) group_wakes: AtomicUsize,
    pub(crate) group_reads: AtomicUsize,
    /// SQL writes wait while this is locked for writing.
    pub(crate) stall: RwLock<()>,
    /// Sends stale SQL reads to a database without tables, like that of a node that has just joined.
    pub(crate) has_empty_replica: AtomicBool,
    /// Wakes watchers at the commit, which PostgreSQL's notifications follow only after a while.
    hints: MemoryStorage,
}

impl Observed {
    pub(crate) fn new(inner: Arc<MemoryStorage>, runtime: Runtime) -> Arc<Self> {
        Arc::new(Self {
            inner,
            sql_writes: AtomicUsize::new(0),
            group_wakes: AtomicUsize::new(0),
            group_reads: AtomicUsize::new(0),
            stall: RwLock::new(()),
            has_empty_replica: AtomicBool::new(false),
            hints: MemoryStorage::new(runtime),
        })
    }
}

#[async_trait]
impl Metadata for Observed {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let _call = SQL_CALLS.with(Arc::clone);
        if point == ReadPoint::Stale && self.has_empty_replica.load(Ordering::Relaxed) {
            return self.hints.query(point, statement).await;
        }
        self.inner.query(point, statement).await
    }

    async fn execute(&self, batch: metadata::Batch) -> Result<Executed, ExecuteError> {
        drop(self.stall.read().await);
        let _call = SQL_CALLS.with(Arc::clone);
        let select = vec![sql!("SELECT 1")];
        let hint = metadata::Batch::new(batch.id, select).with_topics(batch.topics.clone());
        let result = self.inner.execute(batch).await;
        // PostgreSQL refuses the first deadline, because it does not follow the simulated clock.
        let is_counted = !matches!(result, Err(ExecuteError::Deadline { .. }));
        self.sql_writes
            .fetch_add(usize::from(is_counted), Ordering::Relaxed);
        let executed = result?;
        self.hints.execute(hint).await?;
        Ok(executed)
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        match topic {
            FEED_TOPIC => self.inner.watch(topic, after, timeout).await,
            _ => self.hints.watch(topic, after, timeout).await,
        }
    }
}

#[async_trait]
impl Order for Observed {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        self.group_wakes.fetch_add(1, Ordering::Relaxed);
        self.inner.propose(slot, request).await
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        self.group_reads.fetch_add(1, Ordering::Relaxed);
        if point != ReadPoint::Stale {
            self.group_wakes.fetch_add(1, Ordering::Relaxed);
        }
        self.inner.read(slot, point, query).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.inner.map().await
    }
}

#[async_trait]
impl Content for Observed {
    async fn begin(&self, _: DedupDomain) -> Result<Session, BeginError> {
        unreachable!("jobs store no chunks")
    }

    async fn put(&self, _: &Session, _: Vec<chunking::Chunk>) -> Result<Vec<Held>, PutError> {
        unreachable!("jobs store no chunks")
    }

    async fn get(
        &self,
        _: DedupDomain,
        _: &[chunking::ChunkRef],
    ) -> Result<Vec<bytes::Bytes>, GetError> {
        unreachable!("jobs read no chunks")
    }
}
