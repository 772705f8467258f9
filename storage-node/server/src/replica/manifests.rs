//! The queue of chunks that newly applied manifests name, from which a node fetches its copies.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use chunking::ChunkRef;
use storage_node_api::DedupDomain;
use storage_node_machine::{Write, written_chunks};
use tokio::sync::Notify;

/// The most chunks in the queue. A scan finds any others.
const MAX_CHUNKS: usize = 1 << 18;

/// The queue of one node. It is not stored, because a node scans when it starts.
#[derive(Debug, Default)]
pub(crate) struct NewManifests {
    chunks: Mutex<VecDeque<(DedupDomain, ChunkRef)>>,
    /// The number of chunks that have left the queue.
    taken: AtomicU64,
    /// Entries were applied. Their chunks are queued once the state is written.
    pub(crate) applied: Notify,
    /// The node may lack chunks that are not in the queue.
    pub(crate) needs_scan: Notify,
}

impl NewManifests {
    pub(super) fn add(&self, writes: &[Write]) {
        for (domain, chunks) in writes.iter().filter_map(written_chunks) {
            let mut queue = self.chunks();
            match queue.len() < MAX_CHUNKS {
                true => queue.extend(chunks.into_iter().map(|chunk| (domain, chunk))),
                false => self.needs_scan.notify_one(),
            }
        }
    }

    /// Removes the oldest chunks, at most `limit`.
    pub(crate) fn take(&self, limit: usize) -> Vec<(DedupDomain, ChunkRef)> {
        let mut queue = self.chunks();
        let count = limit.min(queue.len());
        let taken = queue.drain(..count).collect();
        self.taken.fetch_add(count as u64, Ordering::Relaxed);
        if queue.is_empty() {
            queue.shrink_to(limit);
        }
        taken
    }

    /// Returns the positions of the queued chunks, counted since the start.
    pub(crate) fn positions(&self) -> std::ops::Range<u64> {
        let queue = self.chunks();
        let taken = self.taken.load(Ordering::Relaxed);
        taken..taken + queue.len() as u64
    }

    fn chunks(&self) -> MutexGuard<'_, VecDeque<(DedupDomain, ChunkRef)>> {
        self.chunks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
