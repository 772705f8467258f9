//! Settings of the blob service.

use std::path::PathBuf;
use std::time::Duration;

use platform_jobs::Schedule;
use platform_resources::Disk;
use serde::Deserialize;

/// Settings of the blob service. The defaults are for production.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The directory of the disk cache, or `None` for no disk cache. It can be deleted at any
    /// time. No two processes share one.
    #[serde(skip)]
    pub cache_directory: Option<PathBuf>,
    /// The budget of the disk cache and of spools.
    #[serde(skip)]
    pub disk: Disk,
    /// Whether the storage node is on this disk, so that only converted blobs gain from a cache.
    #[serde(skip)]
    pub reads_directly: bool,
    /// The size of the disk cache in bytes.
    pub cache_bytes: u64,
    /// The size of the memory cache for small blobs in bytes.
    pub memory_bytes: u64,
    /// How long a blob without references is kept.
    #[serde(with = "humantime_serde")]
    pub grace: Duration,
    /// How long an upload session is kept after its last part.
    #[serde(with = "humantime_serde")]
    pub session_expiry: Duration,
    /// How long a gzip or zip file stays whole after its upload and after each download.
    #[serde(with = "humantime_serde")]
    pub keep_original: Duration,
    /// When collection and conversion run.
    pub collect_schedule: Schedule,
    /// Threads that hash and chunk one upload.
    #[serde(skip)]
    pub threads: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            cache_directory: None,
            disk: Disk::default(),
            reads_directly: false,
            cache_bytes: 10 << 30,
            memory_bytes: 32 << 20,
            grace: Duration::from_secs(3600),
            session_expiry: Duration::from_secs(24 * 3600),
            keep_original: Duration::from_secs(3 * 24 * 3600),
            collect_schedule: Schedule::every(Duration::from_secs(600)),
            threads: 2,
        }
    }
}
