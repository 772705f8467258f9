//! Opens connections, checks the server and creates the schema `devflow`.

use std::io;
use std::time::Duration;

use sqlx::postgres::PgPoolOptions;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, PgPool};

use crate::DatabaseUrl;
use crate::limits::{CONNECT_TIMEOUT, MIN_SERVER_VERSION, STATEMENT_TIMEOUT};

/// Begins a write transaction. Each statement gets a new snapshot, and so sees everything that
/// earlier holders of the write lock committed.
pub(crate) const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

/// Takes the lock that orders all writes. The first key is `devf` in ASCII.
pub(crate) const LOCK_WRITES: &str = "SELECT pg_advisory_xact_lock(1684371046, 1)";

/// Takes the lock that a transfer holds until its connection closes.
pub(crate) const LOCK_TRANSFER: &str = "SELECT pg_advisory_lock(1684371046, 2)";

/// Overrides the server's defaults where they would change results or lose acknowledged writes.
const SESSION_SETTINGS: &str = "SET search_path = devflow; SET standard_conforming_strings = on; \
    SET client_min_messages = warning; SET jit = off; \
    SELECT set_config('synchronous_commit', 'on', false) \
    WHERE current_setting('synchronous_commit') = 'off'";

/// Selects LZ4 where the server has it. It is faster than the default, and lets more long values
/// fit into an index entry, which holds about 2,700 bytes.
const PREFER_LZ4: &str = "SELECT set_config(name, 'lz4', false) FROM pg_settings \
    WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)";

/// A database that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The server is unreachable, or it rejected the connection or a statement.
    #[error("connect to {url}: {reason}")]
    Failed {
        /// The URL without its password.
        url: String,
        /// The cause, and what to do about it if that is known.
        reason: String,
    },
    /// The database does not store text as UTF-8.
    #[error(
        "{url} has the encoding {encoding}: create the database with ENCODING 'UTF8' TEMPLATE template0"
    )]
    Encoding {
        /// The URL without its password.
        url: String,
        /// The database's encoding.
        encoding: String,
    },
    /// The server is too old.
    #[error("{url} runs PostgreSQL {version}: upgrade it to {MIN_SERVER_VERSION} or later")]
    Version {
        /// The URL without its password.
        url: String,
        /// The server's major version.
        version: i32,
    },
    /// The server is a standby.
    #[error("{0} is a read-only standby: connect to the primary server")]
    Standby(String),
    /// Another program's tables are in the schema.
    #[error("the schema devflow of {0} has tables of another program: use an empty database")]
    ForeignTables(String),
}

impl ConnectError {
    pub(crate) fn failed(url: &DatabaseUrl, error: &sqlx::Error) -> Self {
        let reason = match error {
            sqlx::Error::Database(error) => {
                let advice = match error.code().as_deref() {
                    Some("28P01") => "; check the user name and password",
                    Some("3D000") => "; create it with `createdb --owner USER NAME`",
                    Some("42501") => "; make the user the owner of the database",
                    _ => "",
                };
                format!("{}{advice}", error.message())
            }
            sqlx::Error::Io(error) if error.kind() == io::ErrorKind::InvalidData => {
                format!("{error}; check sslmode and sslrootcert")
            }
            sqlx::Error::Io(error) => format!("{error}; check that the server is running there"),
            other => other.to_string(),
        };
        let url = url.to_string();
        Self::Failed { url, reason }
    }
}

/// Fails if `work` takes longer than `limit`. The connection must not be used after that.
pub(crate) async fn within<T, E: From<sqlx::Error>>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let timed_out = |_| sqlx::Error::Io(io::ErrorKind::TimedOut.into());
    tokio::time::timeout(limit, work).await.map_err(timed_out)?
}

/// Opens a connection without a statement timeout.
pub(crate) async fn open(url: &DatabaseUrl) -> sqlx::Result<PgConnection> {
    let open = async {
        let mut connection = PgConnection::connect_with(url.options()).await?;
        connection.execute(SESSION_SETTINGS).await?;
        connection.execute(PREFER_LZ4).await?;
        connection.execute("SET statement_timeout = 0").await?;
        Ok(connection)
    };
    within(CONNECT_TIMEOUT, Box::pin(open)).await
}

/// Creates a pool of read-only connections, which are opened on demand.
pub(crate) fn read_pool(url: &DatabaseUrl, connections: u32) -> PgPool {
    PgPoolOptions::new()
        .max_connections(connections)
        .acquire_timeout(CONNECT_TIMEOUT)
        // A ping would double the round trips. A query on a dead connection is repeated instead.
        .test_before_acquire(false)
        .after_connect(|connection, _| {
            let settings = format!(
                "{SESSION_SETTINGS}; SET default_transaction_read_only = on; \
                 SET default_transaction_isolation = 'read committed'; SET statement_timeout = {}",
                STATEMENT_TIMEOUT.as_millis()
            );
            Box::pin(async move { connection.execute(AssertSqlSafe(settings)).await.map(drop) })
        })
        .connect_lazy_with(url.options().clone())
}

/// Checks that the server can hold the metadata.
pub(crate) async fn check_server(
    connection: &mut PgConnection,
    url: &DatabaseUrl,
) -> Result<(), ConnectError> {
    let failed = |error| ConnectError::failed(url, &error);
    let server = "SELECT current_setting('server_encoding'), pg_is_in_recovery(), \
        current_setting('server_version_num')::integer / 10000";
    let server = sqlx::query_as(server).fetch_one(&mut *connection).await;
    let (encoding, is_standby, version): (String, bool, i32) = server.map_err(failed)?;
    let url = url.to_string();
    if encoding != "UTF8" {
        return Err(ConnectError::Encoding { url, encoding });
    } else if version < MIN_SERVER_VERSION {
        return Err(ConnectError::Version { url, version });
    } else if is_standby {
        return Err(ConnectError::Standby(url));
    }
    Ok(())
}

/// Checks the server, and creates the internal tables on first use.
pub(crate) async fn prepare(
    connection: &mut PgConnection,
    url: &DatabaseUrl,
) -> Result<(), ConnectError> {
    check_server(connection, url).await?;
    let failed = |error| ConnectError::failed(url, &error);
    match create_schema(connection).await.map_err(failed)? {
        true => Ok(()),
        false => Err(ConnectError::ForeignTables(url.to_string())),
    }
}

/// Returns false if the schema belongs to another program.
async fn create_schema(connection: &mut PgConnection) -> sqlx::Result<bool> {
    connection.execute(BEGIN).await?;
    connection.execute(LOCK_WRITES).await?;
    let contents = "SELECT count(n.oid) > 0, count(c.oid) > 0, \
        count(*) FILTER (WHERE c.relname = '_devflow_requests') > 0 \
        FROM pg_namespace n LEFT JOIN pg_class c ON c.relnamespace = n.oid \
        WHERE n.nspname = 'devflow'";
    let (has_schema, has_tables, is_ours): (bool, bool, bool) =
        sqlx::query_as(contents).fetch_one(&mut *connection).await?;
    if !has_schema {
        connection.execute("CREATE SCHEMA devflow").await?;
    }
    if !has_tables {
        connection.execute(include_str!("setup.sql")).await?;
    }
    connection.execute("COMMIT").await?;
    Ok(is_ours || !has_tables)
}
