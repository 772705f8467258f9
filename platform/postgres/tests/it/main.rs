//! Tests against a real PostgreSQL server.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod concurrency;
mod connections;
mod failover;
mod pgbouncer;
mod poolers;
mod regions;
mod semantics;
mod session;
mod stalls;
mod transfers;
mod upgrade;

use std::sync::Arc;

use platform_postgres::testing::TestServer;
use platform_postgres::{ConnectError, Connections, Postgres};
use runtime::Runtime;
use storage_node_api::metadata::{Batch, ExecuteError, Migration, Statement, Value};
use storage_node_api::{Metadata, ReadPoint, RequestId};
use storage_node_metadata::suite;

async fn connect(url: &str) -> Result<Postgres, ConnectError> {
    let connections = Connections {
        reads: 4,
        writes: 4,
    };
    Postgres::connect(&url.parse().unwrap(), connections, Runtime::real()).await
}

/// Creates a database and returns its URL.
fn new_url(server: &TestServer) -> String {
    server.url(&server.create_database(""))
}

fn schema(sql: &str) -> [Migration; 1] {
    let (name, sql) = ("test".to_owned(), sql.to_owned());
    [Migration {
        number: 1,
        name,
        sql,
    }]
}

fn batch(statements: Vec<Statement>) -> Batch {
    Batch::new(RequestId::random(&*Runtime::real().random), statements)
}

async fn write(database: &dyn Metadata, sql: &str) -> Result<(), ExecuteError> {
    database
        .execute(batch(vec![Statement::new(sql, [])]))
        .await
        .map(drop)
}

/// Returns the values of all rows.
async fn read(database: &dyn Metadata, sql: &str) -> Vec<Value> {
    let rows = database.query(ReadPoint::Linearizable, Statement::new(sql, []));
    rows.await.unwrap().rows.concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn postgres_passes_the_conformance_suite() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let runtime = Runtime::real();
    let make = async || Arc::new(connect(&new_url(server)).await.unwrap()) as Arc<dyn Metadata>;
    suite::cases(make().await, &runtime).await;
    suite::migrations(make, &runtime).await;
}
