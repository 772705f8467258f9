//! Adds a span to each storage and database operation of a sampled request.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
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
use tracing::{Instrument, Span};

/// The characters of a statement's text that a span carries. Parameters are never included.
const MAX_SQL_CHARACTERS: usize = 1000;

/// Returns the storage with spans, if this process exports traces.
pub(crate) fn trace_storage(storage: Arc<dyn Storage>) -> Arc<dyn Storage> {
    match trace_context::is_enabled() {
        true => Arc::new(TracedStorage(storage)),
        false => storage,
    }
}

#[derive(Debug)]
struct TracedStorage(Arc<dyn Storage>);

/// Creates a span, but only within a sampled trace.
macro_rules! operation_span {
    ($name:literal, $($fields:tt)*) => {
        match trace_context::is_sampled() {
            true => tracing::info_span!(
                target: trace_context::TARGET, $name, otel.kind = "internal", $($fields)*
            ),
            false => Span::none(),
        }
    };
}

async fn run<T, E: Display>(span: Span, work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    let result = work.instrument(span.clone()).await;
    result.inspect_err(|error| trace_context::record_failure(&span, error))
}

fn text(statement: &Statement) -> String {
    statement.sql.chars().take(MAX_SQL_CHARACTERS).collect()
}

#[async_trait]
impl Metadata for TracedStorage {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let span = operation_span!("db query", db.query.text = text(&statement));
        run(span, self.0.query(point, statement)).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        let span = operation_span!(
            "db batch",
            db.query.text = batch.statements.first().map(text),
            db.operation.batch.size = batch.statements.len(),
        );
        run(span, self.0.execute(batch)).await
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.0.dump().await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.0.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.0.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.0.watch(topic, after, timeout).await
    }
}

#[async_trait]
impl Order for TracedStorage {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        let span = operation_span!("storage write", slot = slot.0);
        run(span, self.0.propose(slot, request)).await
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let span = operation_span!("storage read", slot = slot.0);
        run(span, self.0.read(slot, point, query)).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.0.map().await
    }
}

#[async_trait]
impl Content for TracedStorage {
    fn residency(&self) -> Residency {
        self.0.residency()
    }

    fn lease(&self, session: &Session) -> Lease {
        self.0.lease(session)
    }

    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.0.begin(domain).await
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        let span = operation_span!("storage put", chunks = chunks.len());
        run(span, self.0.put(session, chunks)).await
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        let span = operation_span!("storage get", chunks = chunks.len());
        run(span, self.0.get(domain, chunks)).await
    }
}
