//! Named limits. Those on statements and results are shared with SQLite.

use std::time::Duration;

/// The default number of connections for queries.
pub(crate) const DEFAULT_READ_CONNECTIONS: u32 = 10;

/// The default number of connections for batches.
pub(crate) const DEFAULT_WRITE_CONNECTIONS: u32 = 8;

/// The oldest supported major version of the server.
pub(crate) const MIN_SERVER_VERSION: i32 = 13;

/// The prepared statements that each connection keeps.
pub(crate) const PREPARED_STATEMENTS: usize = 512;

/// The time to open a connection, or to wait for a pooled one.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The time after which a connection for queries is replaced, which frees the server's caches.
pub(crate) const MAX_CONNECTION_AGE: Duration = Duration::from_secs(30 * 60);

/// The time after which an unused connection is closed. Load balancers drop idle ones silently.
pub(crate) const MAX_IDLE_TIME: Duration = Duration::from_secs(3 * 60);

/// The further attempts at a query whose connection failed.
pub(crate) const QUERY_RETRIES: u32 = 2;

/// The further attempts at a query that conflicted with a batch.
pub(crate) const QUERY_CONFLICTS: u32 = 10;

/// The interval at which a process behind a pooler looks for new batches.
pub(crate) const WATCH_POLL: Duration = Duration::from_millis(100);

/// The pause in which the next notifications gather.
pub(crate) const NOTIFY_PAUSE: Duration = Duration::from_millis(2);

/// The interval at which a process that writes deletes old outcomes.
pub(crate) const FORGET_INTERVAL: Duration = Duration::from_secs(5);

/// The most outcomes that it deletes at a time. Notifications wait meanwhile.
pub(crate) const FORGET_ROWS: i64 = 2000;

/// The time after which the server cancels a statement.
pub(crate) const STATEMENT_TIMEOUT: Duration = Duration::from_secs(30);

/// The time after which a silent server counts as unreachable.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(45);

/// The time that an attempt at a batch waits for the shared write lock.
pub(crate) const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// The time that an attempt waits for the exclusive write lock. All later batches wait behind it.
pub(crate) const EXCLUSIVE_LOCK_TIMEOUT: Duration = Duration::from_millis(100);

/// The time after such a wait has failed in which the process does not try again.
pub(crate) const EXCLUSIVE_PAUSE: Duration = Duration::from_secs(1);

/// The conflicts after which a batch takes the write lock exclusively.
pub(crate) const CONFLICTS_BEFORE_EXCLUSIVE: u32 = 5;

/// The time that an attempt waits for a row. Waiting gains little, because it conflicts if the holder commits a change.
pub(crate) const ROW_LOCK_TIMEOUT: Duration = Duration::from_millis(10);

/// The number of such waits after which a batch counts as blocked.
pub(crate) const WAITS_BEFORE_BLOCKED: u32 = 2;

/// The time that a blocked batch waits for a row.
pub(crate) const BLOCKED_ROW_LOCK_TIMEOUT: Duration = Duration::from_millis(30);

/// The longest pause between two attempts at a batch.
pub(crate) const MAX_BACKOFF: Duration = Duration::from_millis(500);

/// The time for which a batch is attempted before the caller has to retry.
pub(crate) const REPEAT_TIMEOUT: Duration = Duration::from_secs(10);

/// The largest outcome that is sent in the text of the commit, which saves a round trip.
pub(crate) const MAX_INLINE_OUTCOME_BYTES: usize = 4 << 10;

/// The time after which the server disconnects a process that stalls in a batch. It is
/// shorter than [`LOCK_TIMEOUT`], so that losing a frontend does not fail the writes of the others.
pub(crate) const STALLED_WRITER_TIMEOUT: Duration = Duration::from_secs(4);

/// The same time for a migration, which costs more to repeat.
pub(crate) const STALLED_MIGRATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The time for one migration, including the wait for other processes' migrations.
pub(crate) const MIGRATION_TIMEOUT: Duration = Duration::from_secs(3600);

/// The pause before another attempt to connect.
pub(crate) const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// The rows that a dump fetches at a time.
pub(crate) const FETCH_ROWS: usize = 200;

/// The interval at which a frontend checks that its database is still the forge's.
pub(crate) const MOVE_POLL: Duration = Duration::from_secs(2);

/// The time for which a transfer or a first start retries a write.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

/// The further attempts to find out whether a database is empty.
pub(crate) const DUMP_RETRIES: u32 = 3;

/// The most values in one `INSERT` of a transfer.
pub(crate) const COPY_VALUES: usize = 1000;

/// The most bytes in one `INSERT` of a transfer, unless a single row is larger.
pub(crate) const COPY_BYTES: usize = 256 << 10;

/// The rows that one statement deletes when a transfer replaces the SQLite tables.
pub(crate) const DELETE_ROWS: usize = 500;
