//! Choosing a forge's database, and moving the metadata.

use std::sync::Arc;

use platform_postgres::testing::TestServer;
use platform_postgres::{ForgeStorage, OpenError, Transfer, TransferError};
use runtime::Runtime;
use storage_node_api::metadata::{ExecuteError, Migration, Statement};
use storage_node_api::{Metadata, Storage};
use storage_node_memory::MemoryStorage;
use tokio::sync::Notify;

use crate::pgbouncer::Pooler;
use crate::poolers::FORGETFUL;
use crate::session::Session;
use crate::{batch, connect, new_url, read, schema, write};

const BASE: &str = "CREATE TABLE users (id BIGINT NOT NULL PRIMARY KEY, name TEXT, photo BYTEA)";
const MODULE: &str = "CREATE TABLE notes (kind TEXT NOT NULL, \
    author BIGINT NOT NULL REFERENCES users (id), PRIMARY KEY (kind, author))";
const COUNT: &str = "SELECT count(*) FROM users";

struct Forge {
    tier: Arc<dyn Storage>,
    base: [Migration; 1],
}

impl Forge {
    fn new() -> Self {
        let tier = Arc::new(MemoryStorage::new(Runtime::real()));
        Self {
            tier,
            base: schema(BASE),
        }
    }

    /// Returns a forge on SQLite with 1,201 users, one of them large, and 1,200 notes.
    async fn filled() -> Self {
        let forge = Self::new();
        let tier = &*forge.tier;
        tier.migrate(&forge.base).await.unwrap();
        tier.migrate_module("notes", &schema(MODULE)).await.unwrap();
        let users = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1200) \
            INSERT INTO users (id, name) SELECT i, nullif('ü' || i, 'ü1100') FROM n";
        write(tier, users).await.unwrap();
        write(tier, "INSERT INTO notes SELECT 'note', id FROM users")
            .await
            .unwrap();
        let large = Statement::new(
            "INSERT INTO users VALUES (0, '', $1)",
            [vec![0_u8; 900 << 10].into()],
        );
        tier.execute(batch(vec![large])).await.unwrap();
        forge
    }

    async fn open(&self, url: Option<&str>) -> Result<ForgeStorage, OpenError> {
        let postgres = match url {
            Some(url) => Some(connect(url).await.unwrap()),
            None => None,
        };
        ForgeStorage::open(self.tier.clone(), postgres, Runtime::real()).await
    }

    fn transfer<'a>(&'a self, replace: bool, progress: &'a (dyn Fn(&str) + Sync)) -> Transfer<'a> {
        Transfer {
            tier: self.tier.clone(),
            migrations: &self.base,
            replace,
            progress,
            runtime: Runtime::real(),
        }
    }
}

macro_rules! assert_error {
    ($future:expr, $pattern:pat) => {
        let result = $future.await.map(drop);
        assert!(matches!(result, Err($pattern)), "{result:?}");
    };
}

#[tokio::test]
async fn a_new_forge_adopts_an_empty_database_and_then_refuses_all_others() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let (forge, url) = (Forge::new(), new_url(server));
    let (first, second) = tokio::join!(forge.open(Some(&url)), forge.open(Some(&url)));
    let (first, second) = (first.unwrap(), second.unwrap());
    assert_eq!(first.dump().await.unwrap().next().await, Ok(None));
    first.migrate(&forge.base).await.unwrap();
    write(&first, "INSERT INTO users (id) VALUES (1)")
        .await
        .unwrap();
    assert_eq!(read(&second, COUNT).await, [1_i64.into()]);

    assert_error!(forge.open(None), OpenError::NeedsPostgres(_));
    let empty = new_url(server);
    assert_error!(forge.open(Some(&empty)), OpenError::WrongDatabase { .. });
    let on_sqlite = Forge::filled().await;
    assert_error!(on_sqlite.open(Some(&empty)), OpenError::NeedsSqlite);
    // All forges in memory have the same cluster id.
    write(&first, "UPDATE database_state SET cluster = 'other'")
        .await
        .unwrap();
    let other = Forge::new();
    assert_error!(other.open(Some(&url)), OpenError::OtherForge(_));
}

#[tokio::test]
async fn the_metadata_moves_there_and_back_and_the_source_takes_no_more_writes() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let (forge, url) = (Forge::filled().await, new_url(server));
    let postgres = connect(&url).await.unwrap();
    let (plain, replacing) = (
        forge.transfer(false, &|_| {}),
        forge.transfer(true, &|_| {}),
    );
    let on_sqlite = forge.open(None).await.unwrap();
    on_sqlite.share().await;
    assert_error!(plain.to_sqlite(&postgres), TransferError::AlreadyThere(_));

    let rows = plain.to_postgres(&postgres).await.unwrap();
    assert_eq!(format!("{rows:?}"), r#"{"notes": 1200, "users": 1201}"#);
    assert_eq!(
        write(&on_sqlite, "DELETE FROM notes").await,
        Err(ExecuteError::NoLeader)
    );
    let full = batch(vec![Statement::new("DELETE FROM notes", []); 256]);
    assert_eq!(on_sqlite.execute(full).await, Err(ExecuteError::NoLeader));
    assert!(on_sqlite.dump().await.is_err());
    assert_error!(plain.to_postgres(&postgres), TransferError::AlreadyThere(_));
    assert_error!(plain.cancel(Some(&postgres)), TransferError::NotMoving);

    let on_postgres = forge.open(Some(&url)).await.unwrap();
    write(&on_postgres, "DELETE FROM notes WHERE author > 7")
        .await
        .unwrap();
    assert_error!(plain.to_sqlite(&postgres), TransferError::NotEmpty(_));
    assert_eq!(replacing.to_sqlite(&postgres).await.unwrap()["notes"], 7);
    assert_eq!(
        write(&on_postgres, "DELETE FROM notes").await,
        Err(ExecuteError::NoLeader)
    );
    on_postgres.moved().await;
    assert_error!(forge.open(Some(&url)), OpenError::NeedsSqlite);
    let back = forge.open(None).await.unwrap();
    assert_eq!(
        read(&back, "SELECT count(*) FROM notes").await,
        [7_i64.into()]
    );

    assert_error!(plain.to_postgres(&postgres), TransferError::NotEmpty(_));
    assert_eq!(replacing.to_postgres(&postgres).await.unwrap()["notes"], 7);
}

#[tokio::test]
async fn an_interrupted_move_is_finished_or_cancelled_and_a_faulty_copy_is_not_used() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let (forge, name) = (Forge::filled().await, server.create_database(""));
    let url = server.url(&name);
    let postgres = connect(&url).await.unwrap();
    let plain = forge.transfer(false, &|_| {});

    let tamper = |step: &str| {
        if step.starts_with("comparing") {
            server.sql(&name, "UPDATE devflow.users SET name = 'x' WHERE id = 9");
        }
    };
    let tampered = forge.transfer(false, &tamper);
    assert_error!(tampered.to_postgres(&postgres), TransferError::Mismatch(_));
    forge.open(None).await.unwrap();

    let halfway = Notify::new();
    let notify = |step: &str| {
        if step == "copying notes" {
            halfway.notify_one();
        }
    };
    let doomed = forge.transfer(true, &notify);
    let interrupt = async |is_leaving: bool| {
        tokio::select! {
            biased;
            () = halfway.notified() => {}
            moved = doomed.to_postgres(&postgres), if is_leaving => panic!("{moved:?}"),
            moved = doomed.to_sqlite(&postgres), if !is_leaving => panic!("{moved:?}"),
        }
        assert_error!(forge.open(None), OpenError::Moving(_));
        assert_error!(forge.open(Some(&url)), OpenError::Moving(_));
    };
    interrupt(true).await;
    plain.cancel(None).await.unwrap();
    forge.open(None).await.unwrap();
    interrupt(true).await;
    assert_eq!(plain.to_postgres(&postgres).await.unwrap()["notes"], 1200);

    interrupt(false).await;
    plain.cancel(Some(&postgres)).await.unwrap();
    let resumed = forge.open(Some(&url)).await.unwrap();
    write(&resumed, "INSERT INTO users (id) VALUES (-1)")
        .await
        .unwrap();
    interrupt(false).await;
    plain.to_sqlite(&postgres).await.unwrap();
    assert_eq!(
        read(&forge.open(None).await.unwrap(), COUNT).await,
        [1202_i64.into()]
    );
}

#[tokio::test]
async fn a_move_through_a_pooler_excludes_other_moves() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let Some(pooler) = Pooler::start(server, FORGETFUL) else {
        return;
    };
    let (forge, name) = (Forge::filled().await, server.create_database(""));
    let postgres = connect(&pooler.url(&name)).await.unwrap();
    let is_free = || server.sql(&name, "SELECT pg_try_advisory_lock(1684371046, 2)");
    let check = |step: &str| {
        if step.starts_with("comparing") {
            assert_eq!(is_free(), "f");
        }
    };
    let transfer = forge.transfer(true, &check);
    assert_eq!(
        transfer.to_postgres(&postgres).await.unwrap()["users"],
        1201
    );
    assert_eq!(transfer.to_sqlite(&postgres).await.unwrap()["users"], 1201);
}

#[tokio::test]
async fn a_move_includes_a_batch_that_was_running_when_it_began() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let (forge, url) = (Forge::new(), new_url(server));
    let storage = forge.open(Some(&url)).await.unwrap();
    storage.migrate(&forge.base).await.unwrap();
    let (mut running, mut observer) = (Session::open(&url).await, Session::open(&url).await);
    let begin = "BEGIN; SELECT pg_advisory_xact_lock_shared(1684371046, 1); \
        INSERT INTO users (id) VALUES (1)";
    running.run(begin).await;
    let finish = async {
        observer.await_event("advisory").await;
        running.run("COMMIT").await;
    };
    let (postgres, transfer) = (connect(&url).await.unwrap(), forge.transfer(true, &|_| {}));
    let (moved, ()) = tokio::join!(transfer.to_sqlite(&postgres), Box::pin(finish));
    moved.unwrap();
    assert_eq!(read(&*forge.tier, COUNT).await, [1_i64.into()]);
}
