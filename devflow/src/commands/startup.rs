//! Waiting for slow or absent storage while a server starts.
//!
//! Single operations are repeated, not the steps around them. A batch thus keeps its id and cannot
//! apply twice, and its caller learns the result, such as the first administrator's password.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use runtime::Runtime;
use storage_node_api::content::{BeginError, GetError, Held, Lease, PutError, Session};
use storage_node_api::dump::Dump;
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement,
    WatchCursor,
};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::residency::Residency;
use storage_node_api::scope::{Options, Readers, Scope};
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot, Storage};
use storage_node_client::tier::ScopedReads;

const PAUSE: Duration = Duration::from_secs(1);

/// An error that may pass by itself.
trait Transient: Display {
    fn is_transient(&self) -> bool;
}

impl Transient for QueryError {
    fn is_transient(&self) -> bool {
        *self == Self::Unavailable
    }
}

impl Transient for ExecuteError {
    fn is_transient(&self) -> bool {
        matches!(self, Self::NoLeader | Self::Interrupted)
    }
}

impl Transient for ReadError {
    fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable { .. })
    }
}

impl Transient for MigrateError {
    fn is_transient(&self) -> bool {
        match self {
            Self::Failed { source, .. } => source.is_transient(),
            Self::Read(source) => source.is_transient(),
            Self::Changed { .. } => false,
        }
    }
}

/// The start of one server. Its clones share their state.
#[derive(Clone, Debug)]
pub(super) struct Startup {
    pub(super) runtime: Runtime,
    /// The source of read scopes, on a cluster.
    pub(super) readers: Option<Arc<dyn Readers>>,
    /// The scope of a start without a quorum.
    pub(super) scope: Option<Arc<Scope>>,
    is_finished: Arc<AtomicBool>,
}

impl Startup {
    pub(super) fn new(runtime: &Runtime) -> Self {
        Self {
            runtime: runtime.clone(),
            readers: None,
            scope: None,
            is_finished: Arc::default(),
        }
    }

    /// Begins the start of a cluster's frontend, which reads offline if it may and must.
    pub(super) async fn with_reads(runtime: &Runtime, reads: ScopedReads) -> Self {
        reads.check_quorum().await;
        runtime
            .tasks
            .spawn("monitor the quorum", Box::pin(reads.clone().monitor()));
        Self {
            scope: reads
                .is_offline()
                .then(|| Scope::until_first_write(reads.reader(Options::default()))),
            readers: Some(Arc::new(reads)),
            ..Self::new(runtime)
        }
    }

    /// Returns a storage that retries reads and SQL without a time limit, until [`Self::finish`].
    pub(super) fn wrap(&self, storage: Arc<dyn Storage>) -> Arc<dyn Storage> {
        Arc::new(WaitingStorage {
            storage,
            startup: self.clone(),
        })
    }

    /// Ends the retries, because requests must fail in time.
    pub(super) fn finish(&self) {
        self.is_finished.store(true, Ordering::Relaxed);
        if let Some(scope) = &self.scope {
            scope.close();
        }
    }

    /// Runs an operation. Its input is cloned only during the start.
    async fn retry<I: Clone, T, E: Transient, F: Future<Output = Result<T, E>>>(
        &self,
        input: I,
        operation: impl Fn(I) -> F,
    ) -> Result<T, E> {
        while !self.is_finished.load(Ordering::Relaxed) {
            match operation(input.clone()).await {
                Err(error) if error.is_transient() => {
                    tracing::warn!(%error, "waiting for the storage before serving");
                }
                result => return result,
            }
            self.runtime.clock.sleep(PAUSE).await;
        }
        operation(input).await
    }
}

#[derive(Debug)]
struct WaitingStorage {
    storage: Arc<dyn Storage>,
    startup: Startup,
}

#[async_trait]
impl Metadata for WaitingStorage {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let query = |statement| self.storage.query(point, statement);
        self.startup.retry(statement, query).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        let execute = |batch| self.storage.execute(batch);
        self.startup.retry(batch, execute).await
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.startup.retry((), |()| self.storage.dump()).await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        let migrate = |()| self.storage.migrate(migrations);
        self.startup.retry((), migrate).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        let migrate = |()| self.storage.migrate_module(module, migrations);
        self.startup.retry((), migrate).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.storage.watch(topic, after, timeout).await
    }
}

#[async_trait]
impl Order for WaitingStorage {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        self.storage.propose(slot, request).await
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let read = |query| self.storage.read(slot, point, query);
        self.startup.retry(query, read).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.startup.retry((), |()| self.storage.map()).await
    }
}

#[async_trait]
impl Content for WaitingStorage {
    fn residency(&self) -> Residency {
        self.storage.residency()
    }

    fn lease(&self, session: &Session) -> Lease {
        self.storage.lease(session)
    }

    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.storage.begin(domain).await
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        self.storage.put(session, chunks).await
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        self.storage.get(domain, chunks).await
    }
}
