//! Real PostgreSQL servers for tests.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod server;

use std::sync::Arc;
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
use crate::Postgres;

/// Returns an empty storage tier in memory. With `TEST_DATABASE=postgres` in the environment, its
/// metadata is in a new database of the [shared server](TestServer::shared).
///
/// # Panics
/// If the variable has another value than `postgres` or `sqlite`, or the server is not installed.
pub fn storage(runtime: Runtime) -> MemoryStorage {
    if !is_selected() {
        return MemoryStorage::new(runtime);
    }
    let server = TestServer::shared().expect("TEST_DATABASE=postgres needs PostgreSQL");
    MemoryStorage::with_metadata(Arc::new(TestDatabase {
        server,
        name: server.create_database(""),
        postgres: OnceCell::new(),
        runtime,
    }))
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

/// A database that is connected on first use and deleted on drop. It prints refused statements,
/// which a test would otherwise see only as a status of 500.
#[derive(Debug)]
struct TestDatabase {
    server: &'static TestServer,
    name: String,
    postgres: OnceCell<Postgres>,
    runtime: Runtime,
}

impl TestDatabase {
    async fn postgres(&self) -> &Postgres {
        let connect = async || {
            let url = self.server.url(&self.name).parse().unwrap();
            Postgres::connect(&url, 4, self.runtime.clone())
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
        let (server, name) = (self.server, &self.name);
        let delete = format!("DROP DATABASE {name} WITH (FORCE)");
        std::thread::spawn(move || server.sql("postgres", &delete));
    }
}
