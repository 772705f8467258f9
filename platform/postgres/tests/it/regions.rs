//! A frontend in another region: forwarded writes, and reads from a real standby.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use git_id::HashKind;
use platform_postgres::testing::TestServer;
use platform_postgres::{ForgeStorage, Postgres};
use runtime::Runtime;
use storage_node_api::metadata::{QueryError, Rows, Statement, Value};
use storage_node_api::order::{Answer, Command, Query, ReadError, Request};
use storage_node_api::scope::{self, Location, Options, Reader, Readers, Scope};
use storage_node_api::{DedupDomain, Metadata, Order, ReadPoint, RepositoryId, RequestId, Slot};
use storage_node_memory::MemoryStorage;
use storage_node_metadata::suite;

use crate::failover::join;
use crate::pgbouncer::Pooler;
use crate::poolers::FORGETFUL;
use crate::session::eventually;
use crate::{connect, new_url, read, schema, write};

const TABLE: &str = "CREATE TABLE grants (id BIGINT NOT NULL PRIMARY KEY)";
const GRANTS: &str = "SELECT count(*) FROM grants";
const HOUR: Duration = Duration::from_secs(3600);

/// The storage tier's side of a scope, without any groups.
#[derive(Clone, Copy, Debug)]
struct Tier(Location);

impl Readers for Tier {
    fn reader(&self, _: Options) -> Arc<dyn Reader> {
        Arc::new(*self)
    }
    fn is_offline(&self) -> bool {
        false
    }
    fn location(&self) -> Location {
        self.0
    }
}

#[async_trait]
impl Reader for Tier {
    async fn query(&self, _: ReadPoint, _: Statement) -> Result<Rows, QueryError> {
        Err(QueryError::Unavailable)
    }
    async fn read(&self, _: Slot, _: ReadPoint, _: Query) -> Result<Answer, ReadError> {
        Ok(Answer::Unchanged)
    }
    fn prepare(&self) {}
    fn rounds(&self) -> u32 {
        0
    }
    fn is_stale(&self) -> bool {
        false
    }
    fn offline_age(&self) -> Option<Duration> {
        None
    }
    fn catch_up(&self) {}
    async fn is_ordered(&self) -> bool {
        true
    }
    async fn has_missed_content(&self) -> bool {
        false
    }
}

pub(crate) async fn connect_at(url: &str, location: Location) -> Postgres {
    let mut postgres = connect(url).await.unwrap();
    postgres.forward_writes(Arc::new(Tier(location)));
    postgres
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forwarded_batches_pass_the_conformance_suite() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let url = new_url(server);
    let _home = connect_at(&url, Location::Home).await;
    suite::cases(
        Arc::new(connect_at(&url, Location::Remote).await),
        &Runtime::real(),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_remote_frontend_commits_by_itself_only_without_one_at_home() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let Some(pooler) = Pooler::start(server, FORGETFUL) else {
        return;
    };
    let name = server.create_database("");
    let url = |application| format!("{}&application_name={application}", pooler.url(&name));
    let remote = connect_at(&url("remote"), Location::Remote).await;
    remote.migrate(&schema(TABLE)).await.unwrap();
    server.sql(
        &name,
        "ALTER TABLE devflow.grants ADD writer TEXT DEFAULT current_setting('application_name')",
    );
    write(&remote, "INSERT INTO grants (id) VALUES (1)")
        .await
        .unwrap();
    // In the other order, the last claim of a dropped frontend could still take the second batch.
    let _home = connect_at(&url("home"), Location::Home).await;
    let remote = connect_at(&url("remote"), Location::Remote).await;
    write(&remote, "INSERT INTO grants (id) VALUES (2)")
        .await
        .unwrap();
    assert_eq!(
        read(&remote, "SELECT writer FROM grants ORDER BY id").await,
        ["remote".into(), "home".into()]
    );
    assert_eq!(
        server.sql(&name, "SELECT count(*) FROM devflow._devflow_forwarded"),
        "0"
    );
}

async fn count_grants(storage: &ForgeStorage, reader: &Arc<dyn Reader>) -> i64 {
    let scope = Scope::until_first_write(Arc::clone(reader));
    let values: Vec<Value> = scope::enter(Some(scope), Box::pin(read(storage, GRANTS))).await;
    values[0].as_integer().unwrap()
}

struct Site {
    home: ForgeStorage,
    remote: ForgeStorage,
    readers: Arc<dyn Readers>,
    name: String,
    standby: TestServer,
    _primary: TestServer,
}

impl Site {
    async fn start() -> Option<Self> {
        let primary = TestServer::start_own()?;
        let (name, tier) = (
            primary.create_database(""),
            Arc::new(MemoryStorage::new(Runtime::real())),
        );
        let open = async |location| {
            ForgeStorage::open(
                tier.clone(),
                Some(connect_at(&primary.url(&name), location).await),
                Runtime::real(),
            )
            .await
            .unwrap()
        };
        let (home, remote) = (open(Location::Home).await, open(Location::Remote).await);
        home.migrate(&schema(TABLE)).await.unwrap();
        write(&home, "INSERT INTO grants VALUES (1)").await.unwrap();
        let standby = primary.start_standby();
        let readers = remote.use_standby(
            &standby.url(&name).parse().unwrap(),
            2,
            Arc::new(Tier(Location::Remote)),
        );
        Some(Self {
            home,
            remote,
            readers,
            name,
            standby,
            _primary: primary,
        })
    }

    fn reader(&self, max_age: Duration) -> Arc<dyn Reader> {
        self.readers.reader(Options {
            max_age,
            ..Options::default()
        })
    }

    async fn grants(&self, reader: &Arc<dyn Reader>) -> i64 {
        count_grants(&self.remote, reader).await
    }

    fn pause_replay(&self) {
        self.standby.sql(&self.name, "SELECT pg_wal_replay_pause()");
        let paused = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryPause'";
        while self.standby.sql(&self.name, paused) == "0" {}
    }

    /// Creates a repository at home, which the remote process and this reader then see.
    async fn read_new_content(&self, reader: &dyn Reader) {
        let runtime = Runtime::real();
        let id = RepositoryId::in_slot(Slot(1), &*runtime.random);
        let command = Command::CreateRepository {
            id,
            hash: HashKind::Sha1,
            head: git_id::RefName::new("refs/heads/main").unwrap(),
            domain: DedupDomain(0),
        };
        let request = Request {
            id: RequestId::random(&*runtime.random),
            time: runtime.clock.now(),
            command,
        };
        self.home.propose(id.slot(), request).await.unwrap();
        self.remote
            .read(id.slot(), ReadPoint::Stale, Query::Repository(id))
            .await
            .unwrap();
        reader
            .read(id.slot(), ReadPoint::Stale, Query::Repository(id))
            .await
            .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_serves_scopes_and_one_that_lags_breaks_no_guarantee() {
    let Some(site) = Site::start().await else {
        return;
    };
    write(&site.home, "INSERT INTO grants VALUES (2)")
        .await
        .unwrap();
    let exact = site.reader(Duration::ZERO);
    for _ in 0..3 {
        assert_eq!(site.grants(&exact).await, 2);
    }
    assert_eq!(
        exact.rounds(),
        1,
        "only the confirmation goes to the primary"
    );

    site.pause_replay();
    let (revoked, writer) = (site.reader(HOUR), site.reader(HOUR));
    assert_eq!(
        [site.grants(&revoked).await, site.grants(&writer).await],
        [2, 2]
    );
    write(&site.home, "DELETE FROM grants").await.unwrap();
    assert!(
        revoked.is_ordered().await,
        "old rows may go with old content"
    );
    write(&site.remote, "INSERT INTO grants VALUES (3)")
        .await
        .unwrap();
    assert_eq!(
        site.grants(&writer).await,
        1,
        "a process sees its own write"
    );
    site.read_new_content(&*revoked).await;
    assert!(
        !revoked.is_ordered().await,
        "new content needs the revocation before it"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_primary_serves_while_the_standby_is_behind_down_or_promoted() {
    let Some(site) = Site::start().await else {
        return;
    };
    let read = async || {
        let reader = site.reader(Duration::ZERO);
        (site.grants(&reader).await, reader.rounds())
    };
    site.pause_replay();
    write(&site.home, "INSERT INTO grants VALUES (2)")
        .await
        .unwrap();
    assert_eq!(read().await, (2, 2));
    site.standby.crash();
    assert_eq!(read().await, (2, 2));
    site.standby.start();
    let returned = async {
        while read().await != (2, 1) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), returned)
        .await
        .unwrap();
    site.standby.promote();
    site.standby.sql(&site.name, "DELETE FROM devflow.grants");
    assert_eq!(read().await, (2, 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_standby_that_has_followed_a_failover_is_used_after_it() {
    let Some(primary) = TestServer::start_own() else {
        return;
    };
    let (name, runtime) = (primary.create_database(""), Runtime::real());
    let tier = Arc::new(MemoryStorage::new(runtime.clone()));
    let open = async |url: &str| {
        let postgres = connect(url).await.unwrap();
        let storage = ForgeStorage::open(tier.clone(), Some(postgres), runtime.clone());
        storage.await.unwrap()
    };
    let home = open(&primary.url(&name)).await;
    home.migrate(&schema(TABLE)).await.unwrap();
    let successor = primary.start_standby();
    successor.crash();
    // The regional standby gets further in the log than the successor will.
    primary.sql(
        "postgres",
        "CREATE TABLE filler AS SELECT generate_series(1, 10000)",
    );
    let stranded = primary.start_standby();
    let remote = open(&join(&name, [primary.url(&name), successor.url(&name)])).await;
    let use_standby = |storage: &ForgeStorage, standby: &TestServer| {
        let url = standby.url(&name).parse().unwrap();
        storage.use_standby(&url, 2, Arc::new(Tier(Location::Remote)))
    };
    let read = async |storage: &ForgeStorage, readers: &dyn Readers| {
        let reader = readers.reader(Options::default());
        (count_grants(storage, &reader).await, reader.rounds())
    };
    let readers = use_standby(&remote, &stranded);
    eventually(async || read(&remote, &*readers).await == (0, 1)).await;

    primary.crash();
    successor.start();
    successor.promote();
    let home = open(&successor.url(&name)).await;
    write(&home, "INSERT INTO grants VALUES (1)").await.unwrap();
    for _ in 0..2 {
        assert_eq!(read(&remote, &*readers).await, (1, 2));
    }

    let follower = successor.start_standby();
    let readers = use_standby(&home, &follower);
    eventually(async || read(&home, &*readers).await == (1, 1)).await;
}
