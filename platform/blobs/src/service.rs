//! The handle of the blob service.

use std::collections::HashMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, Weak};

use chunking::BlobId;
use platform_db::{Commits, Db};
use runtime::{Runtime, Timestamp};
use storage_node_api::DedupDomain;
use storage_node_api::Storage;
use storage_node_api::content::GetError;

use crate::cache::{Cache, WeightedLru};
use crate::convert::Downloads;
use crate::limits::{JOINED_CHUNKS, REMEMBERED_LOSSES};
use crate::session::{Joined, SessionId};
use crate::source::Source;
use crate::{Blob, BlobError, Config, Metrics};

/// The blob service. Cheap to clone; clones share the cache.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Blobs(pub(crate) Arc<Inner>);

#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) db: Db,
    pub(crate) commits: Commits,
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) runtime: Runtime,
    pub(crate) config: Config,
    pub(crate) metrics: Metrics,
    pub(crate) cache: Arc<Cache>,
    /// The blobs that readers are fetching.
    pub(crate) sources: Mutex<HashMap<Blob, Weak<Source>>>,
    /// The bytes that spools hold in memory.
    pub(crate) spooled_bytes: AtomicU64,
    /// The sessions whose parts all came through this process.
    pub(crate) joined: Mutex<WeightedLru<SessionId, Joined>>,
    pub(crate) downloads: Mutex<Downloads>,
    /// When each loss was last recorded.
    pub(crate) losses: Mutex<WeightedLru<(DedupDomain, BlobId), Timestamp>>,
    /// Has one more reference for each writer and spool whose chunks have no owner yet.
    pub(crate) writers: Arc<()>,
}

impl Blobs {
    /// Refuses a domain that is confined to other regions, before any of its bytes are received or cached.
    pub(crate) async fn require_resident(&self, domain: DedupDomain) -> Result<(), BlobError> {
        Ok(self
            .0
            .storage
            .residency()
            .require(domain)
            .await
            .map_err(GetError::from)?)
    }

    /// Creates the service. Writing needs the tables of [`crate::SCHEMA`].
    pub fn new(db: Db, config: Config, metrics: Metrics) -> Self {
        let (storage, runtime) = (Arc::clone(db.storage()), db.runtime().clone());
        Self(Arc::new(Inner {
            commits: Commits::new(Arc::clone(&storage), runtime.clone()),
            cache: Arc::new(Cache::new(&config, runtime.clone(), metrics.clone())),
            sources: Mutex::default(),
            spooled_bytes: AtomicU64::new(0),
            joined: Mutex::new(WeightedLru::new(JOINED_CHUNKS)),
            downloads: Mutex::default(),
            losses: Mutex::new(WeightedLru::new(REMEMBERED_LOSSES)),
            writers: Arc::default(),
            db,
            storage,
            runtime,
            config,
            metrics,
        }))
    }

    /// Returns whether this process depends on chunks that a garbage collection would drop.
    pub fn is_writing(&self) -> bool {
        Arc::strong_count(&self.0.writers) > 1
    }
}
