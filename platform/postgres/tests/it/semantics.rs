//! Behaviour that must equal SQLite's and that the conformance suite does not cover.

use std::time::Duration;

use futures_util::future::join_all;
use platform_postgres::testing::TestServer;
use runtime::Runtime;
use storage_node_api::limits::{BATCH_LIFETIME, BATCH_RETENTION};
use storage_node_api::metadata::{ExecuteError, Guard, Statement, Value, WatchCursor};
use storage_node_api::{Metadata, ReadPoint, Timestamp};
use storage_node_metadata::MemoryMetadata;

use crate::session::{Session, eventually};
use crate::{batch, connect, new_url, read, schema, write};

const TABLES: &str = "
CREATE TABLE items (
    id INTEGER NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    position BIGINT,
    text TEXT,
    body BLOB,
    CONSTRAINT items_key UNIQUE (name, position)
);
CREATE INDEX items_position ON items (position, id);
CREATE TABLE notes (id BIGINT NOT NULL PRIMARY KEY, item BIGINT NOT NULL REFERENCES items (id))";

const ROWS: &str = r"INSERT INTO items (id, name, position) VALUES (1, 'b', 20000), (2, 'B', NULL),
    (3, 'Ä', -9223372036854775807), (4, 'a\b', 0), (5000000000, '_a', NULL)";

fn queries() -> Vec<Statement> {
    let plain = [
        "SELECT name FROM items ORDER BY name",
        "SELECT lower(name), upper(name), length(name) FROM items WHERE name > 'B' ORDER BY 1",
        "SELECT id FROM items ORDER BY position, id",
        "SELECT id FROM items i ORDER BY i.position DESC, i.id DESC LIMIT 4",
        "SELECT id FROM items ORDER BY position NULLS LAST, id",
        "SELECT nullif(id, 3) AS id FROM items ORDER BY id",
        "SELECT i.id FROM items i LEFT JOIN notes n ON n.item = i.id ORDER BY n.id, i.id",
        "SELECT rank() OVER (ORDER BY position + 1 DESC) FROM items ORDER BY id",
        "SELECT sum(position), sum(id), sum(id - id), count(*) > 1, max(name) FROM items",
        "SELECT sum(position) FROM items WHERE id IN ()",
        "SELECT count(*) FROM items WHERE position NOT IN ()",
        "SELECT id FROM items WHERE id IN (SELECT ALL item FROM notes UNION SELECT 3) \
         OR name IN (SELECT ALL name FROM items WHERE id IN (SELECT ALL 4)) ORDER BY id",
        "SELECT position IN (SELECT ALL position FROM items WHERE id < 3), \
         position IN (SELECT ALL id FROM notes WHERE id < 0), id NOT IN (SELECT ALL 1) \
         FROM items ORDER BY id",
        r"SELECT id FROM items WHERE name LIKE 'a\' || lower('B') OR name LIKE 'ä'",
        "SELECT i.name FROM notes n CROSS JOIN items i ON i.id = n.item WHERE i.id > 0 ORDER BY i.position",
        "SELECT CAST('5000000000' AS INTEGER) -- a comment; $1",
    ];
    let optional = "SELECT id FROM items WHERE $1 IS NULL OR name = $1 ORDER BY id";
    let mut queries = Vec::from(plain.map(|sql| Statement::new(sql, [])));
    queries.extend([Value::Null, "b".into()].map(|name| Statement::new(optional, [name])));
    let values = [
        Value::Null,
        7_i64.into(),
        "12345678".into(),
        vec![1_u8; 8].into(),
    ];
    queries.extend(values.map(|value| Statement::new("SELECT $1", [value])));
    let list = "SELECT ? IN ($1, $2, $3, $4, $5), NOT ? IN ($1, $2, $3, $4, $5), ? NOT IN ($1, $2, $3, $4, $5) FROM items ORDER BY id";
    queries.push(Statement::new(
        list.replace('?', "position"),
        (0..5).map(Value::Integer),
    ));
    queries.push(Statement::new(
        list.replace('?', "name"),
        ["b", "ä", "", "_a", "b"].map(Value::from),
    ));
    let case = "SELECT CASE $1 WHEN 1 THEN 2 ELSE 3 END";
    queries.push(Statement::new(case, [Value::Null]));
    let text = "SELECT lower($1), substr($1, $2), substr($1, 1, $2)";
    queries.push(Statement::new(text, ["ÄBC".into(), 2_i64.into()]));
    queries
}

#[tokio::test]
async fn results_and_errors_equal_those_of_sqlite_in_a_database_with_a_linguistic_collation() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let name = server.create_database("TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'");
    assert_eq!(server.sql(&name, "SELECT 'a' < 'B'"), "t");
    let postgres = connect(&server.url(&name)).await.unwrap();
    let sqlite = MemoryMetadata::new(Runtime::real());
    for database in [&postgres as &dyn Metadata, &sqlite] {
        database.migrate(&schema(TABLES)).await.unwrap();
        write(database, ROWS).await.unwrap();
        write(database, "INSERT INTO notes AS n (id, item) VALUES (1, 1)")
            .await
            .unwrap();
    }
    for query in queries() {
        let expected = sqlite.query(ReadPoint::Stale, query.clone()).await.unwrap();
        let found = postgres.query(ReadPoint::Stale, query.clone()).await;
        assert_eq!(found, Ok(expected), "{query:?}");
    }
    for sql in [
        "INSERT INTO items (id, name) VALUES (1, 'x')",
        "INSERT INTO items (id, name, position) VALUES (9, 'b', 20000)",
        "UPDATE items SET name = NULL",
    ] {
        let expected = write(&sqlite, sql).await.unwrap_err();
        assert_eq!(write(&postgres, sql).await, Err(expected), "{sql}");
    }
    let index = server.sql(
        &name,
        "SELECT pg_get_indexdef('devflow.items_position'::regclass)",
    );
    assert!(index.ends_with("(\"position\" NULLS FIRST, id)"), "{index}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_processes_share_migrations_guards_retries_and_notifications() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let url = new_url(server);
    let processes = join_all((0..3).map(|_| async {
        let postgres = connect(&url).await.unwrap();
        postgres
            .migrate_module("items", &schema(TABLES))
            .await
            .unwrap();
        postgres
    }));
    let processes = processes.await;

    // Each batch keeps its row only if there are at most ten: write skew would admit more.
    let results = join_all(
        (0..60_u32)
            .zip(processes.iter().cycle())
            .map(|(id, process)| {
                let has_room =
                    Statement::new("SELECT 1 WHERE (SELECT count(*) FROM items) <= 10", []);
                let insert =
                    Statement::new("INSERT INTO items (id, name) VALUES ($1, '')", [id.into()]);
                process.execute(batch(vec![insert, has_room.guarded(Guard::Rows(1))]))
            }),
    );
    let results = results.await;
    let refusal = Err(ExecuteError::Guard {
        statement: 1,
        found: 0,
    });
    assert_eq!(
        results.iter().filter(|result| **result == refusal).count(),
        50
    );
    assert_eq!(
        read(&processes[0], "SELECT count(*) FROM items").await,
        [10_i64.into()]
    );

    let delete = Statement::new("DELETE FROM items RETURNING id", []);
    let delete = batch(vec![delete]).with_topics(["items"]);
    let results = join_all(
        processes
            .iter()
            .map(|process| process.execute(delete.clone())),
    )
    .await;
    let first = results[0].clone().unwrap();
    assert_eq!(first.results[0].rows.len(), 10);
    for (process, result) in processes.iter().zip(results) {
        assert_eq!(result.as_ref(), Ok(&first));
        let woken = process.watch("items", WatchCursor(0), Duration::from_secs(60));
        assert_eq!(woken.await, WatchCursor(first.token.index));
    }
}

#[tokio::test]
async fn outcomes_are_kept_by_time_and_the_clock_never_returns_to_a_forgotten_deadline() {
    const COUNT: &str = "SELECT count(*) FROM _devflow_outcomes";
    let Some(server) = TestServer::shared() else {
        return;
    };
    let url = new_url(server);
    let (postgres, mut session) = (connect(&url).await.unwrap(), Session::open(&url).await);
    let deadline = Runtime::real().clock.now().plus(BATCH_LIFETIME);
    let timely = batch(Vec::new()).with_deadline(deadline);
    let first = postgres.execute(timely.clone()).await.unwrap();

    // Many later outcomes displace none. Those whose retention has ended go.
    let ended = format!("_devflow_now() - {}", BATCH_RETENTION.as_millis() + 1);
    let fill = format!(
        "INSERT INTO _devflow_outcomes SELECT int4send(n), 0, \
         CASE WHEN n <= 20000 THEN _devflow_now() ELSE {ended} END, NULL, '' FROM generate_series(1, 23000) n"
    );
    session.run(&fill).await;
    let other = connect(&url).await.unwrap();
    eventually(async || {
        write(&other, "SELECT 1").await.unwrap();
        session.integer(COUNT).await.unwrap() < 21_000
    })
    .await;
    let kept = format!("{COUNT} WHERE token = 0");
    assert_eq!(session.integer(&kept).await.unwrap(), 20_000);
    assert_eq!(postgres.execute(timely.clone()).await, Ok(first));

    // The server's clock is an hour ahead for one deletion.
    let forget = "SELECT _devflow_forget(-3600000, 100000)";
    eventually(async || session.integer(forget).await.unwrap() > 0).await;
    let refusal = postgres.execute(timely).await;
    let is_later = |now: &Timestamp| *now > deadline;
    assert!(
        matches!(&refusal, Err(ExecuteError::Deadline { now, .. }) if is_later(now)),
        "{refusal:?}"
    );
}

#[tokio::test]
async fn a_dump_shows_one_snapshot_with_referenced_tables_first() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let postgres = connect(&new_url(server)).await.unwrap();
    let tables = "CREATE TABLE a (id BIGINT NOT NULL PRIMARY KEY);
        CREATE TABLE empty (id BIGINT NOT NULL PRIMARY KEY);
        CREATE TABLE b (id BIGINT NOT NULL PRIMARY KEY, name TEXT);
        ALTER TABLE a ADD COLUMN b BIGINT REFERENCES b (id);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2100)
        INSERT INTO b SELECT i, 'old' FROM n;
        INSERT INTO a VALUES (1, 1)";
    postgres.migrate(&schema(tables)).await.unwrap();
    let mut dump = postgres.dump().await.unwrap();
    assert_eq!(
        dump.migrations()[0].text_hash,
        schema(tables)[0].text_hash()
    );
    let mut pages = Vec::new();
    loop {
        write(&postgres, "UPDATE b SET name = 'new'").await.unwrap();
        write(&postgres, "DELETE FROM a").await.unwrap();
        let Some(page) = dump.next().await.unwrap() else {
            break;
        };
        assert!(!page.rows.concat().contains(&"new".into()));
        pages.push(format!("{} {}", page.table, page.rows.len()));
    }
    assert_eq!(pages, ["b 1000", "b 1000", "b 100", "a 1"]);
}
