//! A process that stops while it holds the write lock, as a frontend in a lost region does.

use std::time::Duration;

use platform_postgres::testing::TestServer;
use storage_node_api::Metadata;
use storage_node_api::metadata::Statement;

use crate::{batch, connect, read, schema};

const ROWS_PER_BATCH: usize = 20;

/// Finds the write lock while its holder is between two statements.
const HELD_LOCK: &str = "SELECT classid || ', ' || objid FROM pg_locks JOIN pg_stat_activity USING (pid) \
    WHERE locktype = 'advisory' AND granted AND state = 'idle in transaction' AND datname = current_database() \
    AND query LIKE '%items%'";

#[test]
fn a_stalled_writer_loses_the_lock_before_others_give_up_and_then_repeats_its_batch() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let name = server.create_database("");
    // The writer runs only inside `block_on`.
    let mut process = tokio::runtime::Builder::new_current_thread();
    let process = process.enable_all().build().unwrap();
    let postgres = process.block_on(connect(&server.url(&name))).unwrap();
    let table = schema("CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY)");
    process.block_on(postgres.migrate(&table)).unwrap();
    let (stop, is_stopped) = tokio::sync::watch::channel(false);
    let writing = process.spawn(async move {
        let mut written = 0;
        while !*is_stopped.borrow() {
            let ids = written..written + ROWS_PER_BATCH;
            let rows = ids.map(|id| Statement::new(format!("INSERT INTO items VALUES ({id})"), []));
            postgres.execute(batch(rows.collect())).await.unwrap();
            written += ROWS_PER_BATCH;
        }
        (written, read(&postgres, "SELECT id FROM items").await.len())
    });
    let key = loop {
        process.block_on(async { tokio::time::sleep(Duration::from_millis(1)).await });
        assert!(!writing.is_finished());
        let key = server.sql(&name, HELD_LOCK);
        if !key.is_empty() {
            break key;
        }
    };

    // Another writer waits for five seconds.
    let lock = format!("SET lock_timeout = 5000; SELECT 'taken', pg_advisory_xact_lock({key})");
    assert!(server.sql(&name, &lock).contains("taken"));

    stop.send(true).unwrap();
    let (written, stored) = process.block_on(writing).unwrap();
    assert_eq!(stored, written);
}
