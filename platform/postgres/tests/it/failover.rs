//! Several hosts, with a streaming standby that is promoted.

use std::time::Duration;

use futures_util::future::join_all;
use platform_postgres::Postgres;
use platform_postgres::testing::{PASSWORD, TestServer};
use storage_node_api::metadata::{Statement, WatchCursor};
use storage_node_api::{Metadata, Retry};

use crate::pgbouncer::Pooler;
use crate::poolers::FORGETFUL;
use crate::{batch, connect, read, schema, write};

const ITEMS: &str = "SELECT id FROM items ORDER BY id";

/// Joins URLs that differ only in their sockets.
pub(crate) fn join(database: &str, urls: [String; 2]) -> String {
    let [(first_port, first), (second_port, second)] = urls.each_ref().map(|url| {
        let (_, port) = url.split_once("localhost:").unwrap();
        (
            port.split_once('/').unwrap().0,
            url.split_once("?host=").unwrap().1,
        )
    });
    format!(
        "postgres://devflow:{PASSWORD}@/{database}?host={first},{second}&port={first_port},{second_port}"
    )
}

/// Notifications are missed until the subscription is back.
async fn assert_wakes_again(postgres: &Postgres) {
    for _ in 0..600 {
        let named = batch(Vec::new()).with_topics(["items"]);
        postgres.execute(named).await.unwrap();
        let woken = postgres.watch("items", WatchCursor(0), Duration::from_millis(200));
        if woken.await > WatchCursor(0) {
            return;
        }
    }
    panic!("no watcher was woken");
}

#[tokio::test]
async fn all_connections_skip_a_standby_and_follow_its_promotion() {
    let Some(primary) = TestServer::start_own() else {
        return;
    };
    let name = primary.create_database("");
    let standby = primary.start_standby();
    let poolers = [&standby, &primary].map(|server| Pooler::start(server, FORGETFUL));
    let [Some(standby_pooler), Some(primary_pooler)] = poolers else {
        return;
    };
    // Each commit now waits until the standby has it.
    primary.sql(&name, "ALTER SYSTEM SET synchronous_standby_names = '*'");
    primary.sql(&name, "SELECT pg_reload_conf()");
    for url in [standby.url(&name), standby_pooler.url(&name)] {
        let error = connect(&url).await.unwrap_err().to_string();
        assert!(error.contains("is a read-only standby"), "{error}");
    }
    let url = join(&name, [standby.url(&name), primary.url(&name)]);
    let direct = connect(&url).await.unwrap();
    let pooled = join(
        &name,
        [standby_pooler.url(&name), primary_pooler.url(&name)],
    );
    let pooled = connect(&pooled).await.unwrap();
    let table = schema("CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY)");
    direct.migrate(&table).await.unwrap();
    let insert = batch(vec![Statement::new("INSERT INTO items VALUES (1)", [])]);
    let first = direct.execute(insert.clone()).await.unwrap();
    for postgres in [&direct, &pooled] {
        join_all((0..4).map(|_| read(postgres, ITEMS))).await;
    }
    let queries = "SELECT count(*) FROM pg_stat_activity \
        WHERE usename = 'devflow' AND query LIKE '%items%'";
    assert_eq!(standby.sql(&name, queries), "0");

    primary.crash();
    drop(primary_pooler);
    let refused = write(&direct, "INSERT INTO items VALUES (2)").await;
    assert_ne!(refused.unwrap_err().retry(), Retry::Never);
    let error = connect(&url).await.unwrap_err().to_string();
    assert!(
        error.contains("standby") && error.contains("is running there"),
        "{error}"
    );

    standby.promote();
    for postgres in [&direct, &pooled] {
        assert_eq!(read(postgres, ITEMS).await, [1_i64.into()]);
        assert_eq!(postgres.execute(insert.clone()).await, Ok(first.clone()));
    }
    write(&direct, "INSERT INTO items VALUES (2)")
        .await
        .unwrap();
    write(&pooled, "INSERT INTO items VALUES (3)")
        .await
        .unwrap();

    // The old primary comes back without the new rows, and must get no connection.
    primary.start();
    for postgres in [&direct, &pooled] {
        for ids in join_all((0..4).map(|_| read(postgres, ITEMS))).await {
            assert_eq!(ids, [1_i64.into(), 2_i64.into(), 3_i64.into()]);
        }
        assert_wakes_again(postgres).await;
    }
}

#[tokio::test]
async fn read_write_skips_a_primary_that_refuses_writes() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let name = server.create_database("");
    let alter = format!("ALTER DATABASE {name} SET default_transaction_read_only = on");
    server.sql("postgres", &alter);
    let url = format!("{}&target_session_attrs=read-write", server.url(&name));
    let error = connect(&url).await.unwrap_err().to_string();
    assert!(error.contains("default_transaction_read_only"), "{error}");
}
