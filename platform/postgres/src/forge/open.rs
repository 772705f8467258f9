//! Opens the database that a forge uses, and refuses every other.

use std::sync::Arc;

use runtime::Runtime;
use storage_node_api::metadata::{ExecuteError, QueryError, Statement};
use storage_node_api::order::ReadError;
use storage_node_api::{Metadata, ReadPoint, Storage};

use super::ForgeStorage;
use super::copy::has_rows;
use super::record::{self, Record, State};
use crate::Postgres;

/// A database that is not the forge's, or cannot be checked.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// No database was named, but the forge uses PostgreSQL.
    #[error(
        "this forge keeps its metadata in {0}: name that database with --database or database.url"
    )]
    NeedsPostgres(String),
    /// A database was named, but the forge uses SQLite.
    #[error(
        "this forge keeps its metadata in SQLite: leave out --database and database.url, or move the metadata with `devflow admin migrate-database --to postgres`"
    )]
    NeedsSqlite,
    /// The forge uses another PostgreSQL database, or an older or newer copy of it.
    #[error("{given} does not hold this forge's metadata, which was placed in {expected}")]
    WrongDatabase {
        /// The database that was named.
        given: String,
        /// The forge's database, at the address that it had at first.
        expected: String,
    },
    /// The forge is new and the database is not.
    #[error(
        "{0} holds the metadata of another forge: start with that forge's data directory, or use an empty database"
    )]
    OtherForge(String),
    /// A transfer is running or was interrupted.
    #[error(
        "the metadata is being moved to {0}: if `devflow admin migrate-database` is not running, run it again to finish, or with --cancel"
    )]
    Moving(String),
    /// The cluster map could not be read.
    #[error(transparent)]
    Map(#[from] ReadError),
    /// The record could not be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The record could not be written.
    #[error(transparent)]
    Execute(#[from] ExecuteError),
}

impl ForgeStorage {
    /// Joins the storage tier with `postgres`, or with its own SQLite if there is none. A new forge
    /// adopts an empty PostgreSQL database.
    #[boxed::future]
    pub async fn open(
        tier: Arc<dyn Storage>,
        postgres: Option<Postgres>,
        runtime: Runtime,
    ) -> Result<Self, OpenError> {
        let (record, postgres) = match (settled_record(&*tier).await?, postgres) {
            (Some(record), None) => return Err(OpenError::NeedsPostgres(record.url)),
            (None, None) => return Ok(Self::on_sqlite(tier, runtime)),
            (Some(record), Some(postgres)) => (record, postgres),
            (None, Some(postgres)) => (adopt(&*tier, &postgres, &runtime).await?, postgres),
        };
        if stored_state(&postgres, &record, &runtime).await? != State::Active {
            return Err(OpenError::Moving("SQLite".to_owned()));
        }
        Ok(Self::on_postgres(tier, postgres, &record, runtime))
    }

    /// Reports why [`open`](Self::open) would refuse these databases, without writing to either.
    #[boxed::future]
    pub async fn verify(tier: &dyn Metadata, postgres: Option<&Postgres>) -> Result<(), OpenError> {
        let (record, postgres) = match (settled_record(tier).await?, postgres) {
            (None, None) => return Ok(()),
            (Some(record), None) => return Err(OpenError::NeedsPostgres(record.url)),
            (None, Some(_)) if has_users(tier).await? => return Err(OpenError::NeedsSqlite),
            (None, Some(postgres)) if has_users(postgres).await? => {
                return Err(OpenError::OtherForge(postgres.url().to_string()));
            }
            (None, Some(_)) => return Ok(()),
            (Some(record), Some(postgres)) => (record, postgres),
        };
        match Record::read(postgres, ReadPoint::Linearizable).await {
            Ok(Some(stored)) if stored.token == record.token => match stored.state {
                State::Active => Ok(()),
                _ => Err(OpenError::Moving("SQLite".to_owned())),
            },
            // A database that was never used lacks the table.
            Ok(_) | Err(QueryError::BadStatement { .. }) => Err(OpenError::WrongDatabase {
                given: postgres.url().to_string(),
                expected: record.url,
            }),
            Err(error) => Err(error.into()),
        }
    }
}

/// Reads the record in the storage tier, and fails during a transfer.
async fn settled_record(tier: &dyn Metadata) -> Result<Option<Record>, OpenError> {
    match Record::read(tier, ReadPoint::Linearizable).await? {
        Some(record) if record.state == State::Leaving => Err(OpenError::Moving(record.url)),
        Some(record) if record.state != State::External => {
            Err(OpenError::Moving("SQLite".to_owned()))
        }
        found => Ok(found),
    }
}

async fn has_users(database: &dyn Metadata) -> Result<bool, QueryError> {
    let select = Statement::new("SELECT id FROM users LIMIT 1", []);
    match database.query(ReadPoint::Linearizable, select).await {
        Err(QueryError::BadStatement { .. }) => Ok(false),
        result => Ok(!result?.rows.is_empty()),
    }
}

/// Returns the state of the PostgreSQL database, which must be the one that `record` names.
pub(super) async fn stored_state(
    postgres: &Postgres,
    record: &Record,
    runtime: &Runtime,
) -> Result<State, OpenError> {
    record::execute(postgres, record::create_table(), runtime).await?;
    match Record::read(postgres, ReadPoint::Linearizable).await? {
        Some(stored) if stored.token == record.token => Ok(stored.state),
        _ => Err(OpenError::WrongDatabase {
            given: postgres.url().to_string(),
            expected: record.url.clone(),
        }),
    }
}

/// Makes an empty database the one of a new forge, and returns the forge's record. Several
/// frontends may do this at once, and any of them may be killed.
async fn adopt(
    tier: &dyn Storage,
    postgres: &Postgres,
    runtime: &Runtime,
) -> Result<Record, OpenError> {
    if has_rows(tier).await? {
        return Err(OpenError::NeedsSqlite);
    }
    let (cluster, url) = (
        tier.map().await?.cluster.to_string(),
        postgres.url().to_string(),
    );
    let proposed = Record::new(State::Active, cluster, url.clone(), runtime);
    record::execute(postgres, record::create_table(), runtime).await?;
    if !has_rows(postgres).await? {
        record::commit(postgres, vec![proposed.insert(State::Active)], runtime).await?;
    }
    let stored = Record::read(postgres, ReadPoint::Linearizable).await?;
    let is_ours =
        |stored: &Record| stored.cluster == proposed.cluster && stored.state == State::Active;
    let stored = stored.filter(is_ours).ok_or(OpenError::OtherForge(url))?;
    record::execute(tier, record::create_table(), runtime).await?;
    record::commit(tier, vec![stored.insert(State::External)], runtime).await?;
    let record = Record::read(tier, ReadPoint::Linearizable).await?;
    record.ok_or(OpenError::NeedsSqlite)
}
