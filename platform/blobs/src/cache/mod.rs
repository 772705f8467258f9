//! The read cache: small blobs in memory, segments of all blobs on disk, one fetch per segment
//! however many clients want it.
//!
//! Caching by segment lets clients stream while later segments are fetched, serves a range
//! without fetching the whole blob, and works for blobs larger than the cache.

mod disk;
mod evict;
mod lru;
mod segment;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use chunking::BlobId;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use runtime::{Runtime, run_blocking};
use tokio::sync::{Semaphore, oneshot};
use tracing::Instrument;

use self::disk::DiskCache;
pub(crate) use self::lru::WeightedLru;
pub(crate) use self::segment::{Segment, SegmentKey, block_range};
use crate::limits::{BLOCK_BYTES, FILL_BYTES, FILL_MIN_BYTES, MEMORY_ENTRY_MIN_BYTES};
use crate::source::Source;
use crate::{BlobError, Config, Metrics};

/// A segment that is being fetched. The fetch continues if all clones are dropped.
pub(crate) type Fill = Shared<BoxFuture<'static, Result<Segment, BlobError>>>;

#[derive(Debug)]
pub(crate) struct Cache {
    pub(crate) disk: Option<Arc<DiskCache>>,
    /// Whether only converted blobs go to the disk.
    reads_directly: bool,
    memory: Mutex<WeightedLru<BlobId, Bytes>>,
    fills: Mutex<HashMap<SegmentKey, Fill>>,
    fill_budget: Semaphore,
    runtime: Runtime,
    metrics: Metrics,
}

impl Cache {
    pub(crate) fn new(config: &Config, runtime: Runtime, metrics: Metrics) -> Self {
        let directory = (config.cache_directory.clone()).map(|path| match config.reads_directly {
            true => path.with_extension("restored"),
            false => path,
        });
        let disk = directory
            .map(|path| Arc::new(DiskCache::new(path, config.cache_bytes, metrics.clone())));
        if let Some(disk) = disk.clone() {
            config.disk.add(disk);
        }
        Self {
            disk,
            reads_directly: config.reads_directly,
            memory: Mutex::new(WeightedLru::new(config.memory_bytes)),
            fills: Mutex::default(),
            fill_budget: Semaphore::new(FILL_BYTES),
            runtime,
            metrics,
        }
    }

    /// Returns a small blob from memory.
    pub(crate) fn get_small(&self, digest: &BlobId) -> Option<Bytes> {
        lock(&self.memory).get(digest).cloned()
    }

    /// Keeps a small blob in memory. `bytes` must not be a slice of a larger buffer.
    pub(crate) fn insert_small(&self, digest: BlobId, bytes: Bytes) {
        let weight = MEMORY_ENTRY_MIN_BYTES.max(bytes.len() as u64);
        lock(&self.memory).insert(digest, bytes, weight);
    }

    /// Starts fetching a segment, or joins the fetch that is under way.
    pub(crate) fn fill(self: &Arc<Self>, source: &Arc<Source>, key: SegmentKey) -> Fill {
        let (sender, receiver) = oneshot::channel();
        let fill = receiver.map(|result| result.unwrap_or(Err(BlobError::ShuttingDown)));
        let fill = fill.boxed().shared();
        {
            let mut fills = lock(&self.fills);
            if let Some(running) = fills.get(&key) {
                return running.clone();
            }
            fills.insert(key, fill.clone());
        }
        let entry = FillEntry(Arc::clone(self), key);
        let source = Arc::clone(source);
        let task = async move {
            let result = entry.0.load(&source, key).await;
            drop(entry);
            // All readers may have left.
            drop(sender.send(result));
        };
        self.runtime
            .tasks
            .spawn("fill blob cache", Box::pin(task.in_current_span()));
        fill
    }

    async fn load(&self, source: &Source, key: SegmentKey) -> Result<Segment, BlobError> {
        let tasks = &*self.runtime.tasks;
        let len = key.len(&source.blob);
        let uses_disk = !self.reads_directly || source.is_converted().await?;
        let disk = self.disk.clone().filter(|_| uses_disk);
        // Read-ahead does not check the disk, and another fill may just have finished.
        if let Some(disk) = disk.clone()
            && let Some(file) =
                run_blocking(tasks, "open blob", move || disk.open(key, len)).await?
        {
            self.metrics.cache_hits.inc();
            return Ok(Segment::File(Arc::new(file)));
        }
        let cost = FILL_MIN_BYTES.max(len as u64) as u32;
        let _permit = self.fill_budget.acquire_many(cost).await;
        self.metrics.cache_misses.inc();
        let pieces = source.fetch(key.range(&source.blob)).await?;
        let Some(disk) = disk else {
            return Ok(Segment::Memory(pieces.concat().into()));
        };
        let is_small = source.blob.size <= BLOCK_BYTES;
        let store = move || match disk.store(key, &pieces) {
            Ok(file) if !is_small => Segment::File(Arc::new(file)),
            Ok(_) => Segment::Memory(pieces.concat().into()),
            Err(error) => {
                tracing::warn!(%error, "cannot write to the blob cache; serving from memory");
                Segment::Memory(pieces.concat().into())
            }
        };
        Ok(run_blocking(tasks, "cache blob", store).await?)
    }
}

/// Removes a fill from the table when its task ends, even by a panic.
struct FillEntry(Arc<Cache>, SegmentKey);

impl Drop for FillEntry {
    fn drop(&mut self) {
        let fill = lock(&self.0.fills).remove(&self.1);
        drop(fill);
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
