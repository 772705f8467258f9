//! Durations and errors of calls to the database and the storage tier.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use runtime::Clock;
use storage_node_api::content::{BeginError, GetError, Held, Lease, PutError, Session};
use storage_node_api::dump::Dump;
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement,
    WatchCursor,
};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::residency::Residency;
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot, Storage};

type Series<M> = Family<[(&'static str, &'static str); 1], M>;

/// Storage that records its calls as `devflow_database_*` and `devflow_storage_*`.
#[derive(Debug)]
pub struct MeasuredStorage {
    inner: Arc<dyn Storage>,
    query: Operation,
    execute: Operation,
    read: Operation,
    propose: Operation,
    get: Operation,
    put: Operation,
}

/// The series of one kind of call.
#[derive(Clone, Debug)]
struct Operation {
    seconds: Histogram,
    errors: Counter,
    clock: Arc<dyn Clock>,
}

/// Records a duration when it is dropped, so that a call counts even if its caller gives up.
struct Timer<'a> {
    operation: &'a Operation,
    started: Duration,
}

impl Drop for Timer<'_> {
    fn drop(&mut self) {
        let Operation { seconds, clock, .. } = self.operation;
        seconds.observe(clock.monotonic().saturating_sub(self.started).as_secs_f64());
    }
}

impl Operation {
    async fn measure<T, E>(
        &self,
        call: impl Future<Output = Result<T, E>>,
        is_fault: fn(&E) -> bool,
    ) -> Result<T, E> {
        let _timer = Timer {
            operation: self,
            started: self.clock.monotonic(),
        };
        let result = call.await;
        if result.as_ref().is_err_and(is_fault) {
            self.errors.inc();
        }
        result
    }
}

/// Registers `{prefix}_seconds` and `{prefix}_errors`, with a series for each operation.
fn register<const N: usize>(
    registry: &mut Registry,
    clock: &Arc<dyn Clock>,
    prefix: &str,
    names: [&'static str; N],
) -> [Operation; N] {
    // From a quarter of a millisecond to 33 seconds.
    let histogram: fn() -> Histogram = || Histogram::new(exponential_buckets(0.000_25, 2.0, 18));
    let seconds: Series<Histogram> = Series::new_with_constructor(histogram);
    let errors = Series::<Counter>::default();
    let registry = registry.sub_registry_with_prefix(prefix);
    registry.register("seconds", "Duration of calls", seconds.clone());
    registry.register("errors", "Calls that could not be served", errors.clone());
    names.map(|name| Operation {
        seconds: seconds.get_or_create_owned(&[("operation", name)]),
        errors: errors.get_or_create_owned(&[("operation", name)]),
        clock: Arc::clone(clock),
    })
}

impl MeasuredStorage {
    /// Wraps storage and registers the metrics.
    pub fn new(inner: Arc<dyn Storage>, clock: &Arc<dyn Clock>, registry: &mut Registry) -> Self {
        let [query, execute] = register(registry, clock, "devflow_database", ["query", "execute"]);
        let names = ["read", "propose", "get", "put"];
        let [read, propose, get, put] = register(registry, clock, "devflow_storage", names);
        Self {
            inner,
            query,
            execute,
            read,
            propose,
            get,
            put,
        }
    }
}

#[async_trait]
impl Metadata for MeasuredStorage {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let call = self.inner.query(point, statement);
        let is_fault = |error: &QueryError| matches!(error, QueryError::Unavailable);
        self.query.measure(call, is_fault).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        // Failed guards and constraints are ordinary results.
        let is_fault = |error: &ExecuteError| {
            matches!(
                error,
                ExecuteError::NoLeader | ExecuteError::Interrupted | ExecuteError::Full
            )
        };
        let call = self.inner.execute(batch);
        self.execute.measure(call, is_fault).await
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.inner.dump().await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.inner.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.inner.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.inner.watch(topic, after, timeout).await
    }
}

#[async_trait]
impl Order for MeasuredStorage {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        let call = self.inner.propose(slot, request);
        self.propose.measure(call, |_| true).await
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let call = self.inner.read(slot, point, query);
        self.read.measure(call, |_| true).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.inner.map().await
    }
}

#[async_trait]
impl Content for MeasuredStorage {
    fn residency(&self) -> Residency {
        self.inner.residency()
    }

    fn lease(&self, session: &Session) -> Lease {
        self.inner.lease(session)
    }

    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.inner.begin(domain).await
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        let call = self.inner.put(session, chunks);
        self.put.measure(call, |_| true).await
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        let call = self.inner.get(domain, chunks);
        self.get.measure(call, |_| true).await
    }
}
