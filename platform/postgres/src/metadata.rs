//! The implementation of `Metadata`.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use prometheus_client::registry::Registry;
use runtime::{Runtime, TaskHandle};
use storage_node_api::dump::Dump;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement, Value,
    WatchCursor,
};
use storage_node_api::migrations::bring_up_to_date;
use storage_node_api::scope::Readers;
use storage_node_api::{Metadata, ReadPoint};
use storage_node_metadata::Command;
use storage_node_metadata::limits::MAX_QUERY_RESULT_BYTES;

use crate::catalog::{Catalog, SharedCatalog};
use crate::connect::{ConnectError, Connection, Connector, Purpose, READ_COMMITTED, within};
use crate::dump::Snapshot;
use crate::failure::{Failure, is_conflict};
use crate::forward::Forwarder;
use crate::limits::{
    DEFAULT_READ_CONNECTIONS, DEFAULT_WRITE_CONNECTIONS, QUERY_CONFLICTS, QUERY_RETRIES,
    RESPONSE_TIMEOUT,
};
use crate::metrics::Metrics;
use crate::pool::Pool;
use crate::sql::{self, Mode, Translated};
use crate::watch::{Subscription, Topics};
use crate::writer::{IfBlocked, Outcome, Writer};
use crate::{DatabaseUrl, setup, statement};

/// The most connections of each kind. A process opens two more, to notify and to listen.
#[derive(Clone, Copy, Debug)]
pub struct Connections {
    /// The queries that run at a time.
    pub reads: u32,
    /// The batches that run at a time.
    pub writes: u32,
}

impl Default for Connections {
    fn default() -> Self {
        Self {
            reads: DEFAULT_READ_CONNECTIONS,
            writes: DEFAULT_WRITE_CONNECTIONS,
        }
    }
}

/// The metadata in a PostgreSQL database. It reconnects by itself.
#[derive(Debug)]
pub struct Postgres {
    pub(crate) connector: Connector,
    pub(crate) readers: Pool,
    forwarder: Option<Forwarder>,
    writer: Arc<Writer>,
    metrics: Metrics,
    pub(crate) catalog: SharedCatalog,
    topics: Topics,
    listener: Option<TaskHandle>,
    runtime: Runtime,
}

impl Postgres {
    /// Connects and checks the database.
    #[boxed::future]
    pub async fn connect(
        url: &DatabaseUrl,
        connections: Connections,
        runtime: Runtime,
    ) -> Result<Self, ConnectError> {
        if let Some(warning) = url.warning() {
            tracing::warn!(database = %url, "{warning}");
        }
        let connector = Connector::new(url);
        let mut connection = connector.open(Purpose::Transactions).await?;
        setup::prepare(&mut connection, url).await?;
        let subscription = Box::pin(Subscription::open(&connector)).await;
        let subscription = subscription.map_err(|error| ConnectError::failed(url, &error))?;
        let start = Self::start(connector.clone(), connection, connections, runtime);
        let mut postgres = Box::pin(start).await?;
        let follow = Box::pin(postgres.topics.clone().follow(subscription, connector));
        postgres.listener = Some(postgres.runtime.tasks.spawn("database listener", follow));
        Ok(postgres)
    }

    /// Like [`connect`](Self::connect), but only for queries: it creates no tables in a new
    /// database, and wakes no watchers.
    #[boxed::future]
    pub async fn inspect(url: &DatabaseUrl, runtime: Runtime) -> Result<Self, ConnectError> {
        let connector = Connector::new(url);
        let connection = connector.open(Purpose::Transactions).await?;
        let connections = Connections {
            reads: 1,
            writes: 1,
        };
        Box::pin(Self::start(connector, connection, connections, runtime)).await
    }

    async fn start(
        connector: Connector,
        mut connection: Connection,
        connections: Connections,
        runtime: Runtime,
    ) -> Result<Self, ConnectError> {
        let catalog = SharedCatalog::default();
        let load = async {
            connection.begin(READ_COMMITTED, "").await?;
            catalog.set(Catalog::load(&mut connection.raw).await?);
            connection.commit().await
        };
        load.await
            .map_err(|error| ConnectError::failed(&connector.url, &error))?;

        let (metrics, tasks) = (Metrics::new(), runtime.tasks.clone());
        let writer = Writer::start(
            &connector,
            connection,
            connections.writes.max(1),
            catalog.clone(),
            metrics.clone(),
            &runtime,
        );
        Ok(Self {
            forwarder: None,
            readers: Pool::new(
                connector.clone(),
                Purpose::Queries,
                connections.reads.max(1),
                tasks,
            ),
            connector,
            writer,
            metrics,
            catalog,
            topics: Topics::default(),
            listener: None,
            runtime,
        })
    }

    /// Forwards batches while `region` says that this process is remote, and commits those of others while it is at home.
    pub fn forward_writes(&mut self, region: Arc<dyn Readers>) {
        self.forwarder = Some(Forwarder::start(
            region,
            &self.connector,
            Arc::clone(&self.writer),
            &self.topics,
            &self.runtime,
        ));
    }

    /// Registers the counters of repeated transactions.
    pub fn register_metrics(&self, registry: &mut Registry) {
        self.metrics.register(registry);
    }

    /// Returns the address of the database.
    pub fn url(&self) -> &DatabaseUrl {
        &self.connector.url
    }

    /// Returns whether the connections avoid session state, as a pooler in transaction mode needs.
    pub fn is_pooled(&self) -> bool {
        self.connector.session_options().is_none()
    }

    /// Commits a batch. With `wants_position`, a forwarded one also returns a position of the primary that includes it.
    pub(crate) async fn commit(
        &self,
        batch: Batch,
        wants_position: bool,
    ) -> (Outcome, Option<u64>) {
        // Both databases accept exactly the batches that fit into a Raft entry.
        if let Err(error) = Command::encode(batch.clone()) {
            return (Err(error), None);
        }
        if let Some(forwarder) = &self.forwarder
            && let Some(forwarded) = Box::pin(forwarder.forward(&batch, wants_position)).await
        {
            return forwarded;
        }
        (
            Box::pin(self.writer.commit(batch, IfBlocked::Repeat)).await,
            None,
        )
    }

    async fn read(&self, sql: &Translated, params: &[Value]) -> Result<Rows, Failure> {
        let (mut retries, mut conflicts) = (QUERY_RETRIES, QUERY_CONFLICTS);
        loop {
            let mut lease = self.readers.acquire().await.map_err(Failure::Server)?;
            let mut bytes_left = MAX_QUERY_RESULT_BYTES;
            let run = async {
                let connection = lease.begin().await.map_err(Failure::Server)?;
                statement::run(connection, sql, params, &mut bytes_left).await
            };
            let result = within(RESPONSE_TIMEOUT, run).await;
            match &result {
                Ok(_) => lease.finish(),
                Err(Failure::Server(error)) if is_conflict(error) && conflicts > 0 => {
                    self.metrics.queries.inc();
                    conflicts -= 1;
                    continue;
                }
                Err(Failure::Server(_)) => {
                    self.readers.close_idle();
                    lease.discard();
                }
                Err(Failure::TooManyRows) => lease.discard(),
                Err(_) => drop(lease),
            }
            match result {
                Err(Failure::Server(sqlx::Error::Io(error)))
                    if error.kind() == std::io::ErrorKind::TimedOut =>
                {
                    return Err(Failure::Server(error.into()));
                }
                Err(Failure::Server(_)) if retries > 0 => retries -= 1,
                result => return result,
            }
        }
    }

    /// Migrates, and loads the tables that other processes may have created meanwhile.
    async fn migrate_and_reload(
        &self,
        module: Option<&str>,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        bring_up_to_date(self, module, migrations).await?;
        let load = async {
            let mut lease = self.readers.acquire().await?;
            Catalog::load(lease.begin().await?).await
        };
        match within(RESPONSE_TIMEOUT, Box::pin(load)).await {
            Ok(catalog) => self.catalog.set(catalog),
            Err(error) => tracing::warn!(%error, "reading the database catalog failed"),
        }
        Ok(())
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        if let Some(listener) = &self.listener {
            listener.abort();
        }
    }
}

pub(crate) fn query_error(failure: Failure) -> QueryError {
    match failure {
        Failure::BadStatement(message) | Failure::Constraint { what: message, .. } => {
            QueryError::BadStatement { message }
        }
        Failure::TooManyRows => QueryError::TooManyRows,
        Failure::Server(error) => {
            tracing::warn!(%error, "database query failed");
            QueryError::Unavailable
        }
    }
}

#[async_trait]
impl Metadata for Postgres {
    async fn query(&self, _: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let sql = sql::translate_cached(&statement, Mode::Query, &self.catalog.get());
        let sql = sql.map_err(query_error)?;
        self.read(&sql, &statement.params)
            .await
            .map_err(query_error)
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        self.commit(batch, false).await.0
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        let snapshot = within(RESPONSE_TIMEOUT, Snapshot::open(&self.connector)).await;
        Ok(Box::new(snapshot.map_err(query_error)?))
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.migrate_and_reload(None, migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.migrate_and_reload(Some(module), migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        tokio::select! {
            biased;
            cursor = self.topics.wait(topic, after) => cursor,
            () = self.runtime.clock.sleep(timeout) => after,
        }
    }
}
