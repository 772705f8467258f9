//! The one row, in either database, that says whether the database is in use.

use runtime::Runtime;
use storage_node_api::metadata::{
    Batch, ExecuteError, Guard, Migration, ModuleMigration, QueryError, Statement, Value,
};
use storage_node_api::{Metadata, ReadPoint, RequestId, Retry};

use crate::limits::{RECONNECT_DELAY, RETRY_TIMEOUT};

/// The table. Its row describes one installation, so backups and transfers leave it out.
pub(super) const TABLE: &str = "database_state";

const CREATE: &str = "CREATE TABLE database_state (
    id BIGINT NOT NULL PRIMARY KEY,
    state TEXT NOT NULL,
    token TEXT NOT NULL,
    cluster TEXT NOT NULL,
    url TEXT NOT NULL
)";

/// The state of a database. SQLite is in use when it has no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// In SQLite: its rows are current but read-only, and are being copied to PostgreSQL.
    Leaving,
    /// In SQLite: PostgreSQL is in use.
    External,
    /// In SQLite: its rows are being replaced by those of PostgreSQL.
    Returning,
    /// In PostgreSQL: it accepts writes.
    Active,
    /// In PostgreSQL: it is or was the source of a transfer.
    Retired,
    /// A state of a later release.
    Unknown,
}

impl State {
    const NAMES: [(Self, &str); 5] = [
        (Self::Leaving, "leaving"),
        (Self::External, "external"),
        (Self::Returning, "returning"),
        (Self::Active, "active"),
        (Self::Retired, "retired"),
    ];

    fn value(self) -> Value {
        let found = Self::NAMES.iter().find(|(state, _)| *state == self);
        found.map(|(_, name)| *name).into()
    }

    fn parse(text: &str) -> Self {
        let found = Self::NAMES.iter().find(|(_, name)| *name == text);
        found.map_or(Self::Unknown, |(state, _)| *state)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) state: State,
    /// Equal in the two databases of a forge, and new for each transfer to PostgreSQL.
    pub(super) token: String,
    /// The id of the forge's storage cluster.
    pub(super) cluster: String,
    /// The PostgreSQL URL without its password, for messages only.
    pub(super) url: String,
}

impl Record {
    pub(super) fn new(state: State, cluster: String, url: String, runtime: &Runtime) -> Self {
        let token = RequestId::random(&*runtime.random).to_string();
        Self {
            state,
            token,
            cluster,
            url,
        }
    }

    pub(super) async fn read(
        database: &dyn Metadata,
        point: ReadPoint,
    ) -> Result<Option<Self>, QueryError> {
        let select = Statement::new("SELECT state, token, cluster, url FROM database_state", []);
        let rows = match database.query(point, select).await {
            Err(error) if is_table_missing(&error) => return Ok(None),
            result => result?.rows,
        };
        Ok(rows.first().map(|row| {
            let text = |index: usize| row[index].as_text().unwrap_or_default().to_owned();
            Self {
                state: State::parse(&text(0)),
                token: text(1),
                cluster: text(2),
                url: text(3),
            }
        }))
    }

    /// Returns a statement that stores the record in this state, unless there is one already.
    pub(super) fn insert(&self, state: State) -> Statement {
        let texts = [&self.token, &self.cluster, &self.url].map(|text| text.as_str().into());
        Statement::new(
            "INSERT INTO database_state (id, state, token, cluster, url) \
             VALUES (1, $1, $2, $3, $4) ON CONFLICT DO NOTHING",
            [state.value()].into_iter().chain(texts),
        )
    }

    /// Returns a statement that changes the state, guarded by the token.
    pub(super) fn set(&self, state: State) -> Statement {
        let sql = "UPDATE database_state SET state = $1 WHERE token = $2";
        Statement::new(sql, [state.value(), self.token.as_str().into()]).guarded(Guard::Rows(1))
    }

    /// Returns a statement that fails unless the record is stored in this state.
    pub(super) fn require(&self, state: State) -> Statement {
        self.guarded("SELECT id", state)
    }

    /// Returns a statement that deletes the record, which must be in this state.
    pub(super) fn delete(&self, state: State) -> Statement {
        self.guarded("DELETE", state)
    }

    fn guarded(&self, verb: &str, state: State) -> Statement {
        let sql = format!("{verb} FROM database_state WHERE state = $1 AND token = $2");
        Statement::new(sql, [state.value(), self.token.as_str().into()]).guarded(Guard::Rows(1))
    }
}

/// Returns a statement that fails if there is a record.
pub(super) fn require_none() -> Statement {
    Statement::new("SELECT id FROM database_state", []).guarded(Guard::Rows(0))
}

/// Recognises SQLite's error. In PostgreSQL the table is created before it is read.
pub(super) fn is_table_missing(error: &QueryError) -> bool {
    matches!(error, QueryError::BadStatement { message } if message.contains("no such table"))
}

/// Returns the batch that creates the table unless it exists.
pub(super) fn create_table() -> Batch {
    let migration = Migration {
        number: 1,
        name: "state".to_owned(),
        sql: CREATE.to_owned(),
    };
    let module = "database".to_owned();
    ModuleMigration { module, migration }.into_batch()
}

/// Commits statements, retrying temporary failures.
pub(super) async fn commit(
    database: &dyn Metadata,
    statements: Vec<Statement>,
    runtime: &Runtime,
) -> Result<(), ExecuteError> {
    let id = RequestId::random(&*runtime.random);
    execute(database, Batch::new(id, statements), runtime).await
}

/// Commits a batch, retrying temporary failures.
pub(super) async fn execute(
    database: &dyn Metadata,
    batch: Batch,
    runtime: &Runtime,
) -> Result<(), ExecuteError> {
    let deadline = runtime.clock.monotonic() + RETRY_TIMEOUT;
    loop {
        let Err(error) = database.execute(batch.clone()).await else {
            return Ok(());
        };
        if error.retry() == Retry::Never || runtime.clock.monotonic() >= deadline {
            return Err(error);
        }
        runtime.clock.sleep(RECONNECT_DELAY).await;
    }
}
