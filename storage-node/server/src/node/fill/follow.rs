//! Fetches this node's copies of new content, soon after its replicas have applied the manifests.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use chunking::ChunkRef;
use futures_util::{StreamExt, stream};
use runtime::run_blocking;
use storage_node_api::DedupDomain;
use storage_node_api::content::batches;
use storage_node_api::limits::CHUNK_BATCH;
use storage_node_api::map::ClusterMap;

use super::super::StorageNode;
use super::super::copy::BATCH_BYTES;
use super::super::lack::bytes_of;
use super::Page;

/// The time in which copies that the writer is still sending usually arrive.
const DELAY: Duration = Duration::from_secs(1);
/// The same with several regions, where writers leave copies to the nodes.
const REGIONAL_DELAY: Duration = Duration::from_millis(100);
/// The batches that are copied at a time. At a round trip of 120 ms, they carry 100 MiB a second.
const CONCURRENT_BATCHES: usize = 24;

pub(in super::super) async fn run(node: Weak<StorageNode>) {
    let parts = node.upgrade().map(|it| {
        (
            it.parts.runtime.clone(),
            Arc::clone(&it.parts.machines.states.manifests),
        )
    });
    let Some((runtime, manifests)) = parts else {
        return;
    };
    loop {
        manifests.applied.notified().await;
        let map = node.upgrade().and_then(|it| it.current_map());
        let has_regions = map.is_some_and(|it| it.pulls_across_regions());
        runtime
            .clock
            .sleep(if has_regions { REGIONAL_DELAY } else { DELAY })
            .await;
        let Some(node) = node.upgrade() else { return };
        let states = Arc::clone(&node.parts.machines.states);
        // The task that writes the states every second handles a failure.
        drop(run_blocking(&*runtime.tasks, "write states", move || states.write()).await);
        loop {
            let _copying = node.parts.erasures.begin_copy();
            let chunks = manifests.take(CHUNK_BATCH);
            if chunks.is_empty() {
                break;
            }
            if let Some(map) = node.current_map().filter(|it| it.nodes.len() > 1)
                && !node.fill_new(&map, &chunks).await
            {
                manifests.needs_scan.notify_one();
            }
        }
    }
}

impl StorageNode {
    /// Returns whether all of the chunks that are placed on this node are here.
    async fn fill_new(&self, map: &ClusterMap, chunks: &[(DedupDomain, ChunkRef)]) -> bool {
        let mut page = Page::new();
        for (domain, chunk) in chunks {
            page.entry(*domain).or_default().push(*chunk);
        }
        for (domain, chunks) in &mut page {
            *chunks = self
                .missing_of(*domain, &self.placed_here(map, *domain, chunks))
                .await;
        }
        // A node that is catching up replays old manifests, which the rate limit of repairs covers.
        let is_current = self.lack().was_whole(map);
        let limit = if is_current { CONCURRENT_BATCHES } else { 1 };
        let mut pulls = Vec::new();
        for (domain, chunks) in &page {
            self.incoming_chunks
                .fetch_add(chunks.len() as u64, Ordering::Relaxed);
            pulls.extend(batches(chunks, BATCH_BYTES).map(|batch| async move {
                let due = if is_current {
                    0
                } else {
                    bytes_of(&self.missing_of(*domain, batch).await)
                };
                let left = self.pull_batch(map, *domain, batch).await;
                self.incoming_chunks
                    .fetch_sub(batch.len() as u64, Ordering::Relaxed);
                self.pay_for(due.saturating_sub(bytes_of(&left))).await;
                left
            }));
        }
        stream::iter(pulls)
            .buffer_unordered(limit)
            .concat()
            .await
            .is_empty()
    }
}
