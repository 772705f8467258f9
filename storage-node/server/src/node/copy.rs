//! Copies chunks from other nodes to this one, for [`fill`](super::fill) and
//! [`repair`](super::repair).
//!
//! The store holds every chunk against its id, so what came over the network is hashed there and nowhere else.

use std::collections::{HashSet, VecDeque};
use std::sync::PoisonError;
use std::time::Duration;

use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use storage_node_api::content::Session;
use storage_node_api::map::{ClusterMap, Node as Peer};
use storage_node_api::node::NodeError;
use storage_node_api::{DedupDomain, NodeId};

use super::StorageNode;
use super::keeper::is_peer;

/// The most bytes of a request, unless one chunk is longer. Commits wait behind the syncs of larger ones.
pub(super) const BATCH_BYTES: usize = 512 << 10;

/// The time for which a peer that has failed is asked last, so that not every batch waits for it.
const FAILURE_MEMORY: Duration = Duration::from_secs(60);

/// The time between two checks of whether a peer that is being asked has fallen silent.
const SILENCE_CHECK: Duration = Duration::from_millis(250);

/// A peer's answer to a fetch, with one entry for each chunk.
type Fetched = Result<Vec<Option<Bytes>>, NodeError>;

/// One round of copying, from the nodes of one map.
pub(super) struct Copier<'a> {
    node: &'a StorageNode,
    /// In the order in which they are asked.
    peers: Vec<&'a Peer>,
}

/// What could not be copied.
#[derive(Debug)]
pub(super) struct NotCopied {
    pub(super) chunks: Vec<ChunkRef>,
    /// Every peer has said that it lacks them, and nothing failed.
    pub(super) are_nowhere: bool,
}

impl NotCopied {
    fn remove(&mut self, stored: Option<HashSet<ChunkId>>) {
        match stored {
            Some(stored) => self.chunks.retain(|chunk| !stored.contains(&chunk.id)),
            None => self.are_nowhere = false,
        }
    }
}

impl<'a> Copier<'a> {
    /// Asks the node's region first, and in it those that stay before those that leave, which may be dead.
    pub(super) fn new(node: &'a StorageNode, map: &'a ClusterMap) -> Self {
        let nodes = map.nodes.iter();
        let mut peers: Vec<&Peer> = nodes.filter(|peer| is_peer(node.id(), peer)).collect();
        if let Some(own) = map.node(node.id()) {
            peers.sort_by_key(|peer| {
                (
                    peer.region != own.region,
                    peer.draining,
                    peer.zone != own.zone,
                )
            });
        }
        Self { node, peers }
    }

    /// Asks one peer after the other for a batch of [`BATCH_BYTES`], and stores what they have: durably, when it returns.
    pub(super) async fn copy(&self, domain: DedupDomain, batch: &[ChunkRef]) -> NotCopied {
        let mut left = NotCopied {
            chunks: batch.to_vec(),
            are_nowhere: true,
        };
        let mut peers = self.peers.clone();
        peers.sort_by_cached_key(|peer| self.node.has_failed(peer.id));
        let (mut peers, mut postponed) = (VecDeque::from(peers), HashSet::new());
        while !left.chunks.is_empty()
            && let Some(peer) = peers.pop_front()
        {
            // A peer is postponed at most once, so that a link that comes and goes cannot keep this from ending.
            let fetched = tokio::select! {
                biased;
                () = self.until_cut_off(peer, &peers), if !postponed.contains(&peer.id) => None,
                fetched = self.fetch(peer, domain, &left.chunks) => Some(fetched),
            };
            if let Some(fetched) = fetched {
                let stored = self.store(peer, domain, &left.chunks, fetched).await;
                left.remove(stored);
            } else {
                postponed.insert(peer.id);
                peers.push_back(peer);
            }
        }
        left
    }

    /// Returns once a peer misses its health check while an alternative in another region passes it.
    ///
    /// A connection to a lost region takes up to 20 seconds to fail, which is longer than a reader waits. An alternative
    /// in the peer's own region does not count: if the link is merely full, a second transfer would slow it further.
    async fn until_cut_off(&self, peer: &Peer, alternatives: &VecDeque<&Peer>) {
        let responds = |peer: &Peer| self.node.parts.health.has_answered(peer.id);
        let is_better = |other: &&Peer| other.region != peer.region && responds(other);
        while responds(peer) || !alternatives.iter().any(is_better) {
            self.node.parts.runtime.clock.sleep(SILENCE_CHECK).await;
        }
    }

    async fn fetch(&self, peer: &Peer, domain: DedupDomain, wanted: &[ChunkRef]) -> Fetched {
        self.node.parts.peers.node(peer).fetch(domain, wanted).await
    }

    /// Returns the chunks that were stored, or `None` if the peer or the disk failed.
    async fn store(
        &self,
        peer: &Peer,
        domain: DedupDomain,
        wanted: &[ChunkRef],
        fetched: Fetched,
    ) -> Option<HashSet<ChunkId>> {
        let Ok(answers) = fetched else {
            self.node.record_failure(peer.id);
            return None;
        };
        let mut chunks: Vec<Chunk> = wanted
            .iter()
            .zip(answers)
            .filter_map(|(&ChunkRef { id, .. }, bytes)| Some(Chunk { id, bytes: bytes? }))
            .collect();
        // The newest: a round may outlast a generation of the collector, whose sessions are then refused.
        let map = self.node.current_map()?;
        let session = Session {
            generation: map.generation,
            epoch: map.epoch,
            domain,
        };
        let tasks = &*self.node.parts.background.tasks;
        while !chunks.is_empty() {
            match self.node.store_on(tasks, &session, chunks.clone()).await {
                Ok(_) => break,
                Err(NodeError::Mismatch { chunk: wrong }) => {
                    tracing::warn!(node.id = peer.id.0, chunk.id = %wrong, "a node sent a chunk that does not match its hash");
                    chunks.retain(|chunk| chunk.id != wrong);
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot store chunks that were fetched from a peer");
                    return None;
                }
            }
        }
        Some(chunks.iter().map(|chunk| chunk.id).collect())
    }
}

impl StorageNode {
    pub(super) fn record_failure(&self, peer: NodeId) {
        let mut failures = self
            .peer_failures
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let now = self.parts.runtime.clock.monotonic();
        failures.retain(|_, time| now < *time + FAILURE_MEMORY);
        failures.insert(peer, now);
    }

    /// Returns whether a peer has recently failed to supply chunks.
    pub(super) fn has_failed(&self, peer: NodeId) -> bool {
        let failures = self
            .peer_failures
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        failures
            .get(&peer)
            .is_some_and(|time| self.parts.runtime.clock.monotonic() < *time + FAILURE_MEMORY)
    }
}
