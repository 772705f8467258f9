//! The implementation of `Metadata`.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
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
use tokio::sync::mpsc;

use crate::catalog::{Catalog, SharedCatalog};
use crate::connect::{ConnectError, Connection, Connector, Purpose, READ_COMMITTED, within};
use crate::dump::Snapshot;
use crate::failure::Failure;
use crate::forward::Forwarder;
use crate::limits::{QUERY_RETRIES, QUEUED_BATCHES, RESPONSE_TIMEOUT};
use crate::pool::Pool;
use crate::sql::{self, Mode, Translated};
use crate::watch::{Subscription, Topics};
use crate::writer::{self, Request, Writer};
use crate::{DatabaseUrl, setup, statement};

/// The metadata in a PostgreSQL database. It reconnects by itself.
#[derive(Debug)]
pub struct Postgres {
    pub(crate) connector: Connector,
    pub(crate) readers: Pool,
    forwarder: Option<Forwarder>,
    writer: mpsc::Sender<Request>,
    pub(crate) catalog: SharedCatalog,
    topics: Topics,
    listener: Option<TaskHandle>,
    runtime: Runtime,
}

impl Postgres {
    /// Connects and checks the database. At most `read_connections` queries run at a time.
    #[boxed::future]
    pub async fn connect(
        url: &DatabaseUrl,
        read_connections: u32,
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
        let start = Self::start(connector.clone(), connection, read_connections, runtime);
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
        Box::pin(Self::start(connector, connection, 1, runtime)).await
    }

    async fn start(
        connector: Connector,
        mut connection: Connection,
        read_connections: u32,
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

        let (sender, requests) = mpsc::channel(QUEUED_BATCHES);
        let writer = Writer {
            connector: connector.clone(),
            catalog: catalog.clone(),
            connection: Some(connection),
        };
        let tasks = runtime.tasks.clone();
        tasks.spawn("database writer", Box::pin(writer.run(requests)));
        Ok(Self {
            forwarder: None,
            readers: Pool::new(
                connector.clone(),
                Purpose::Queries,
                read_connections.max(1),
                tasks,
            ),
            connector,
            writer: sender,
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
            self.writer.clone(),
            &self.topics,
            &self.runtime,
        ));
    }

    /// Returns the address of the database.
    pub fn url(&self) -> &DatabaseUrl {
        &self.connector.url
    }

    /// Returns whether the connections avoid session state, as a pooler in transaction mode needs.
    pub fn is_pooled(&self) -> bool {
        self.connector.session_options().is_none()
    }

    async fn read(&self, sql: &Translated, params: &[Value]) -> Result<Rows, Failure> {
        let mut retries = QUERY_RETRIES;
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
        // Both databases accept exactly the batches that fit into a Raft entry.
        Command::encode(batch.clone())?;
        if let Some(forwarder) = &self.forwarder
            && let Some(outcome) = forwarder.forward(&batch).await
        {
            return outcome;
        }
        writer::commit(&self.writer, batch).await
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
