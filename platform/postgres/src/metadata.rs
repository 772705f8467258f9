//! The implementation of `Metadata`.

use std::time::Duration;

use async_trait::async_trait;
use runtime::{Runtime, TaskHandle};
use sqlx::{PgConnection, PgPool};
use storage_node_api::dump::Dump;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement, Value,
    WatchCursor,
};
use storage_node_api::migrations::bring_up_to_date;
use storage_node_api::{Metadata, ReadPoint};
use storage_node_metadata::Command;
use storage_node_metadata::limits::MAX_QUERY_RESULT_BYTES;
use tokio::sync::{mpsc, oneshot};

use crate::catalog::{Catalog, SharedCatalog};
use crate::connect::{self, ConnectError, within};
use crate::dump::Snapshot;
use crate::failure::Failure;
use crate::limits::{QUEUED_BATCHES, RESPONSE_TIMEOUT};
use crate::sql::{self, Mode, Translated};
use crate::watch::{self, Topics};
use crate::writer::{Request, Writer};
use crate::{DatabaseUrl, statement};

/// The metadata in a PostgreSQL database. It reconnects by itself.
#[derive(Debug)]
pub struct Postgres {
    url: DatabaseUrl,
    readers: PgPool,
    writer: mpsc::Sender<Request>,
    catalog: SharedCatalog,
    topics: Topics,
    listener: TaskHandle,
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
        let failed = |error| ConnectError::failed(url, &error);
        let mut connection = connect::open(url).await.map_err(failed)?;
        connect::prepare(&mut connection, url).await?;
        Box::pin(Self::start(url, connection, read_connections, runtime)).await
    }

    /// Like [`connect`](Self::connect), but creates no tables in a new database.
    #[boxed::future]
    pub async fn inspect(url: &DatabaseUrl, runtime: Runtime) -> Result<Self, ConnectError> {
        let failed = |error| ConnectError::failed(url, &error);
        let mut connection = connect::open(url).await.map_err(failed)?;
        connect::check_server(&mut connection, url).await?;
        Box::pin(Self::start(url, connection, 1, runtime)).await
    }

    async fn start(
        url: &DatabaseUrl,
        mut connection: PgConnection,
        read_connections: u32,
        runtime: Runtime,
    ) -> Result<Self, ConnectError> {
        let failed = |error| ConnectError::failed(url, &error);
        let catalog = SharedCatalog::default();
        catalog.set(Catalog::load(&mut connection).await.map_err(failed)?);

        let (topics, listeners) = (Topics::default(), connect::read_pool(url, 1));
        let listener = Box::pin(watch::listen(&listeners)).await.map_err(failed)?;
        let follow = Box::pin(topics.clone().follow(listener, listeners));
        let (sender, requests) = mpsc::channel(QUEUED_BATCHES);
        let writer = Writer {
            url: url.clone(),
            catalog: catalog.clone(),
            connection: Some(connection),
        };
        runtime
            .tasks
            .spawn("database writer", Box::pin(writer.run(requests)));
        Ok(Self {
            url: url.clone(),
            readers: connect::read_pool(url, read_connections.max(1)),
            writer: sender,
            catalog,
            topics,
            listener: runtime.tasks.spawn("database listener", follow),
            runtime,
        })
    }

    /// Returns the address of the database.
    pub fn url(&self) -> &DatabaseUrl {
        &self.url
    }

    async fn read(&self, sql: &Translated, params: &[Value]) -> Result<Rows, Failure> {
        // After a restart of the server, every idle connection fails once.
        let mut retries = self.readers.size();
        loop {
            let mut connection = self.readers.acquire().await.map_err(Failure::Server)?;
            let mut bytes_left = MAX_QUERY_RESULT_BYTES;
            let run = statement::run(&mut connection, sql, params, &mut bytes_left);
            let result = within(RESPONSE_TIMEOUT, run).await;
            if matches!(result, Err(Failure::Server(_) | Failure::TooManyRows)) {
                drop(connection.detach());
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
        let load = async { Catalog::load(&mut *self.readers.acquire().await?).await };
        match within(RESPONSE_TIMEOUT, Box::pin(load)).await {
            Ok(catalog) => self.catalog.set(catalog),
            Err(error) => tracing::warn!(%error, "reading the database catalog failed"),
        }
        Ok(())
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.listener.abort();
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
        let sql = sql::translate(&statement, Mode::Query, &self.catalog.get());
        let sql = sql.map_err(query_error)?;
        self.read(&sql, &statement.params)
            .await
            .map_err(query_error)
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        // Both databases accept exactly the batches that fit into a Raft entry.
        Command::encode(batch.clone())?;
        let (reply, outcome) = oneshot::channel();
        let sent = self.writer.send((batch, reply)).await;
        sent.map_err(|_| ExecuteError::NoLeader)?;
        outcome.await.unwrap_or(Err(ExecuteError::Interrupted))
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        let snapshot = within(RESPONSE_TIMEOUT, Snapshot::open(&self.url)).await;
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
