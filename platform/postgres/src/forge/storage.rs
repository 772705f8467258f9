//! A forge's storage: content and refs from the storage tier, metadata from either database.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkRef};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::content::{BeginError, GetError, Held, Lease, PutError, Session};
use storage_node_api::dump::{AppliedMigration, Dump, TableRows};
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::limits::MAX_STATEMENTS;
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, ModuleMigration, QueryError, Rows,
    Statement, WatchCursor,
};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::residency::Residency;
use storage_node_api::scope::Readers;
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot, Storage, scope};

use super::record::{self, Record, State};
use crate::limits::MOVE_POLL;
use crate::standby::{Standby, StandbyReaders};
use crate::{DatabaseUrl, Postgres};

/// The storage of a forge, created by [`open`](Self::open).
#[derive(Debug)]
pub struct ForgeStorage {
    tier: Arc<dyn Storage>,
    database: Arc<dyn Metadata>,
    /// On PostgreSQL, the same database and the token of its record.
    postgres: Option<(Arc<Postgres>, String)>,
    standby: OnceLock<Arc<Standby>>,
    /// A guarded statement that holds while the database is the forge's.
    fence: Statement,
    /// Whether batches carry the fence. On SQLite they do after [`share`](Self::share).
    is_fenced: AtomicBool,
    runtime: Runtime,
}

impl ForgeStorage {
    pub(super) fn on_sqlite(tier: Arc<dyn Storage>, runtime: Runtime) -> Self {
        Self {
            database: tier.clone(),
            tier,
            postgres: None,
            standby: OnceLock::new(),
            fence: record::require_none(),
            is_fenced: AtomicBool::new(false),
            runtime,
        }
    }

    pub(super) fn on_postgres(
        tier: Arc<dyn Storage>,
        postgres: Postgres,
        record: &Record,
        runtime: Runtime,
    ) -> Self {
        let postgres = Arc::new(postgres);
        Self {
            tier,
            database: postgres.clone(),
            postgres: Some((postgres, record.token.clone())),
            standby: OnceLock::new(),
            fence: record.require(State::Active),
            is_fenced: AtomicBool::new(true),
            runtime,
        }
    }

    /// Returns whether the metadata is in PostgreSQL.
    pub fn is_on_postgres(&self) -> bool {
        self.postgres.is_some()
    }

    /// Registers the metrics of PostgreSQL, if the metadata is there.
    pub fn register_metrics(&self, registry: &mut Registry) {
        if let Some((postgres, _)) = &self.postgres {
            postgres.register_metrics(registry);
        }
    }

    /// Reads from a standby of the PostgreSQL database. From then on, every scope must come from the returned readers.
    pub fn use_standby(
        &self,
        url: &DatabaseUrl,
        connections: u32,
        tier: Arc<dyn Readers>,
    ) -> Arc<dyn Readers> {
        let Some((primary, token)) = self.postgres.clone() else {
            return tier;
        };
        let standby = self
            .standby
            .get_or_init(|| Standby::start(primary, url, connections, token, &self.runtime));
        Arc::new(StandbyReaders {
            standby: Arc::clone(standby),
            tier,
        })
    }

    /// Makes batches fail once another process begins to move the metadata. A process that has
    /// SQLite to itself, by the lock on its data directory, does not need this.
    ///
    /// It has no effect while the cluster cannot create the table; [`moved`](Self::moved) retries.
    #[boxed::future]
    pub async fn share(&self) {
        let has_table = async || self.fence_holds(ReadPoint::Stale).await.is_ok();
        let create = || self.database.execute(record::create_table());
        if self.is_fenced.load(Ordering::Relaxed) || has_table().await || create().await.is_ok() {
            self.is_fenced.store(true, Ordering::Relaxed);
        }
    }

    /// Returns once another process has begun to move the metadata. Reads are outdated from then
    /// on, so the caller must stop serving.
    #[boxed::future]
    pub async fn moved(&self) {
        loop {
            self.runtime.clock.sleep(MOVE_POLL).await;
            self.share().await;
            // A stale read wakes no sleeping Raft group.
            if self.fence_holds(ReadPoint::Stale).await == Ok(false)
                && self.fence_holds(ReadPoint::Linearizable).await == Ok(false)
            {
                return;
            }
        }
    }

    /// Commits a batch so that this process's later reads on a standby see it.
    async fn commit(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        let Some((standby, (postgres, _))) = self.standby.get().zip(self.postgres.as_ref()) else {
            return self.database.execute(batch).await;
        };
        let (outcome, position) = postgres.commit(batch, true).await;
        if outcome.is_ok() && !Box::pin(standby.record_write(position)).await {
            return Err(ExecuteError::Interrupted);
        }
        outcome
    }

    async fn fence_holds(&self, point: ReadPoint) -> Result<bool, QueryError> {
        let select = Statement::new(&self.fence.sql, self.fence.params.clone());
        let rows = self.database.query(point, select).await?;
        Ok(self
            .fence
            .guard
            .is_some_and(|guard| guard.check(rows).is_ok()))
    }
}

#[async_trait]
impl Metadata for ForgeStorage {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        if let Some(standby) = self.standby.get() {
            if let Some(scope) = scope::current() {
                return scope.reader.query(point, statement).await;
            }
            if point == ReadPoint::Stale
                && let Some((rows, _)) = standby.query(&statement, 0).await
            {
                return Ok(rows);
            }
        }
        self.database.query(point, statement).await
    }

    async fn execute(&self, mut batch: Batch) -> Result<Executed, ExecuteError> {
        if !scope::require_unscoped().await {
            return Err(ExecuteError::NoLeader);
        }
        if batch.migration.is_some() || !self.is_fenced.load(Ordering::Relaxed) {
            return self.database.execute(batch).await;
        }
        let count = batch.statements.len();
        // A full batch has no room for the fence. A transfer's comparison covers the gap.
        if count < MAX_STATEMENTS {
            batch.statements.push(self.fence.clone());
        } else if self.fence_holds(ReadPoint::Linearizable).await != Ok(true) {
            return Err(ExecuteError::NoLeader);
        }
        match self.commit(batch).await {
            Ok(mut executed) => {
                executed.results.truncate(count);
                Ok(executed)
            }
            Err(ExecuteError::Guard { statement, .. }) if statement == count => {
                Err(ExecuteError::NoLeader)
            }
            Err(error) => Err(error),
        }
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        let dump = dump(&*self.database).await?;
        // A backup must not consist of rows that a transfer has left behind.
        match self.fence_holds(ReadPoint::Linearizable).await {
            Ok(false) => Err(QueryError::Unavailable),
            Err(error) if !record::is_table_missing(&error) => Err(error),
            _ => Ok(dump),
        }
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.database.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.database.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        match topic {
            FEED_TOPIC => self.tier.watch(topic, after, timeout).await,
            _ => self.database.watch(topic, after, timeout).await,
        }
    }
}

#[async_trait]
impl Order for ForgeStorage {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        let changed = self.standby.get().zip(request.command.stamped_slot());
        let committed = self.tier.propose(slot, request).await;
        if let Some((standby, slot)) = changed {
            standby.changes.record_write(slot);
        }
        committed
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let Some(standby) = self.standby.get() else {
            return self.tier.read(slot, point, query).await;
        };
        let answer = self.tier.read(slot, point, query.clone()).await?;
        standby.changes.record_read(&query, &answer);
        Ok(answer)
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.tier.map().await
    }
}

#[async_trait]
impl Content for ForgeStorage {
    fn residency(&self) -> Residency {
        self.tier.residency()
    }

    fn lease(&self, session: &Session) -> Lease {
        self.tier.lease(session)
    }

    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.tier.begin(domain).await
    }

    async fn put(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Vec<Held>, PutError> {
        self.tier.put(session, chunks).await
    }

    async fn get(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<Vec<Bytes>, GetError> {
        self.tier.get(domain, chunks).await
    }
}

/// Dumps a database without its record.
pub(super) async fn dump(database: &dyn Metadata) -> Result<Box<dyn Dump>, QueryError> {
    Ok(Box::new(WithoutRecord(database.dump().await?)))
}

struct WithoutRecord(Box<dyn Dump>);

#[async_trait]
impl Dump for WithoutRecord {
    fn migrations(&self) -> &[AppliedMigration] {
        self.0.migrations()
    }

    fn module_migrations(&self) -> &[ModuleMigration] {
        self.0.module_migrations()
    }

    async fn next(&mut self) -> Result<Option<TableRows>, QueryError> {
        loop {
            match self.0.next().await? {
                Some(page) if page.table == record::TABLE => {}
                page => return Ok(page),
            }
        }
    }
}
