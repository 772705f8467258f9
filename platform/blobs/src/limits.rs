//! Limits of the blob service.

/// The most parts that one upload session accepts, replaced parts included.
pub const SESSION_PARTS: u32 = 10_000;

/// The most scopes in one call of [`crate::Blobs::named_session_parts`].
pub const SESSION_LOOKUP: usize = 1000;

/// The unit in which the disk cache is filled and evicted.
pub const SEGMENT_BYTES: u64 = 4 << 20;

/// The unit in which cached bytes are read and verified. Blobs of one block are also cached in
/// memory.
pub const BLOCK_BYTES: u64 = 512 << 10;

/// Segments that a reader fetches ahead after a cache miss.
pub(crate) const READ_AHEAD_SEGMENTS: u64 = 3;

/// Bytes that all cache fills together may have in flight.
pub(crate) const FILL_BYTES: usize = 32 << 20;

/// The least that one fill counts against [`FILL_BYTES`].
pub(crate) const FILL_MIN_BYTES: u64 = 128 << 10;

/// The least that one entry counts against a cache's size, which bounds the number of entries.
pub(crate) const DISK_ENTRY_MIN_BYTES: u64 = 32 << 10;
pub(crate) const MEMORY_ENTRY_MIN_BYTES: u64 = 512;

/// Attempts to create an owner record while the storage tier's collector or map keeps moving on.
pub(crate) const OWNER_ATTEMPTS: u32 = 4;

/// Parts whose manifests are fetched ahead while a session's parts are joined.
pub(crate) const PARTS_AHEAD: usize = 4;

/// Rows that collection handles in one SQL batch.
pub const COLLECT_BATCH: u32 = 256;

/// Owner records that collection removes concurrently.
pub(crate) const COLLECT_CONCURRENCY: usize = 16;

/// Parts of a long manifest that are committed concurrently.
pub(crate) const STAGE_CONCURRENCY: usize = 8;

/// The bytes that a reader without a disk cache fetches at once.
pub(crate) const DIRECT_BYTES: u64 = 2 << 20;

/// The bytes that one spool holds in memory.
pub const SPOOL_MEMORY_BYTES: u64 = 48 << 20;

/// The bytes that all spools hold in memory.
pub(crate) const ALL_SPOOLS_MEMORY_BYTES: u64 = 192 << 20;

/// The chunks of unfinished upload sessions that a frontend remembers.
pub(crate) const JOINED_CHUNKS: u64 = 1 << 20;

/// How long a blob is kept after its last reference when space is short.
pub const SHORT_GRACE: std::time::Duration = std::time::Duration::from_secs(10);

/// The smallest blob that is converted. Below it, the rows of a recipe outweigh the gain.
pub const CONVERTED_MIN_BYTES: u64 = 16 << 10;

/// The bytes of an archive that are unpacked at once.
pub(crate) const UNPACKED_AT_ONCE_BYTES: usize = 1 << 20;

/// Segments of a recipe that one read restores concurrently.
pub(crate) const RESTORED_AT_ONCE: usize = 2;

/// The largest contents that are patched, or serve as a base.
pub(crate) const PATCHED_MAX_BYTES: u64 = 512 << 20;

/// The chunks of an archive's contents by which similar archives are found, and likewise its anchors.
pub(crate) const SAMPLED_CHUNKS: usize = 32;

/// The lost blobs that a frontend remembers to have recorded.
pub(crate) const REMEMBERED_LOSSES: u64 = 1024;

/// The references that are named for one lost blob.
pub(crate) const LISTED_USES: u32 = 100;

/// How long a blob is known to have been repaired, so that the rest of its package can be published again.
pub const REPAIR_WINDOW: std::time::Duration = std::time::Duration::from_secs(3600);

/// The downloads that a frontend remembers to have recorded, and those that wait to be recorded.
pub(crate) const REMEMBERED_DOWNLOADS: u64 = 1 << 16;
