//! Real PostgreSQL servers for tests.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod server;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use runtime::Runtime;
use storage_node_api::dump::Dump;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::{Metadata, ReadPoint};
use storage_node_memory::MemoryStorage;
use tokio::sync::OnceCell;

pub use self::server::{PASSWORD, TestServer};
use crate::{Connections, Postgres};

/// Returns an empty storage tier in memory. With `TEST_DATABASE=postgres` in the environment, its
/// metadata is in a new database of the [shared server](TestServer::shared).
///
/// # Panics
/// If the variable has another value than `postgres` or `sqlite`, or the server is not installed.
pub fn storage(runtime: Runtime) -> MemoryStorage {
    if !is_selected() {
        return MemoryStorage::new(runtime);
    }
    MemoryStorage::with_metadata(Arc::new(TestDatabase::new(runtime)))
}

/// Returns whether [`storage`] uses PostgreSQL.
pub fn is_selected() -> bool {
    let database = std::env::var_os("TEST_DATABASE").unwrap_or_default();
    match &*database.to_string_lossy() {
        "" | "sqlite" => false,
        "postgres" => true,
        other => panic!("TEST_DATABASE is {other}; it must be sqlite or postgres"),
    }
}

/// A database that is created on first use and deleted on drop. It prints refused statements,
/// which a test would otherwise see only as a status of 500.
#[derive(Debug)]
pub struct TestDatabase {
    server: &'static TestServer,
    name: OnceLock<String>,
    postgres: OnceCell<Postgres>,
    runtime: Runtime,
}

impl TestDatabase {
    /// Returns an empty database of the [shared server](TestServer::shared), which must be installed.
    pub fn new(runtime: Runtime) -> Self {
        Self {
            server: TestServer::shared().expect("TEST_DATABASE=postgres needs PostgreSQL"),
            name: OnceLock::new(),
            postgres: OnceCell::new(),
            runtime,
        }
    }

    /// Ends all connections and refuses new ones, so that the database can be copied.
    pub fn close(&mut self) {
        self.postgres.take();
        let name = self.name();
        for sql in [
            format!("ALTER DATABASE {name} ALLOW_CONNECTIONS false"),
            format!(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{name}'"
            ),
        ] {
            self.server.sql("postgres", &sql);
        }
    }

    /// Creates the database as a copy of a [closed](Self::close) one, unless it is in use already.
    pub fn create_from(&self, template: &Self) {
        let options = format!("TEMPLATE {}", template.name());
        self.name
            .get_or_init(|| self.server.create_database(&options));
    }

    fn name(&self) -> &str {
        self.name.get_or_init(|| self.server.create_database(""))
    }

    async fn postgres(&self) -> &Postgres {
        let connect = async || {
            let url = self.server.url(self.name()).parse().unwrap();
            let connections = Connections {
                reads: 4,
                writes: 4,
            };
            Postgres::connect(&url, connections, self.runtime.clone())
                .await
                .unwrap()
        };
        self.postgres.get_or_init(|| Box::pin(connect())).await
    }
}

#[async_trait]
impl Metadata for TestDatabase {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let sql = statement.sql.clone();
        let result = self.postgres().await.query(point, statement).await;
        if let Err(QueryError::BadStatement { message }) = &result {
            eprintln!("PostgreSQL refused a query: {message}: {sql}");
        }
        result
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        let statements = batch.statements.clone();
        let result = self.postgres().await.execute(batch).await;
        if let Err(ExecuteError::BadStatement { statement, message }) = &result {
            let sql = statements
                .get(*statement)
                .map_or("", |statement| &statement.sql);
            eprintln!("PostgreSQL refused a statement: {message}: {sql}");
        }
        result
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.postgres().await.dump().await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.postgres().await.watch(topic, after, timeout).await
    }
}

impl Drop for TestDatabase {
    fn drop(&mut self) {
        let (server, Some(name)) = (self.server, self.name.get()) else {
            return;
        };
        let delete = format!("DROP DATABASE {name} WITH (FORCE)");
        std::thread::spawn(move || server.sql("postgres", &delete));
    }
}
