//! Limits and time-outs.

use std::time::Duration;

pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The longest name of an artifact. With `.zip` it still fits a file name.
pub(crate) const NAME_BYTES: usize = 250;

/// The longest key of a cache.
pub(crate) const KEY_BYTES: usize = 512;

/// The longest version of a cache, and the longest id of a block.
pub(crate) const ID_BYTES: usize = 128;

/// The most keys in one search for a cache.
pub(crate) const SEARCH_KEYS: usize = 10;

/// The most artifacts of a run.
pub(crate) const RUN_ARTIFACTS: u64 = 2000;

/// The most caches of a repository, above which the least recently used are removed.
pub(crate) const REPOSITORY_CACHES: u64 = 20_000;

/// The most unfinished uploads of a job.
pub(crate) const JOB_UPLOADS: u64 = 100;

/// The most blocks of an upload.
pub(crate) const UPLOAD_BLOCKS: usize = 5000;

/// The largest JSON request.
pub(crate) const REQUEST_BYTES: usize = 64 << 10;

/// The largest list of blocks.
pub(crate) const BLOCK_LIST_BYTES: usize = 1 << 20;

/// The most bytes of a refused block that are still read, so that its sender gets to see the error.
pub(crate) const DRAINED_BYTES: usize = 128 << 20;

/// The largest `per_page`.
pub(crate) const PER_PAGE: u32 = 100;

/// The most caches that one request deletes.
pub(crate) const DELETED_CACHES: u32 = 500;

/// The rows that one run of a background job removes.
pub(crate) const ROWS_PER_STEP: usize = 50;

/// The time after which an unfinished upload is removed.
pub(crate) const UPLOAD_TIMEOUT: Duration = Duration::from_secs(6 * 60 * 60);

/// How long a cache is kept after its last use.
pub(crate) const CACHE_RETENTION: Duration = DAY.saturating_mul(7);

/// The precision with which a cache's last use is recorded.
pub(crate) const USE_PRECISION: Duration = Duration::from_secs(60);

/// How long a job's download URL is valid.
pub(crate) const JOB_URL_LIFE: Duration = Duration::from_secs(60 * 60);

/// How long the download URL from a REST redirect is valid.
pub(crate) const REST_URL_LIFE: Duration = Duration::from_secs(60);
