//! Removes collected blobs from the disk cache, so that purged content leaves every frontend's disk.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use platform_db::{SqlBuilder, sql};
use runtime::run_blocking;

use super::{WeightedLru, lock};
use crate::limits::COLLECT_BATCH;
use crate::{BlobError, Blobs};

impl Blobs {
    /// Calls [`evict_collected`](Self::evict_collected) once per grace period, until the future is
    /// dropped. It is not a job, because every frontend has a cache of its own.
    #[boxed::future]
    pub async fn run_cache_eviction(&self) {
        if let Some(directory) = self
            .0
            .config
            .cache_directory
            .clone()
            .filter(|_| self.0.config.reads_directly)
        {
            // Only an earlier release has made the directory.
            let remove = || std::fs::remove_dir_all(directory);
            let _maybe_missing = run_blocking(&*self.0.runtime.tasks, "evict blobs", remove).await;
        }
        let interval = self.0.config.grace.max(Duration::from_secs(1));
        loop {
            self.0.runtime.clock.sleep(interval).await;
            if let Err(error) = self.evict_collected().await {
                tracing::warn!(%error, "cannot evict collected blobs from the cache");
            }
        }
    }

    /// Empties the cache in memory, and deletes the cached segments of blobs that have no row. That includes LFS
    /// objects from machine version 13, which are fetched again when needed.
    #[boxed::future]
    pub async fn evict_purged(&self) -> Result<(), BlobError> {
        *lock(&self.0.cache.memory) = WeightedLru::new(self.0.config.memory_bytes);
        self.evict_collected().await
    }

    /// Like [`evict_purged`](Self::evict_purged), only on the disk.
    #[boxed::future]
    pub async fn evict_collected(&self) -> Result<(), BlobError> {
        let Some(disk) = &self.0.cache.disk else {
            return Ok(());
        };
        let (tasks, cache) = (&*self.0.runtime.tasks, Arc::clone(disk));
        let keys = run_blocking(tasks, "list blob cache", move || cache.keys()).await?;
        if keys.is_empty() {
            return Ok(());
        }
        for keys in keys.chunks(COLLECT_BATCH as usize) {
            let digests: BTreeSet<_> = keys.iter().map(|key| key.digest.to_string()).collect();
            let mut query = SqlBuilder::new(sql!("SELECT DISTINCT sha256 FROM blobs"));
            let query = query.push_in("WHERE sha256", &digests).build();
            let stored: Vec<String> = self.0.db.fetch_all(query).await?;
            let mut collected = keys.to_vec();
            collected.retain(|key| !stored.contains(&key.digest.to_string()));
            let cache = Arc::clone(disk);
            let remove = move || collected.into_iter().for_each(|key| cache.remove(key));
            run_blocking(tasks, "evict blobs", remove).await?;
        }
        Ok(())
    }
}
