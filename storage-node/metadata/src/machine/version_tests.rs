//! Behaviour that depends on the machine version.

use runtime::Runtime;
use storage_node_api::RequestId;
use storage_node_api::metadata::{Batch, ExecuteError, Metadata, Migration, Statement};

use crate::MemoryMetadata;
use crate::sql::schema;

const TABLES: &str = "
    CREATE TABLE a (id BIGINT NOT NULL PRIMARY KEY, v BIGINT, body TEXT);
    CREATE TABLE b (id TEXT NOT NULL PRIMARY KEY);
    CREATE TABLE c (id BIGINT NOT NULL PRIMARY KEY REFERENCES b (id) ON UPDATE CASCADE);
    CREATE TABLE d (id BIGINT NOT NULL PRIMARY KEY);
    INSERT INTO a (id) VALUES (1); INSERT INTO b VALUES ('1'); INSERT INTO c VALUES (1)";

fn step(number: u32, sql: &str) -> Migration {
    Migration {
        number,
        name: "step".to_owned(),
        sql: sql.to_owned(),
    }
}

/// One database as a cluster at version 13 and at version 14 use it.
async fn versions() -> (MemoryMetadata, MemoryMetadata) {
    let new = MemoryMetadata::new(Runtime::simulated(1).0);
    let old = new.at_machine_version(13);
    old.migrate(&[step(1, TABLES)]).await.unwrap();
    (old, new)
}

fn batch(id: u8, statement: Statement) -> Batch {
    Batch::new(RequestId([id; 16]), vec![statement])
}

#[tokio::test]
async fn the_rules_of_version_13_refuse_large_batches() {
    let (old, new) = versions().await;
    let large = batch(
        1,
        Statement::new("UPDATE a SET body = $1", ["x".repeat(1 << 16).into()]),
    );
    assert_eq!(
        old.execute(large.clone()).await,
        Err(ExecuteError::TooLarge)
    );
    new.execute(large).await.unwrap();
}

#[tokio::test]
async fn an_entry_is_judged_by_its_own_version_also_after_later_ones() {
    let (old, new) = versions().await;
    let set = Statement::new("UPDATE a SET body = $1", ["x".repeat(600 << 10).into()]);
    new.execute(batch(1, set)).await.unwrap();
    let double = Statement::new("UPDATE a SET body = body || body", []);
    let refused = new.execute(batch(2, double.clone())).await;
    assert!(
        matches!(refused, Err(ExecuteError::BadStatement { .. })),
        "{refused:?}"
    );
    old.execute(batch(3, double)).await.unwrap();
}

#[tokio::test]
async fn a_migration_scans_only_the_tables_that_it_changes() {
    let (old, new) = versions().await;
    // A value that a scan of `a` would find.
    let plant = "DROP TRIGGER _devflow_update_a; UPDATE a SET v = 'text'";
    new.machine()
        .store
        .lock()
        .connection
        .execute_batch(plant)
        .unwrap();
    let alter = |table| step(2, &format!("ALTER TABLE {table} ADD COLUMN w TEXT")).into_batch();
    for refused in [old.execute(alter("d")).await, new.execute(alter("a")).await] {
        let message = refused.unwrap_err().to_string();
        assert!(message.contains("table a would hold"), "{message}");
    }
    new.execute(alter("d")).await.unwrap();
}

#[tokio::test]
async fn a_mistyped_value_is_found_through_renames_and_foreign_keys() {
    let (_, new) = versions().await;
    for (sql, table) in [
        ("ALTER TABLE a ADD COLUMN w BIGINT DEFAULT 'text'", "a"),
        ("UPDATE a SET v = 'text'; ALTER TABLE a RENAME TO z", "z"),
        (
            "UPDATE a SET v = 'text'; DROP TABLE d; ALTER TABLE a RENAME TO d",
            "d",
        ),
        ("UPDATE b SET id = 'text'", "c"),
    ] {
        let refused = new.execute(step(2, sql).into_batch()).await;
        let message = refused.unwrap_err().to_string();
        assert!(
            message.contains(&format!("table {table} would hold")),
            "{sql}: {message}"
        );
    }
}

#[tokio::test]
async fn an_additive_migration_keeps_other_triggers_and_gives_the_state_of_earlier_releases() {
    let (_, new) = versions().await;
    let store = &new.machine().store;
    let schema_changes = || -> i64 {
        let connection = &store.lock().connection;
        connection
            .query_row("PRAGMA schema_version", [], |row| row.get(0))
            .unwrap()
    };
    let steps = [
        ("CREATE INDEX a_by_v ON a (v)", Some(1)),
        ("CREATE TABLE e (id BIGINT NOT NULL PRIMARY KEY)", Some(3)),
        ("ALTER TABLE A ADD COLUMN w TEXT", Some(5)),
        ("INSERT INTO E VALUES (1)", Some(4)),
        // The rows of `c` refer to those of `b`.
        ("UPDATE b SET id = id", Some(8)),
        ("ALTER TABLE a RENAME COLUMN w TO x", None),
        ("ALTER TABLE a DROP COLUMN x", None),
    ];
    for (number, (sql, expected)) in (2..).zip(steps) {
        let before = schema_changes();
        new.execute(step(number, sql).into_batch()).await.unwrap();
        if let Some(expected) = expected {
            assert_eq!(schema_changes() - before, expected, "{sql}");
        }
        // Earlier releases replace every trigger, and must arrive at the same hash.
        let connection = &store.lock().connection;
        let hash = super::state_hash(connection).unwrap();
        let tables = Vec::from_iter(schema::definitions(connection).unwrap().into_keys());
        schema::remove_triggers(connection, &tables).unwrap();
        schema::make_triggers(connection, &tables).unwrap();
        assert_eq!(super::state_hash(connection).unwrap(), hash, "{sql}");
    }
}
