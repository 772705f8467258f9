//! The handle of the blob service.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, Weak};

use platform_db::{Commits, Db};
use runtime::Runtime;
use storage_node_api::Storage;

use crate::cache::Cache;
use crate::source::Source;
use crate::{Blob, Config, Metrics};

/// The blob service. Cheap to clone; clones share the cache.
#[derive(Clone, Debug)]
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
}

impl Blobs {
    /// Creates the service. Writing needs the tables of [`crate::SCHEMA`].
    pub fn new(db: Db, config: Config, metrics: Metrics) -> Self {
        let (storage, runtime) = (Arc::clone(db.storage()), db.runtime().clone());
        Self(Arc::new(Inner {
            commits: Commits::new(Arc::clone(&storage), runtime.clone()),
            cache: Arc::new(Cache::new(&config, runtime.clone(), metrics.clone())),
            sources: Mutex::default(),
            db,
            storage,
            runtime,
            config,
            metrics,
        }))
    }
}
