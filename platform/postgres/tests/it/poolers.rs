//! PgBouncer in each of its modes.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use platform_postgres::Postgres;
use platform_postgres::testing::TestServer;
use runtime::Runtime;
use storage_node_api::metadata::{Statement, WatchCursor};
use storage_node_api::{Metadata, ReadPoint};
use storage_node_metadata::suite;

use crate::pgbouncer::Pooler;
use crate::{batch, connect, read, schema, write};

/// The harshest transaction mode: sessions take turns, and lose their state after each transaction.
pub(crate) const FORGETFUL: &str = "pool_mode = transaction\nserver_round_robin = 1\n\
    server_reset_query_always = 1\ndefault_pool_size = 5";

/// All clients share one session, which keeps whatever they leave in it.
const ONE_SESSION: &str = "pool_mode = transaction\ndefault_pool_size = 1";

const ITEMS: &str = "CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY)";

fn start(settings: &str) -> Option<(&'static TestServer, Pooler)> {
    let server = TestServer::shared()?;
    Some((server, Pooler::start(server, settings)?))
}

async fn assert_wakes(writer: &Postgres, watcher: &Postgres, topic: &str) {
    let executed = writer.execute(batch(Vec::new()).with_topics([topic]));
    let token = executed.await.unwrap().token.index;
    let woken = watcher.watch(topic, WatchCursor(0), Duration::from_secs(120));
    assert_eq!(woken.await, WatchCursor(token));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transaction_mode_passes_the_conformance_suite() {
    let Some((server, pooler)) = start(FORGETFUL) else {
        return;
    };
    let postgres = connect(&pooler.url(&server.create_database(""))).await;
    suite::cases(Arc::new(postgres.unwrap()), &Runtime::real()).await;
}

#[tokio::test]
async fn a_pooler_is_detected_and_wakes_and_is_woken_by_direct_connections() {
    let Some((server, pooler)) = start("") else {
        return;
    };
    let name = server.create_database("");
    let pooled = connect(&pooler.url(&name)).await.unwrap();
    let direct = connect(&server.url(&name)).await.unwrap();
    let session = format!("{}&pool_mode=session", pooler.url(&name));
    let session = connect(&session).await.unwrap();
    assert!(pooled.is_pooled() && !direct.is_pooled() && !session.is_pooled());

    pooled.migrate(&schema(ITEMS)).await.unwrap();
    write(&session, "INSERT INTO items VALUES (1)")
        .await
        .unwrap();
    for database in [&pooled, &direct, &session] {
        assert_eq!(read(database, "SELECT id FROM items").await, [1_i64.into()]);
    }
    assert_wakes(&direct, &pooled, "one").await;
    assert_wakes(&pooled, &direct, "two").await;
    assert_wakes(&pooled, &session, "three").await;
}

#[tokio::test]
async fn nothing_is_left_in_a_shared_session() {
    let Some((server, pooler)) = start(ONE_SESSION) else {
        return;
    };
    let url = pooler.url(&server.create_database(""));
    let postgres = connect(&url).await.unwrap();
    postgres.migrate(&schema(ITEMS)).await.unwrap();
    write(&postgres, "INSERT INTO items VALUES (1)")
        .await
        .unwrap();
    join_all((0..8).map(|_| read(&postgres, "SELECT id FROM items"))).await;

    // Neither a failed nor a cancelled query keeps the only session in its transaction.
    let query = |sql: &str| postgres.query(ReadPoint::Linearizable, Statement::new(sql, []));
    query("SELECT missing FROM items").await.unwrap_err();
    for polls in 1..20 {
        let give_up = async {
            for _ in 0..polls {
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            rows = query("SELECT id FROM items") => drop(rows.unwrap()),
            () = give_up => {}
        }
    }
    write(&postgres, "INSERT INTO items VALUES (2)")
        .await
        .unwrap();

    let state = "SELECT (SELECT count(*) FROM pg_prepared_statements), \
        (SELECT count(*) FROM pg_listening_channels()), \
        (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()), \
        (SELECT count(*) FROM pg_settings WHERE source = 'session' \
         AND name NOT IN ('application_name', 'client_encoding', 'DateStyle', 'TimeZone'))";
    let mut psql = tokio::process::Command::from(server.command("psql"));
    let output = psql
        .args(["-XAt", "-c", state, &url])
        .output()
        .await
        .unwrap();
    assert_eq!(output.stdout, b"0|0|0|0\n", "{output:?}");
}

#[tokio::test]
async fn a_pooler_that_cannot_work_is_refused_with_the_fix() {
    for (settings, query, expected) in [
        ("pool_mode = statement", "", "pool_mode to transaction"),
        ("", "&password=wrong", "check the user name and password"),
        ("", "&options=-c%20geqo%3Doff", "remove `options`"),
    ] {
        let Some((server, pooler)) = start(settings) else {
            return;
        };
        let url = pooler.url(&server.create_database("")) + query;
        let error = connect(&url).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
