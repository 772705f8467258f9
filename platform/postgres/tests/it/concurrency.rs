//! Batches at the same time, which must act as if they ran one after another.

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::join_all;
use platform_postgres::Postgres;
use platform_postgres::testing::TestServer;
use storage_node_api::Metadata;
use storage_node_api::metadata::{ExecuteError, Guard, Statement, Value, WatchCursor};
use storage_node_api::scope::Location;

use crate::pgbouncer::Pooler;
use crate::poolers::FORGETFUL;
use crate::regions::connect_at;
use crate::session::{Database, PAUSE, Session, eventually, plain, retries};
use crate::{batch, connect, read, write};

const TABLES: &str = "
CREATE TABLE counters (id BIGINT NOT NULL PRIMARY KEY, value BIGINT NOT NULL);
INSERT INTO counters VALUES (1, 0), (2, 0);
CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY);
CREATE TABLE events (id BIGINT NOT NULL PRIMARY KEY, position BIGINT NOT NULL);
CREATE INDEX events_position ON events (position);
CREATE TABLE blobs (id BIGINT NOT NULL PRIMARY KEY, name TEXT, size BIGINT, UNIQUE (name));
CREATE TABLE names (id BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL);
CREATE UNIQUE INDEX names_lower ON names (lower(name))";

const ADD: &str = "UPDATE counters SET value = value + 1 WHERE id = 1";
const VALUES: &str = "SELECT value FROM counters ORDER BY id";
const FIRST_GUARD: ExecuteError = ExecuteError::Guard {
    statement: 0,
    found: 0,
};
const LONG: Duration = Duration::from_secs(60);

async fn start() -> Option<Database> {
    Some(Database::create(TestServer::shared()?, TABLES).await)
}

/// Returns a guard that holds until [`ADD`] has run.
fn before_add() -> Statement {
    plain("SELECT 1 FROM counters WHERE id = 1 AND value = 0").guarded(Guard::Rows(1))
}

/// Lets many more batches than there are connections wait for one row. `committer` runs those of `sender`.
async fn write_beside_a_locked_row(url: &str, sender: &Postgres, committer: &Postgres) {
    const WAITERS: u32 = 50;
    let mut operator = Session::open(url).await;
    operator
        .run("BEGIN; SELECT FROM counters WHERE id = 1 FOR UPDATE")
        .await;
    let returned = Cell::new(0);
    let waiters = join_all((0..WAITERS).map(|_| async {
        let add = batch(vec![plain(ADD)]);
        while let Err(error) = sender.execute(add.clone()).await {
            assert_eq!(error, ExecuteError::NoLeader);
            returned.set(returned.get() + 1);
        }
    }));
    let others = async {
        eventually(async || retries(committer, "locked_row") >= u64::from(WAITERS)).await;
        for _ in 0..10 {
            let add = "UPDATE counters SET value = value + 1 WHERE id = 2";
            write(sender, add).await.unwrap();
        }
        assert_eq!(returned.get(), 0, "others passed only as waiters gave up");
        operator.run("COMMIT").await;
    };
    tokio::join!(waiters, Box::pin(others));
    assert_eq!(read(sender, VALUES).await, [WAITERS, 10].map(Value::from));
}

#[tokio::test]
async fn a_locked_row_holds_up_no_other_batch_however_many_wait_for_it() {
    let Some(it) = start().await else { return };
    write_beside_a_locked_row(&it.url, &it.postgres, &it.postgres).await;
}

#[tokio::test]
async fn a_locked_row_holds_up_no_other_forwarded_batch() {
    let Some(it) = start().await else { return };
    let home = connect_at(&it.url, Location::Home).await;
    let remote = connect_at(&it.url, Location::Remote).await;
    write_beside_a_locked_row(&it.url, &remote, &home).await;
}

/// Adds events and numbers them from two processes, while a follower reads them by their numbers.
async fn number_events(url: &str) -> u64 {
    const EVENTS: u32 = 60;
    let processes = [connect(url).await.unwrap(), connect(url).await.unwrap()];
    let writers = (0..EVENTS).zip(processes.iter().cycle());
    let writers = join_all(writers.map(async |(id, process)| {
        let insert = format!("INSERT INTO events VALUES ({id}, 0)");
        write(process, &insert).await.unwrap();
        let number = "UPDATE events SET position = (SELECT max(position) FROM events) + 1 \
            WHERE position = 0 AND id = $1";
        let number = Statement::new(number, [id.into()]).guarded(Guard::Rows(1));
        process.execute(batch(vec![number])).await.unwrap();
        let append = plain("INSERT INTO items SELECT coalesce(max(id), 0) + 1 FROM items");
        let has_room = plain("SELECT 1 FROM items WHERE id > 25").guarded(Guard::Rows(0));
        match process.execute(batch(vec![append, has_room])).await {
            Ok(_) => true,
            Err(ExecuteError::Guard { statement: 1, .. }) => false,
            Err(error) => panic!("{error:?}"),
        }
    }));
    let mut cursor = 0_u32;
    let follower = eventually(async || {
        let next = format!("SELECT position FROM events WHERE position > {cursor} ORDER BY 1");
        for position in read(&processes[0], &next).await {
            cursor += 1;
            assert_eq!(position, cursor.into());
        }
        cursor == EVENTS
    });
    let (appended, ()) = tokio::join!(writers, Box::pin(follower));
    assert_eq!(appended.into_iter().filter(|it| *it).count(), 25);
    retries(&processes[0], "conflict")
}

#[tokio::test]
async fn numbers_are_in_commit_order_and_guards_hold() {
    let Some(it) = start().await else { return };
    number_events(&it.url).await;
}

#[tokio::test]
async fn forced_conflicts_reach_no_caller() {
    let Some(it) = start().await else { return };
    let force = format!(
        "ALTER DATABASE {} SET devflow.test_conflict_rate = 0.5",
        it.name
    );
    TestServer::shared().unwrap().sql("postgres", &force);
    let postgres = connect(&it.url).await.unwrap();
    for _ in 0..40 {
        write(&postgres, ADD).await.unwrap();
    }
    assert!(retries(&postgres, "conflict") > 0);
    assert_eq!(read(&postgres, VALUES).await, [40, 0].map(Value::Integer));
    number_events(&it.url).await;
}

#[tokio::test]
async fn a_batch_that_keeps_conflicting_does_not_make_others_wait_for_a_slow_one() {
    let Some(it) = start().await else { return };
    let url = format!("{}&options=-c%20devflow.test_conflict_rate%3D1", it.url);
    let unlucky = connect(&url).await.unwrap();
    let outcome = it.while_paused(batch(vec![plain(PAUSE)]), async {
        let conflicts = async {
            loop {
                write(&unlucky, "SELECT 1").await.unwrap_err();
            }
        };
        // The sixth attempt waits for the exclusive lock.
        let others = eventually(async || {
            write(&it.postgres, ADD).await.unwrap();
            retries(&unlucky, "conflict") > 6
        });
        tokio::select! {
            () = Box::pin(conflicts) => {}
            () = Box::pin(others) => {}
        }
    });
    outcome.await.unwrap();
}

#[tokio::test]
async fn a_repeat_of_a_batch_that_is_in_flight_has_the_same_outcome() {
    let Some(it) = start().await else { return };
    let other = connect(&it.url).await.unwrap();
    let add = batch(vec![plain(&format!("{ADD} RETURNING value")), plain(PAUSE)]);
    let (start, started) = tokio::sync::oneshot::channel();
    let repeat = async {
        started.await.unwrap();
        other.execute(add.clone()).await
    };
    let first = it.while_paused(add.clone(), async {
        start.send(()).unwrap();
        eventually(async || retries(&other, "locked_row") > 0).await;
    });
    let (first, repeat) = tokio::join!(Box::pin(first), repeat);
    assert_eq!(Ok(first.unwrap()), repeat);
    assert_eq!(read(&other, VALUES).await, [1, 0].map(Value::Integer));
}

#[tokio::test]
async fn a_key_that_the_snapshot_lacks_does_not_hide_an_earlier_refusal() {
    let Some(it) = start().await else { return };
    let insert = || plain("INSERT INTO items VALUES (1)");
    let late = batch(vec![before_add(), plain(PAUSE), insert()]);
    let outcome = it.while_paused(late, async {
        let early = batch(vec![plain(ADD), insert()]);
        it.postgres.execute(early).await.unwrap();
    });
    assert_eq!(outcome.await, Err(FIRST_GUARD));
}

#[tokio::test]
async fn no_batch_commits_on_a_guard_that_a_query_has_seen_broken() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let pooler = Pooler::start(server, FORGETFUL);
    for pooler in [None].into_iter().chain(pooler.as_ref().map(Some)) {
        let it = Database::create(server, TABLES).await;
        let url = pooler.map_or(it.url.clone(), |pooler| pooler.url(&it.name));
        let other = connect(&url).await.unwrap();
        let insert = plain("INSERT INTO items VALUES (1)");
        let late = batch(vec![before_add(), plain(PAUSE), insert]);
        let outcome = it.while_paused(late, async {
            write(&other, ADD).await.unwrap();
            assert_eq!(read(&other, "SELECT id FROM items").await, []);
        });
        assert_eq!(outcome.await, Err(FIRST_GUARD));
    }
}

#[tokio::test]
async fn a_row_that_an_insert_has_skipped_is_not_deleted_as_unused() {
    let Some(it) = start().await else { return };
    for ensure in [
        "INSERT INTO blobs (id, name) VALUES ($1, NULL) ON CONFLICT DO NOTHING",
        "INSERT INTO blobs (id, name) VALUES ($1 + 8, 'a') ON CONFLICT DO NOTHING",
        "INSERT INTO blobs AS b (id) VALUES (5), ($1), (5) ON CONFLICT (id) DO NOTHING RETURNING id",
        "INSERT INTO blobs (id) SELECT id FROM counters WHERE id = $1 ON CONFLICT (id) DO NOTHING",
        "WITH one (id) AS (SELECT $1) INSERT INTO blobs (id, name) SELECT id, NULL FROM one WHERE true \
         ON CONFLICT DO NOTHING",
        "INSERT INTO blobs VALUES ($1, 'a', 0) ON CONFLICT DO NOTHING",
        "INSERT INTO names (id, name) VALUES ($1 + 8, 'A') ON CONFLICT DO NOTHING",
    ] {
        let table = if ensure.contains("blobs") {
            "blobs"
        } else {
            "names"
        };
        let reset = format!(
            "DELETE FROM items; DELETE FROM {table}; INSERT INTO {table} (id, name) VALUES (1, 'a')"
        );
        Session::open(&it.url).await.run(&reset).await;
        let refer = plain("INSERT INTO items VALUES (1)");
        let ensured = Statement::new(ensure, [1_i64.into()]);
        let outcome = it.while_paused(batch(vec![ensured, plain(PAUSE), refer]), async {
            let collect =
                format!("DELETE FROM {table} WHERE id = 1 AND NOT EXISTS (SELECT 1 FROM items)");
            write(&it.postgres, &collect).await.unwrap();
        });
        outcome.await.unwrap();
        let kept = format!("SELECT count(*) FROM {table} WHERE id <> 5");
        assert_eq!(read(&it.postgres, &kept).await, [1_i64.into()], "{ensure}");
    }
}

#[tokio::test]
async fn a_batch_that_commits_after_a_later_one_wakes_watchers() {
    let Some(it) = start().await else { return };
    let pooler = Pooler::start(TestServer::shared().unwrap(), FORGETFUL);
    let mut urls = vec![it.url.clone()];
    urls.extend(pooler.as_ref().map(|pooler| pooler.url(&it.name)));
    for url in urls {
        let (watcher, mut cursor) = (connect(&url).await.unwrap(), WatchCursor(0));
        let slow = batch(vec![plain(PAUSE)]).with_topics(["items"]);
        let outcome = it.while_paused(slow, async {
            let quick = batch(Vec::new()).with_topics(["items"]);
            it.postgres.execute(quick).await.unwrap();
            cursor = watcher.watch("items", cursor, LONG).await;
        });
        outcome.await.unwrap();
        assert!(watcher.watch("items", cursor, LONG).await > cursor);
    }
}
