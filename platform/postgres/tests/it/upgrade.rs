//! Beside a frontend of 1.1.0, which a session plays with that release's statements.

use platform_postgres::testing::TestServer;
use storage_node_api::Metadata;
use storage_node_api::metadata::{ExecuteError, Guard};

use crate::session::{Database, Session, plain};
use crate::{batch, connect, write};

const TABLES: &str = "CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY)";

const ADD_TOPICS: &str = "ALTER TABLE _devflow_requests ADD COLUMN topics TEXT";
const BEGIN: &str =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT pg_advisory_xact_lock(1684371046, 1)";
const COMMIT: &str = "INSERT INTO _devflow_requests (sequence, id, outcome, topics) \
    SELECT coalesce(max(sequence), 0) + 1, int8send(count(*)), '', '' FROM _devflow_requests; COMMIT";
const READ_INDEX: &str = "SELECT coalesce(max(sequence), 0) FROM devflow._devflow_requests";

#[tokio::test]
async fn a_batch_that_waits_for_an_earlier_release_sees_what_that_commits() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let it = Database::create(server, TABLES).await;
    let (mut old, mut observer) = (Session::open(&it.url).await, Session::open(&it.url).await);
    old.run(ADD_TOPICS).await;
    old.run(BEGIN).await;
    old.run("INSERT INTO items VALUES (1)").await;
    let is_empty = plain("SELECT id FROM items").guarded(Guard::Rows(0));
    let first = batch(vec![is_empty, plain("INSERT INTO items VALUES (2)")]);
    let finish = async {
        observer.await_event("advisory").await;
        old.run(COMMIT).await;
    };
    let (outcome, ()) = tokio::join!(it.postgres.execute(first), Box::pin(finish));
    let (statement, found) = (0, 1);
    assert_eq!(outcome, Err(ExecuteError::Guard { statement, found }));

    // No idle connection keeps the lock.
    old.run("SET lock_timeout = '10s'").await;
    old.run(BEGIN).await;
    old.run(COMMIT).await;
}

#[tokio::test]
async fn an_earlier_release_cannot_take_a_standby_for_current() {
    let Some(primary) = TestServer::start_own() else {
        return;
    };
    let name = primary.create_database("");
    let url = primary.url(&name);
    let mut old = Session::open(&url).await;
    old.run("CREATE SCHEMA devflow").await;
    old.run(include_str!("../../src/setup.sql")).await;
    old.run(ADD_TOPICS).await;
    old.run(include_str!("../../src/forward.sql")).await;
    old.run(BEGIN).await;
    old.run(COMMIT).await;
    let before = old.integer(READ_INDEX).await.unwrap();

    let new = connect(&url).await.unwrap();
    write(&new, "SELECT 1").await.unwrap();
    let after = old.integer(READ_INDEX).await.unwrap();
    assert!(after > before, "a standby from before the upgrade lags");
    let standby = primary.start_standby();
    let mut remote = Session::open(&standby.url(&name)).await;
    remote.integer(READ_INDEX).await.unwrap_err();

    old.run(BEGIN).await;
    old.run(COMMIT).await;
    assert_eq!(old.integer(READ_INDEX).await.unwrap(), after + 1);
}
