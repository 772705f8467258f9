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
    let query = || reader.query_and_cache(select(), None).unwrap().0;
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

const FAMILY: &str = "CREATE TABLE child (id INTEGER PRIMARY KEY, t BIGINT REFERENCES t (id) ON DELETE CASCADE);
    CREATE TABLE grandchild (id INTEGER PRIMARY KEY, child BIGINT REFERENCES child (id) ON DELETE SET NULL)";

fn migrate(machine: &SqliteMachine, number: u32, sql: &'static str) {
    let migration = Migration {
        number,
        name: number.to_string(),
        sql: sql.into(),
    };
    apply(machine, 1, migration.into_batch());
}

fn execute(machine: &SqliteMachine, id: u8, sql: &str) {
    apply(
        machine,
        id.into(),
        Batch::new(RequestId([id; 16]), vec![Statement::new(sql, [])]),
    );
}

#[test]
fn a_write_keeps_the_results_of_other_tables() {
    let machine = create(SqliteMachine::in_memory().unwrap());
    migrate(&machine, 2, FAMILY);
    get(&machine.reader());
    execute(&machine, 1, "INSERT INTO child VALUES (1, 1)");
    execute(&machine, 2, "UPDATE t SET v = 1 WHERE id = 7");
    assert!(machine.reader().cached(&select()).is_some());
}

#[test]
fn every_way_to_write_a_table_outdates_every_way_to_read_it() {
    let mut queries = vec![
        "SELECT count(*) FROM child",
        "SELECT child FROM \"GrandChild\"",
        "SELECT 1 WHERE EXISTS (SELECT 1 FROM child)",
        "SELECT t.v FROM t JOIN child USING (id)",
        "SELECT t.v FROM t NATURAL JOIN child",
        "SELECT t.v FROM t, child",
        "SELECT count(*) FROM (SELECT 1 FROM child UNION ALL SELECT 1 FROM grandchild) AS u",
        "WITH c AS (SELECT 1 AS one FROM child) SELECT one FROM c",
    ];
    let writes = [
        "INSERT INTO t VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET v = v + 1",
        "WITH n AS (SELECT 1 AS n) INSERT INTO CHILD SELECT n, n FROM n RETURNING id",
        "INSERT INTO grandchild VALUES (1, 1)",
        "INSERT INTO t VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET v = v + 1",
        "DELETE FROM t",
        "DELETE FROM grandchild",
    ];
    let directory = tempfile::tempdir().unwrap();
    let machine = create(SqliteMachine::open(directory.path()).unwrap());
    migrate(&machine, 2, FAMILY);
    let (reader, mut hits) = (machine.reader(), 0);
    for (id, write) in (0..30).zip(writes.iter().cycle()) {
        if id == 18 {
            migrate(
                &machine,
                3,
                "CREATE VIEW joined AS SELECT t.v FROM t JOIN child USING (id)",
            );
            queries.push("SELECT v FROM joined");
        }
        execute(&machine, id, write);
        for query in queries.iter().map(|it| Statement::new(*it, [])) {
            let (cached, rows) = (
                reader.cached(&query),
                reader.query_and_cache(query.clone(), None).unwrap().0,
            );
            hits += usize::from(cached.is_some());
            assert!(
                cached.is_none_or(|it| it == rows),
                "{} after {write}",
                query.sql
            );
        }
    }
    assert!(hits > 30, "{hits}");
}

#[test]
fn a_kept_statement_learns_of_a_new_cascade() {
    let machine = create(SqliteMachine::in_memory().unwrap());
    (1..4).for_each(|id| execute(&machine, id, "DELETE FROM t WHERE v = 9"));
    migrate(&machine, 2, FAMILY);
    execute(&machine, 4, "INSERT INTO child VALUES (1, 1)");
    set(&machine, 9);
    let children = Statement::new("SELECT id FROM child", []);
    assert_eq!(
        machine
            .reader()
            .query_and_cache(children.clone(), None)
            .unwrap()
            .0
            .rows
            .len(),
        1
    );
    execute(&machine, 5, "DELETE FROM t WHERE v = 9");
    assert_eq!(machine.reader().cached(&children), None);
}
