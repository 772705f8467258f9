//! Fetches chunks so that they enter a region once.
//!
//! A node has at most one transfer of a chunk running. Of a region's nodes that should hold the chunk, the first is
//! its *gateway*: the others ask it to pull, and go to another region themselves only if that fails.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use chunking::{ChunkId, ChunkRef};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use runtime::Clock;
use storage_node_api::content::batches;
use storage_node_api::map::ClusterMap;
use storage_node_api::placement::Placement;
use storage_node_api::{DedupDomain, NodeId};
use tokio_util::sync::CancellationToken;

use super::super::StorageNode;
use super::super::copy::{BATCH_BYTES, Copier};
use super::super::lack::places_alike;

/// The time after which a node checks a gateway that is still pulling, and the time limit of that check.
const GATEWAY_CHECK: Duration = Duration::from_secs(5);
/// The checks after which a node stops waiting even for a healthy gateway.
const MAX_GATEWAY_CHECKS: u32 = 12;
/// The batches of one request that are copied at a time.
const CONCURRENT_BATCHES: usize = 8;

/// The chunks that are being copied, each with the end of its transfer.
#[derive(Debug, Default)]
pub(in super::super) struct Transfers(Mutex<BTreeMap<(DedupDomain, ChunkId), CancellationToken>>);

/// The right to copy some chunks, until it is dropped.
struct Claim<'a> {
    transfers: &'a Transfers,
    domain: DedupDomain,
    chunks: Vec<ChunkRef>,
    ended: CancellationToken,
}

impl Transfers {
    /// Claims the chunks that have no transfer, and returns the ends of the others' transfers.
    fn claim(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> (Claim<'_>, Vec<CancellationToken>) {
        let mut claim = Claim {
            transfers: self,
            domain,
            chunks: Vec::new(),
            ended: CancellationToken::new(),
        };
        let (mut running, mut others) = (self.running(), Vec::new());
        for chunk in chunks {
            match running.entry((domain, chunk.id)) {
                Entry::Occupied(other) => others.push(other.get().clone()),
                Entry::Vacant(free) => {
                    free.insert(claim.ended.clone());
                    claim.chunks.push(*chunk);
                }
            }
        }
        (claim, others)
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<(DedupDomain, ChunkId), CancellationToken>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let mut running = self.transfers.running();
        for chunk in &self.chunks {
            running.remove(&(self.domain, chunk.id));
        }
        self.ended.cancel();
    }
}

impl StorageNode {
    /// Pulls those of the chunks that are placed on this node.
    pub(in super::super) async fn pull_placed(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) {
        let placed = self.placed_here(map, domain, chunks);
        let pulls = Vec::from_iter(
            batches(&placed, BATCH_BYTES).map(|batch| self.pull_batch(map, domain, batch)),
        );
        stream::iter(pulls)
            .buffer_unordered(CONCURRENT_BATCHES)
            .count()
            .await;
    }

    /// Pulls a batch of [`BATCH_BYTES`], and returns the chunks that are still missing.
    pub(super) async fn pull_batch(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        batch: &[ChunkRef],
    ) -> Vec<ChunkRef> {
        // Before the claim, so that no node waits for a gateway while it holds one.
        if map.pulls_across_regions() {
            self.ask_gateways(map, domain, &self.missing_of(domain, batch).await)
                .await;
        }
        let (claim, others) = self.transfers.claim(domain, batch);
        let missing = self.missing_of(domain, &claim.chunks).await;
        let left = Copier::new(self, map).copy(domain, &missing).await.chunks;
        drop(claim);
        if others.is_empty() {
            return left;
        }
        for transfer in others {
            transfer.cancelled().await;
        }
        self.missing_of(domain, batch).await
    }

    async fn ask_gateways(&self, map: &ClusterMap, domain: DedupDomain, chunks: &[ChunkRef]) {
        let (placement, region) = (Placement::new(domain, map), |id| {
            map.node(id).map(|it| &it.region)
        });
        let mut by_gateway: BTreeMap<NodeId, Vec<ChunkRef>> = BTreeMap::new();
        for chunk in chunks {
            let mut placed = placement.place(&chunk.id).into_iter();
            let gateway =
                placed.find(|id| region(*id) == region(self.id()) && !self.has_failed(*id));
            if let Some(gateway) = gateway.filter(|id| *id != self.id()) {
                by_gateway.entry(gateway).or_default().push(*chunk);
            }
        }
        let requests = by_gateway.into_iter().map(|(id, chunks)| async move {
            let Some(gateway) = map.node(id).map(|it| self.parts.peers.node(it)) else {
                return;
            };
            // With different maps, two nodes can wait for each other.
            let is_healthy =
                || async { gateway.map().await.is_ok_and(|it| places_alike(&it, map)) };
            let is_done = tokio::select! {
                biased;
                result = gateway.pull(domain, &chunks) => result.is_ok(),
                () = watch_gateway(&*self.parts.runtime.clock, is_healthy) => false,
            };
            if !is_done {
                if !self.has_failed(id) {
                    tracing::info!(
                        node.id = id.0,
                        "this region's gateway did not supply chunks; fetching them directly"
                    );
                }
                self.record_failure(id);
            }
        });
        join_all(requests).await;
    }

    /// Returns the chunks that are not known to be here. It pins nothing.
    pub(super) async fn missing_of(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Vec<ChunkRef> {
        let ids = Vec::from_iter(chunks.iter().map(|chunk| chunk.id));
        let mut held = self
            .parts
            .chunks
            .held(domain, &ids)
            .await
            .unwrap_or_default()
            .into_iter();
        chunks
            .iter()
            .filter(|_| held.next() != Some(true))
            .copied()
            .collect()
    }
}

/// Returns when a gateway should be bypassed. A slow one is not, because a second transfer would slow the link further.
async fn watch_gateway<F: Future<Output = bool>>(clock: &dyn Clock, is_healthy: impl Fn() -> F) {
    for _ in 0..MAX_GATEWAY_CHECKS {
        clock.sleep(GATEWAY_CHECK).await;
        let has_passed = tokio::select! {
            biased;
            result = is_healthy() => result,
            () = clock.sleep(GATEWAY_CHECK) => false,
        };
        if !has_passed {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::pin::pin;

    use futures_util::FutureExt;
    use runtime::{Clock, Runtime};

    fn seconds_waited<F: Future<Output = bool>>(is_healthy: impl Fn() -> F) -> u64 {
        let (_, clock) = Runtime::simulated(0);
        let (start, mut watch) = (
            clock.monotonic(),
            pin!(super::watch_gateway(&clock, is_healthy)),
        );
        while watch.as_mut().now_or_never().is_none() {
            clock.advance_to_next().unwrap();
        }
        clock.monotonic().saturating_sub(start).as_secs()
    }

    #[test]
    fn a_slow_gateway_is_awaited_longer_than_a_silent_one_or_one_with_another_map() {
        assert_eq!(seconds_waited(|| ready(true)), 60);
        assert_eq!(seconds_waited(pending), 10);
        assert_eq!(seconds_waited(|| ready(false)), 5);
    }
}
