//! A database in which a test can stop a batch half-way, and a connection of the test's own.

use std::time::Duration;

use platform_postgres::Postgres;
use platform_postgres::testing::TestServer;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};
use storage_node_api::Metadata;
use storage_node_api::metadata::{Batch, ExecuteError, Executed, Statement};

use crate::{connect, schema};

/// A batch stops at this statement during [`Database::while_paused`].
pub(crate) const PAUSE: &str = "DELETE FROM pauses";

const TRIGGER: &str = "CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
    WHILE NOT pg_try_advisory_xact_lock_shared(7) LOOP PERFORM pg_sleep(0.005); END LOOP; RETURN NULL; END $$; \
    CREATE TRIGGER pause BEFORE DELETE ON pauses EXECUTE FUNCTION pause()";

pub(crate) struct Session(PgConnection);

impl Session {
    pub(crate) async fn open(url: &str) -> Self {
        let mut session = Self(PgConnection::connect(url).await.unwrap());
        session.run("SET search_path = devflow").await;
        session
    }

    pub(crate) async fn run(&mut self, sql: &str) {
        self.0.execute(AssertSqlSafe(sql)).await.unwrap();
    }

    pub(crate) async fn integer(&mut self, sql: &str) -> sqlx::Result<i64> {
        self.0.fetch_one(AssertSqlSafe(sql)).await?.try_get(0)
    }

    /// Waits until another session of the database has this wait event.
    pub(crate) async fn await_event(&mut self, event: &str) {
        let count = format!(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = '{event}'"
        );
        eventually(async || self.integer(&count).await.unwrap() > 0).await;
    }
}

pub(crate) struct Database {
    pub(crate) postgres: Postgres,
    pub(crate) name: String,
    /// The URL without a pooler.
    pub(crate) url: String,
}

impl Database {
    pub(crate) async fn create(server: &TestServer, tables: &str) -> Self {
        let name = server.create_database("");
        let url = server.url(&name);
        let postgres = connect(&url).await.unwrap();
        let tables = format!("{tables}; CREATE TABLE pauses (id BIGINT NOT NULL PRIMARY KEY)");
        postgres.migrate(&schema(&tables)).await.unwrap();
        Session::open(&url).await.run(TRIGGER).await;
        Self {
            postgres,
            name,
            url,
        }
    }

    /// Commits a batch, and runs `meanwhile` while it is at [`PAUSE`].
    pub(crate) async fn while_paused(
        &self,
        batch: Batch,
        meanwhile: impl Future<Output = ()>,
    ) -> Result<Executed, ExecuteError> {
        let mut session = Session::open(&self.url).await;
        session.run("SELECT pg_advisory_lock(7)").await;
        let control = async {
            session.await_event("PgSleep").await;
            meanwhile.await;
            session.run("SELECT pg_advisory_unlock(7)").await;
        };
        tokio::join!(self.postgres.execute(batch), Box::pin(control)).0
    }
}

pub(crate) fn plain(sql: &str) -> Statement {
    Statement::new(sql, [])
}

/// Waits for a condition, for longer than any passing test needs.
pub(crate) async fn eventually(mut holds: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let wait = tokio::time::timeout(Duration::from_secs(60), wait);
    wait.await.unwrap();
}

/// Returns the value of `devflow_database_retries_total` for a cause.
pub(crate) fn retries(postgres: &Postgres, cause: &str) -> u64 {
    let (mut registry, mut text) = (Registry::default(), String::new());
    postgres.register_metrics(&mut registry);
    encode(&mut text, &registry).unwrap();
    let series = format!("devflow_database_retries_total{{cause=\"{cause}\"}} ");
    let value = text.lines().find_map(|line| line.strip_prefix(&series));
    value.unwrap().parse().unwrap()
}
