//! Settings of the blob service.

use std::path::PathBuf;
use std::time::Duration;

/// Settings of the blob service. The defaults are for production.
#[derive(Clone, Debug)]
pub struct Config {
    /// The directory of the disk cache, or `None` for no disk cache. It can be deleted at any
    /// time. No two processes share one.
    pub cache_directory: Option<PathBuf>,
    /// The size of the disk cache in bytes.
    pub cache_bytes: u64,
    /// The size of the memory cache for small blobs in bytes.
    pub memory_bytes: u64,
    /// How long a blob without references is kept.
    pub grace: Duration,
    /// How long an upload session is kept after its last part.
    pub session_expiry: Duration,
    /// When collection runs, as a cron expression in UTC with optional seconds.
    pub collect_schedule: String,
    /// Threads that hash and chunk one upload.
    pub threads: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            cache_directory: None,
            cache_bytes: 10 << 30,
            memory_bytes: 32 << 20,
            grace: Duration::from_secs(3600),
            session_expiry: Duration::from_secs(24 * 3600),
            collect_schedule: "* * * * *".to_owned(),
            threads: 2,
        }
    }
}
