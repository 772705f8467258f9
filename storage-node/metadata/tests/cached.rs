//! Cached query results follow every change of a replica's state.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

use std::sync::atomic::{AtomicI64, Ordering};
use std::thread;

use storage_node_api::RequestId;
use storage_node_api::metadata::{Batch, Migration, Statement, Value};
use storage_node_metadata::{Command, Reader, SqliteMachine};

fn apply(machine: &SqliteMachine, index: u64, batch: Batch) {
    let entry = (index, Some(Command::encode(batch).unwrap()));
    machine.apply(&[entry], &index.to_le_bytes()).unwrap();
}

/// Creates a table with one row, whose value is 0.
fn create(machine: SqliteMachine) -> SqliteMachine {
    let migration = Migration {
        number: 1,
        name: "t".to_owned(),
        sql: "CREATE TABLE t (id INTEGER PRIMARY KEY, v BIGINT); INSERT INTO t VALUES (1, 0)"
            .into(),
    };
    apply(&machine, 1, migration.into_batch());
    machine
}

fn set(machine: &SqliteMachine, value: u8) {
    let update = Statement::new("UPDATE t SET v = $1", [Value::Integer(value.into())]);
    let batch = Batch::new(RequestId([value; 16]), vec![update]);
    apply(machine, u64::from(value) + 1, batch);
}

fn select() -> Statement {
    Statement::new("SELECT v FROM t", [])
}

/// Reads the value as a storage node does.
fn get(reader: &Reader) -> i64 {
    let query = || reader.query_and_cache(select(), None).unwrap();
    let rows = reader.cached(&select()).unwrap_or_else(query);
    rows.rows[0][0].as_integer().unwrap()
}

#[test]
fn a_batch_and_a_snapshot_replace_cached_results() {
    let directory = tempfile::tempdir().unwrap();
    let source = create(SqliteMachine::in_memory().unwrap());
    set(&source, 9);
    let on_disk = SqliteMachine::open(directory.path().join("replica"));
    for machine in [SqliteMachine::in_memory(), on_disk] {
        let machine = create(machine.unwrap());
        let reader = machine.reader();
        assert_eq!(get(&reader), 0);
        assert_eq!(reader.cached(&select()), reader.query(&select()).ok());
        set(&machine, 1);
        assert_eq!(get(&reader), 1);

        let mut snapshot = source.snapshot().unwrap();
        let mut install = machine.begin_install().unwrap();
        while let Some(part) = snapshot.next(1 << 20).unwrap() {
            install.part(&part).unwrap();
        }
        assert_eq!(get(&reader), 1);
        install.finish(b"installed").unwrap();
        assert_eq!(get(&reader), 9);
    }
}

#[test]
fn concurrent_readers_never_see_an_older_value_than_was_written_or_read() {
    const LAST: u8 = 100;
    let directory = tempfile::tempdir().unwrap();
    let machine = create(SqliteMachine::open(directory.path().join("replica")).unwrap());
    let (reader, newest) = (machine.reader(), AtomicI64::new(0));
    let read_until_last = || {
        loop {
            let floor = newest.load(Ordering::SeqCst);
            let value = get(&reader);
            assert!(value >= floor, "read {value} after {floor}");
            if newest.fetch_max(value, Ordering::SeqCst) == i64::from(LAST) {
                break;
            }
            thread::yield_now();
        }
    };
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(read_until_last);
        }
        for value in 1..=LAST {
            set(&machine, value);
            newest.fetch_max(value.into(), Ordering::SeqCst);
        }
    });
}
