//! The bounds of replicated SQL, each with a name.
//!
//! Those that decide whether a batch is refused are part of the machine
//! version: replicas with other values would compute other states. A test in
//! `rules` pins them; a new value belongs in the rules of a new machine version.

/// The most virtual-machine instructions that one batch may run, over all its
/// statements. Some seconds.
pub const MAX_BATCH_OPS: u64 = 20_000_000;

/// The most instructions that one migration may run: it may rewrite large
/// tables and build indexes.
pub const MAX_MIGRATION_OPS: u64 = 10_000_000_000;

/// The most instructions that one query may run.
pub const MAX_QUERY_OPS: u64 = 50_000_000;

/// How often instructions are counted against their limit.
pub(crate) const OPS_PER_TICK: u16 = 1000;

/// The most bytes of rows that one batch returns: they are remembered for a
/// retry.
pub const MAX_BATCH_RESULT_BYTES: usize = 1 << 20;

/// The most bytes of remembered replies, unless the last
/// [`REMEMBERED_REQUESTS`](storage_node_api::limits::REMEMBERED_REQUESTS) alone take more.
pub(crate) const MAX_REPLY_BYTES: u64 = 256 << 20;

/// The overhead that is added to the size of each stored reply.
pub(crate) const REPLY_OVERHEAD_BYTES: u64 = 64;

/// The most expired replies that one entry deletes.
pub(crate) const EXPIRED_PER_ENTRY: u64 = 16;

/// How far the time of an entry may lie behind the database's clock before it counts as a jump.
pub(crate) const CLOCK_TOLERANCE: std::time::Duration = std::time::Duration::from_secs(5);

/// The most bytes of rows of which a guard takes a digest.
pub const MAX_DIGESTED_BYTES: usize = 16 << 20;

/// The most bytes of rows that one query returns.
pub const MAX_QUERY_RESULT_BYTES: usize = 16 << 20;

/// The most rows of one page of a dump.
pub const MAX_DUMP_PAGE_ROWS: usize = 1000;

/// Bytes of rows after which a page of a dump ends.
pub const MAX_DUMP_PAGE_BYTES: usize = 1 << 20;

/// What a value counts for beside its bytes of text or blob.
pub(crate) const VALUE_BYTES: usize = 16;

/// The most bytes of one value, and of one stored row.
pub const MAX_VALUE_BYTES: u32 = 4 << 20;

/// The most bytes of a value or row that a batch or migration writes, since machine version 14.
/// It leaves room for an `INSERT` within one batch, so that every row can be restored.
pub const MAX_ROW_BYTES: u32 = 1008 << 10;

/// The most bytes of one SQL text.
pub const MAX_SQL_BYTES: u32 = 64 << 10;

/// The most columns of a result or an index.
pub const MAX_COLUMNS: u32 = 200;

/// The most columns of a table.
pub const MAX_TABLE_COLUMNS: usize = 100;

/// The longest name of a table or column, in bytes: PostgreSQL cuts longer ones.
pub const MAX_NAME_BYTES: usize = 63;

/// The deepest expression.
pub const MAX_EXPRESSION_DEPTH: u32 = 200;

/// The most terms of one compound `SELECT`.
pub const MAX_COMPOUND_SELECTS: u32 = 50;

/// The most instructions in the program of one statement.
pub const MAX_PROGRAM_OPS: u32 = 250_000;

/// The most parameters of one statement.
pub const MAX_PARAMETERS: u16 = 2000;

/// The longest pattern of `LIKE`, in bytes.
pub const MAX_PATTERN_BYTES: u32 = 1000;

/// The deepest chain of cascading foreign keys.
pub const MAX_CASCADE_DEPTH: u32 = 32;

/// The most queries that run at once on one replica; more wait.
pub const MAX_READERS: usize = 8;

/// How many prepared statements each connection keeps.
pub(crate) const PREPARED_STATEMENTS: usize = 384;

/// The longest text of a statement that is kept.
pub(crate) const MAX_PREPARED_BYTES: usize = 16 << 10;

/// The most rows of a result for which the cache follows each one's repository.
pub(crate) const MAX_TRACKED_RESULT_ROWS: usize = 128;

/// The most rows of one table whose repositories a transaction looks up. More count as rows of any repository.
pub(crate) const MAX_TRACKED_WRITTEN_ROWS: usize = 512;

/// The page cache of each reading connection, in KiB. SQLite discards it after every write.
pub(crate) const READER_CACHE_KIB: i32 = 1024;

/// The largest snapshot that an in-memory replica takes; one on disk has no
/// such limit.
pub const MAX_MEMORY_SNAPSHOT_BYTES: u64 = 1 << 30;
