//! Finds the primary among a URL's hosts, and opens connections to it.
//!
//! Behind a pooler, each transaction may run in another server session, which other clients share.
//! A pooled [`Connection`] therefore leaves nothing in the session: its settings are local to each
//! transaction, and its prepared statements have no names. That works in session mode too, so it is
//! enough to detect a pooler, and its mode can stay unknown.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgRow};
use sqlx::{AssertSqlSafe, Connection as _, Executor, PgConnection, Row};

use crate::DatabaseUrl;
use crate::limits::{MIN_SERVER_VERSION, STALLED_WRITER_TIMEOUT, STATEMENT_TIMEOUT};
use crate::url::PoolMode;

/// The mode of a transaction that is no batch or query. Each statement gets a new snapshot, and so sees everything
/// that earlier holders of the write lock committed.
pub(crate) const READ_COMMITTED: &str = "ISOLATION LEVEL READ COMMITTED";

/// The keys of the write lock, which batches share. The first is `devf` in ASCII.
pub(crate) const WRITE_LOCK: &str = "1684371046, 1";

/// Takes the write lock exclusively, as a frontend of 1.1.0 does for every batch.
pub(crate) const LOCK_WRITES: &str = "SELECT pg_advisory_xact_lock(1684371046, 1)";

/// Takes the lock that a transfer holds, in a transaction that stays open.
pub(crate) const LOCK_TRANSFER: &str = "SELECT pg_advisory_xact_lock(1684371046, 2)";

/// Selects the fields of [`Server`]. A pooler opens its sessions before it knows their clients, so
/// the parameters of sqlx's start-up message reach the server by `SET`, if at all.
const PROBE: &str = "SELECT current_setting('server_encoding'), \
    current_setting('server_version_num')::integer / 10000, pg_is_in_recovery(), \
    current_setting('transaction_read_only') = 'on', \
    count(*) FILTER (WHERE source = 'client' \
        AND name IN ('application_name', 'client_encoding', 'DateStyle', 'TimeZone')) < 4, \
    count(*) FILTER (WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)) > 0 \
    FROM pg_settings";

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
    /// The server that should be a standby is not.
    #[error(
        "{0} is not a standby: database.standby_url must name a streaming replica of the primary"
    )]
    NotStandby(String),
    /// The server refuses writes, and the URL has `target_session_attrs=read-write`.
    #[error("{0} is read-only, because default_transaction_read_only is on")]
    ReadOnly(String),
    /// None of several hosts can be used. It holds the error of each.
    #[error("no host of the database is a usable primary: {}", join(.0))]
    NoPrimary(Vec<ConnectError>),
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
                    // PgBouncer reports all of its own errors with one code.
                    Some("08P01") if error.message().contains("startup parameter") => {
                        "; remove `options` from the URL and PGOPTIONS, which the pooler does not accept"
                    }
                    Some("08P01") if error.message().contains("authentication failed") => {
                        "; check the user name and password"
                    }
                    Some("08P01") if error.message().contains("statement pooling") => {
                        "; set the pooler's pool_mode to transaction or session"
                    }
                    Some("42P05" | "26000") if url.pool_mode != Some(PoolMode::Transaction) => {
                        "; a pooler shares the server's sessions, so set pool_mode=transaction in the URL"
                    }
                    _ => "",
                };
                format!("{}{advice}", error.message())
            }
            sqlx::Error::Io(error) if error.kind() == io::ErrorKind::InvalidData => {
                let note = url.warning().map(|warning| format!(" ({warning})"));
                let note = note.unwrap_or_default();
                format!("{error}; check sslmode and sslrootcert{note}")
            }
            sqlx::Error::Io(error) => format!("{error}; check that the server is running there"),
            other => other.to_string(),
        };
        let url = url.to_string();
        Self::Failed { url, reason }
    }
}

fn join(errors: &[ConnectError]) -> String {
    Vec::from_iter(errors.iter().map(ToString::to_string)).join("; ")
}

impl From<ConnectError> for sqlx::Error {
    fn from(error: ConnectError) -> Self {
        Self::Io(io::Error::other(error))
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

/// The use of a connection, which decides its settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Read-only transactions on a standby.
    Standby,
    /// Single read-only statements with a time limit.
    Queries,
    /// Batches and migrations.
    Batches,
    /// Other transactions, which set their own time limits.
    Transactions,
}

/// What [`PROBE`] finds out about a server.
struct Server {
    encoding: String,
    version: i32,
    is_standby: bool,
    is_read_only: bool,
    is_behind_pooler: bool,
    has_lz4: bool,
}

impl Server {
    async fn probe(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let row = connection.fetch_one(PROBE).await?;
        Ok(Self {
            encoding: row.try_get(0)?,
            version: row.try_get(1)?,
            is_standby: row.try_get(2)?,
            is_read_only: row.try_get(3)?,
            is_behind_pooler: row.try_get(4)?,
            has_lz4: row.try_get(5)?,
        })
    }

    /// Checks that the server can hold the metadata.
    fn check(self, url: &DatabaseUrl, purpose: Purpose) -> Result<(), ConnectError> {
        let (encoding, version, needs_writes) =
            (self.encoding, self.version, url.requires_read_write);
        let url = url.to_string();
        if encoding != "UTF8" {
            Err(ConnectError::Encoding { url, encoding })
        } else if version < MIN_SERVER_VERSION {
            Err(ConnectError::Version { url, version })
        } else if purpose == Purpose::Standby {
            self.is_standby
                .then_some(())
                .ok_or(ConnectError::NotStandby(url))
        } else if self.is_standby {
            Err(ConnectError::Standby(url))
        } else if self.is_read_only && needs_writes {
            Err(ConnectError::ReadOnly(url))
        } else {
            Ok(())
        }
    }

    /// Returns the statements that override the server's defaults where they would change results
    /// or lose acknowledged writes.
    fn settings(&self, purpose: Purpose, is_local: bool) -> String {
        let timeout = format!("statement_timeout = {}", STATEMENT_TIMEOUT.as_millis());
        let stalled = STALLED_WRITER_TIMEOUT.as_millis();
        let stalled = format!("idle_in_transaction_session_timeout = {stalled}");
        let mut settings = vec![
            "search_path = devflow",
            "standard_conforming_strings = on",
            "client_min_messages = warning",
            "jit = off",
            // The statements are written for SQLite, which also plans without their parameters.
            "plan_cache_mode = force_generic_plan",
        ];
        match purpose {
            Purpose::Standby => settings.push(timeout.as_str()),
            Purpose::Queries if is_local => {
                settings.extend([timeout.as_str(), "transaction_read_only = on"])
            }
            Purpose::Queries => settings.extend([
                timeout.as_str(),
                "default_transaction_read_only = on",
                "default_transaction_isolation = 'serializable'",
            ]),
            Purpose::Batches => {
                // A sequential scan conflicts with every write to its table, however small that is.
                settings.extend([timeout.as_str(), stalled.as_str(), "enable_seqscan = off"]);
                // LZ4 is faster than the default, and lets more long values fit into an index entry.
                settings.extend(self.has_lz4.then_some("default_toast_compression = lz4"));
            }
            Purpose::Transactions => settings.push("statement_timeout = 0"),
        }
        let set = if is_local { "SET LOCAL" } else { "SET" };
        format!(
            "{set} {}; SELECT set_config('synchronous_commit', 'on', {is_local}) \
             WHERE current_setting('synchronous_commit') = 'off'",
            settings.join(&format!("; {set} "))
        )
    }
}

/// A connection to the primary, or to a standby if that is its purpose.
#[derive(Debug)]
pub(crate) struct Connection {
    /// On a pooled connection, statements with parameters must run in a transaction.
    pub(crate) raw: PgConnection,
    host: usize,
    /// The settings that each transaction repeats, if the connection is pooled.
    local_settings: Option<String>,
}

impl Connection {
    pub(crate) fn is_pooled(&self) -> bool {
        self.local_settings.is_some()
    }

    /// Begins a transaction in this mode, and runs `first` in the same round trip.
    pub(crate) async fn begin(&mut self, mode: &str, first: &str) -> sqlx::Result<()> {
        let begin = AssertSqlSafe(self.begin_script(mode, first));
        self.raw.execute(begin).await.map(drop)
    }

    /// Like [`begin`](Self::begin), after a transaction that runs `before`, so that the snapshot is taken after that.
    /// Both `before` and `first` must select one row, which it returns.
    pub(crate) async fn begin_after(
        &mut self,
        before: &str,
        mode: &str,
        first: &str,
    ) -> sqlx::Result<(PgRow, PgRow)> {
        let begin = self.begin_script(mode, first);
        let script = format!("BEGIN {READ_COMMITTED}; {before}; COMMIT; {begin}");
        let mut rows = self.raw.fetch_all(AssertSqlSafe(script)).await?.into_iter();
        let rows = rows.next().zip(rows.next_back());
        rows.ok_or(sqlx::Error::RowNotFound)
    }

    fn begin_script(&self, mode: &str, first: &str) -> String {
        let settings = self.local_settings.as_deref().unwrap_or_default();
        format!("BEGIN {mode}; {settings}; {first}")
    }

    pub(crate) async fn commit(&mut self) -> sqlx::Result<()> {
        self.raw.execute("COMMIT").await.map(drop)
    }
}

/// Opens all connections of a process, and keeps them on one host. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    pub(crate) url: DatabaseUrl,
    /// The host that was last found to be the primary.
    current: Arc<AtomicUsize>,
    /// For each host, whether it is known to be a pooler.
    poolers: Arc<[AtomicBool]>,
}

impl Connector {
    pub(crate) fn new(url: &DatabaseUrl) -> Self {
        let is_pooler = || AtomicBool::new(url.pool_mode == Some(PoolMode::Transaction));
        Self {
            url: url.clone(),
            current: Arc::default(),
            poolers: url.hosts.iter().map(|_| is_pooler()).collect(),
        }
    }

    /// Tries each host once, beginning with the last primary.
    pub(crate) async fn open(&self, purpose: Purpose) -> Result<Connection, ConnectError> {
        let (first, count) = (self.current.load(Ordering::Relaxed), self.url.hosts.len());
        let mut errors = Vec::new();
        for host in (first..count).chain(0..first) {
            let url = self.url.of_host(host);
            let open = Box::pin(self.open_host(host, purpose));
            let opened = within(url.connect_timeout, open).await;
            let checked = opened
                .map_err(|error| ConnectError::failed(&url, &error))
                .and_then(|(connection, server)| server.check(&url, purpose).map(|()| connection));
            match checked {
                Ok(connection) => {
                    if host != first && self.current.swap(host, Ordering::Relaxed) != host {
                        tracing::info!(database = %url, "using another database host");
                    }
                    return Ok(connection);
                }
                Err(error) if count == 1 => return Err(error),
                Err(error) => errors.push(error),
            }
        }
        Err(ConnectError::NoPrimary(errors))
    }

    /// Returns false once another connection has found the primary on another host.
    pub(crate) fn is_current(&self, connection: &Connection) -> bool {
        connection.host == self.current.load(Ordering::Relaxed)
    }

    /// Returns the options of the current host, unless it is a pooler.
    pub(crate) fn session_options(&self) -> Option<&PgConnectOptions> {
        let host = self.current.load(Ordering::Relaxed);
        (!self.poolers[host].load(Ordering::Relaxed)).then(|| &self.url.hosts[host])
    }

    async fn open_host(&self, host: usize, purpose: Purpose) -> sqlx::Result<(Connection, Server)> {
        loop {
            let is_pooled = self.poolers[host].load(Ordering::Relaxed);
            let mut options = crate::tunnel::prepare(&self.url.hosts[host]).await?;
            if is_pooled {
                options = options.statement_cache_capacity(0);
            }
            let mut raw = PgConnection::connect_with(&options).await?;
            let server = Server::probe(&mut raw).await?;
            if server.is_behind_pooler && !is_pooled && self.url.pool_mode.is_none() {
                // The statement cache can be turned off only for a new connection.
                self.poolers[host].store(true, Ordering::Relaxed);
                drop(raw.close().await);
                continue;
            }
            let settings = server.settings(purpose, is_pooled);
            let local_settings = if is_pooled {
                Some(settings)
            } else {
                raw.execute(AssertSqlSafe(settings)).await?;
                None
            };
            let connection = Connection {
                raw,
                host,
                local_settings,
            };
            return Ok((connection, server));
        }
    }
}
