//! Moves a forge's metadata between SQLite and PostgreSQL.
//!
//! A transfer makes the source read-only, copies it, compares all rows, and then switches with one
//! write to SQLite's record. Until that write the source is complete and can be put back into use.

use std::collections::BTreeMap;
use std::sync::Arc;

use runtime::Runtime;
use sqlx::{AssertSqlSafe, Executor};
use storage_node_api::metadata::{ExecuteError, Guard, Migration, QueryError, Statement};
use storage_node_api::order::ReadError;
use storage_node_api::{Metadata, ReadPoint, Storage};

use super::OpenError;
use super::copy::{Target, compare, has_rows};
use super::open::stored_state;
use super::record::{self, Record, State};
use crate::catalog::Catalog;
use crate::connect::{Connection, LOCK_TRANSFER, LOCK_WRITES, Purpose, READ_COMMITTED};
use crate::failure::is_lock_timeout;
use crate::limits::LOCK_TIMEOUT;
use crate::sql::quote;
use crate::{ConnectError, Postgres};

/// A transfer that was refused or did not finish.
#[derive(Debug, thiserror::Error)]
pub enum TransferError {
    /// There is nothing to move.
    #[error("the metadata is already in {0}")]
    AlreadyThere(String),
    /// There is nothing to cancel.
    #[error("no move of the metadata is in progress")]
    NotMoving,
    /// The target has rows.
    #[error("{0} is not empty: add --replace to delete its rows")]
    NotEmpty(String),
    /// Another process holds the transfer lock.
    #[error("another `devflow admin migrate-database` is running on this database")]
    Running,
    /// The source has a migration that this release does not know.
    #[error("a newer release has migrated the database: move it with that release")]
    NewerSchema,
    /// The comparison failed.
    #[error("the rows of table {0} differ after copying: stop all frontends and try again")]
    Mismatch(String),
    /// Rows could not be inserted or deleted.
    #[error("write to table {table}")]
    Write {
        /// The table.
        table: String,
        /// The cause.
        source: ExecuteError,
    },
    /// The PostgreSQL database is not the forge's, or the opposite transfer is unfinished.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// PostgreSQL failed.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The cluster map could not be read.
    #[error(transparent)]
    Map(#[from] ReadError),
    /// A database could not be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// A migration or the record could not be written.
    #[error(transparent)]
    Execute(#[from] ExecuteError),
}

/// A move of the metadata. Either direction can be run again after an interruption.
pub struct Transfer<'a> {
    /// The storage tier, with its SQLite.
    pub tier: Arc<dyn Storage>,
    /// This release's base schema.
    pub migrations: &'a [Migration],
    /// Whether the rows of a target that is not empty are deleted.
    pub replace: bool,
    /// Receives a line for each step.
    pub progress: &'a (dyn Fn(&str) + Sync),
    /// The source of time and randomness.
    pub runtime: Runtime,
}

impl Transfer<'_> {
    /// Moves the metadata to PostgreSQL, and returns the row count of each table that has rows.
    #[boxed::future]
    pub async fn to_postgres(
        &self,
        postgres: &Postgres,
    ) -> Result<BTreeMap<String, u64>, TransferError> {
        let (sqlite, url): (&dyn Metadata, _) = (&*self.tier, postgres.url().to_string());
        let mut lock = lock(postgres).await?;
        let unfinished = match self.record().await? {
            Some(record) if record.state == State::External => {
                return Err(TransferError::AlreadyThere(record.url));
            }
            Some(record) if record.state != State::Leaving => {
                return Err(OpenError::Moving("SQLite".to_owned()).into());
            }
            unfinished => unfinished,
        };
        for database in [sqlite, postgres] {
            record::execute(database, record::create_table(), &self.runtime).await?;
        }
        let is_empty = match Record::read(postgres, ReadPoint::Linearizable).await? {
            Some(stored) => unfinished
                .as_ref()
                .is_some_and(|ours| ours.token == stored.token),
            None => !has_rows(postgres).await?,
        };
        if !is_empty && !self.replace {
            return Err(TransferError::NotEmpty(url));
        }
        drop_tables(&mut lock, postgres).await?;

        let cluster = self.tier.map().await?.cluster.to_string();
        let record = Record::new(State::Leaving, cluster, url, &self.runtime);
        let mut freeze = Vec::from_iter(unfinished.map(|old| old.delete(State::Leaving)));
        freeze.push(record.insert(State::Leaving).guarded(Guard::Rows(1)));
        record::commit(sqlite, freeze, &self.runtime).await?;
        let moved = async {
            record::execute(postgres, record::create_table(), &self.runtime).await?;
            self.commit(postgres, record.insert(State::Active)).await?;
            let rows = self
                .copy(sqlite, &self.target(postgres, &record, State::Active))
                .await?;
            self.commit(sqlite, record.set(State::External)).await?;
            Ok(rows)
        };
        let moved = moved.await;
        // The guard keeps this from undoing a switch whose response was lost.
        if moved.is_err()
            && self
                .commit(sqlite, record.delete(State::Leaving))
                .await
                .is_ok()
        {
            (self.progress)("the move failed; SQLite stays in use");
            drop(drop_tables(&mut lock, postgres).await);
        }
        moved
    }

    /// Moves the metadata to SQLite, and returns the row count of each table that has rows.
    #[boxed::future]
    pub async fn to_sqlite(
        &self,
        postgres: &Postgres,
    ) -> Result<BTreeMap<String, u64>, TransferError> {
        let sqlite: &dyn Metadata = &*self.tier;
        let _lock = lock(postgres).await?;
        let record = self.record().await?;
        let record = record.ok_or_else(|| TransferError::AlreadyThere("SQLite".to_owned()))?;
        if record.state == State::Leaving {
            return Err(OpenError::Moving(record.url).into());
        }
        stored_state(postgres, &record, &self.runtime).await?;
        if record.state != State::Returning && !self.replace && has_rows(sqlite).await? {
            let target = "SQLite, which kept its rows when the metadata left it,";
            return Err(TransferError::NotEmpty(target.to_owned()));
        }
        self.commit(sqlite, record.set(State::Returning)).await?;
        let moved = async {
            self.commit(postgres, record.set(State::Retired)).await?;
            wait_for_batches(postgres).await?;
            let target = self.target(sqlite, &record, State::Returning);
            target.clear().await?;
            let rows = self.copy(postgres, &target).await?;
            self.commit(sqlite, record.delete(State::Returning)).await?;
            Ok(rows)
        };
        let moved = moved.await;
        if moved.is_err() && self.keep_postgres(postgres, &record).await.is_ok() {
            (self.progress)("the move failed; PostgreSQL stays in use");
        }
        moved
    }

    /// Puts the source of an interrupted transfer back into use. `postgres` is needed only if it
    /// is the source.
    #[boxed::future]
    pub async fn cancel(&self, postgres: Option<&Postgres>) -> Result<(), TransferError> {
        let record = self.record().await?.ok_or(TransferError::NotMoving)?;
        if record.state == State::Leaving {
            return self
                .commit(&*self.tier, record.delete(State::Leaving))
                .await;
        }
        let postgres = postgres.ok_or_else(|| OpenError::NeedsPostgres(record.url.clone()))?;
        let _lock = lock(postgres).await?;
        let state = stored_state(postgres, &record, &self.runtime).await?;
        if (record.state, state) == (State::External, State::Active) {
            return Err(TransferError::NotMoving);
        }
        self.keep_postgres(postgres, &record).await
    }

    async fn keep_postgres(
        &self,
        postgres: &Postgres,
        record: &Record,
    ) -> Result<(), TransferError> {
        // This fails if the switch to SQLite has happened, so it comes first.
        self.commit(&*self.tier, record.set(State::External))
            .await?;
        self.commit(postgres, record.set(State::Active)).await
    }

    async fn copy(
        &self,
        source: &dyn Metadata,
        target: &Target<'_>,
    ) -> Result<BTreeMap<String, u64>, TransferError> {
        target.fill(source, self.migrations, self.progress).await?;
        (self.progress)("comparing the rows");
        compare(source, target.database).await
    }

    fn target<'t>(
        &'t self,
        database: &'t dyn Metadata,
        record: &Record,
        state: State,
    ) -> Target<'t> {
        Target {
            database,
            fence: record.require(state),
            runtime: &self.runtime,
        }
    }

    async fn record(&self) -> Result<Option<Record>, QueryError> {
        Record::read(&*self.tier, ReadPoint::Linearizable).await
    }

    async fn commit(
        &self,
        database: &dyn Metadata,
        statement: Statement,
    ) -> Result<(), TransferError> {
        Ok(record::commit(database, vec![statement], &self.runtime).await?)
    }
}

/// Returns a connection that excludes other transfers until it closes.
async fn lock(postgres: &Postgres) -> Result<Connection, TransferError> {
    let failed = |error| ConnectError::failed(postgres.url(), &error);
    let mut connection = postgres.connector.open(Purpose::Transactions).await?;
    let lock = format!(
        "SET LOCAL idle_in_transaction_session_timeout = 0; SET LOCAL lock_timeout = {}; \
         {LOCK_TRANSFER}",
        LOCK_TIMEOUT.as_millis()
    );
    match connection.begin(READ_COMMITTED, &lock).await {
        Ok(()) => Ok(connection),
        Err(error) if is_lock_timeout(&error) => Err(TransferError::Running),
        Err(error) => Err(failed(error).into()),
    }
}

/// Waits for the batches that are running. They may have passed the fence before it closed, and can still commit.
async fn wait_for_batches(postgres: &Postgres) -> Result<(), ConnectError> {
    let mut connection = postgres.connector.open(Purpose::Transactions).await?;
    let wait = async {
        connection.begin(READ_COMMITTED, LOCK_WRITES).await?;
        connection.commit().await
    };
    wait.await
        .map_err(|error| ConnectError::failed(postgres.url(), &error))
}

/// Returns the database to its state after the first connection.
async fn drop_tables(lock: &mut Connection, postgres: &Postgres) -> Result<(), ConnectError> {
    let mut connection = postgres.connector.open(Purpose::Transactions).await?;
    let drop_all = async {
        connection.begin(READ_COMMITTED, LOCK_WRITES).await?;
        for table in Catalog::load(&mut connection.raw).await?.tables {
            let statement = format!("DROP TABLE {} CASCADE", quote(&table.name));
            connection.raw.execute(AssertSqlSafe(statement)).await?;
        }
        let forget = "TRUNCATE _devflow_migrations, _devflow_module_migrations, _devflow_outcomes";
        connection.raw.execute(forget).await?;
        // If the lock was lost, the tables may be those of another transfer.
        lock.raw.execute("SELECT 1").await?;
        connection.commit().await
    };
    drop_all
        .await
        .map_err(|error| ConnectError::failed(postgres.url(), &error))
}
