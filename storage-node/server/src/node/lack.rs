//! What a node knows of the chunks that it lacks.
//!
//! People take the next node away when this one says "none". So it says that only of the placement in force, and only
//! after a look at replicas that had caught up: those of a new node name no chunks at all.

use std::collections::BTreeSet;
use std::sync::Arc;

use chunking::ChunkRef;
use storage_node_api::map::{ClusterMap, Node};
use storage_node_api::{Incarnation, MapEpoch, NodeId};

/// An amount of chunks that are not here.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Missing {
    pub(super) chunks: u64,
    pub(super) bytes: u64,
}

impl Missing {
    pub(super) fn add(&mut self, chunks: &[ChunkRef]) {
        self.chunks += chunks.len() as u64;
        self.bytes += bytes_of(chunks);
    }

    /// Counts down by a batch, but for what is left of it.
    pub(super) fn copied(&mut self, batch: &[ChunkRef], left: &[ChunkRef]) {
        self.chunks = self
            .chunks
            .saturating_sub((batch.len() - left.len()) as u64);
        self.bytes = self.bytes.saturating_sub(bytes_of(batch) - bytes_of(left));
    }
}

pub(super) fn bytes_of(chunks: &[ChunkRef]) -> u64 {
    chunks.iter().map(|chunk| u64::from(chunk.length)).sum()
}

/// What the looks of [`fill`](super::fill) have found since the node started.
#[derive(Clone, Debug, Default)]
pub(super) struct Lack {
    /// As last counted, less what was copied since. A chunk that several blobs share may count for each.
    pub(super) missing: Missing,
    /// The last epoch that all replicas had adopted before a look that found everything.
    pub(super) whole_at: Option<MapEpoch>,
    /// The map of such a look, until placement changes.
    whole_by: Option<Arc<ClusterMap>>,
    /// Somebody waits for the next such look by a map of this epoch, or a later one.
    hurried_at: Option<MapEpoch>,
    /// Those of the last map that was seen.
    nodes: BTreeSet<NodeId>,
}

impl Lack {
    /// How many chunks are missing by this map; nothing while that is not known.
    pub(super) fn chunks(&self, map: &ClusterMap) -> Option<u64> {
        Some(self.missing.chunks).filter(|chunks| *chunks > 0 || self.was_whole(map))
    }

    /// Whether the node has had all that this map places on it.
    pub(super) fn was_whole(&self, map: &ClusterMap) -> bool {
        let whole_by = self.whole_by.as_ref();
        whole_by.is_some_and(|whole| places_alike(whole, map))
    }

    /// Whether what is missing is to come without pauses.
    pub(super) fn is_hurried(&self) -> bool {
        self.hurried_at.is_some()
    }

    /// It is, until nothing is missing by this map.
    pub(super) fn hurry(&mut self, map: &ClusterMap) {
        self.hurried_at = self.hurried_at.max(Some(map.epoch));
    }

    /// Hurries if a node is leaving, or has left: one that is lost is out of the map long before its copies are made anew.
    pub(super) fn see(&mut self, map: &ClusterMap) {
        let nodes = map.nodes.iter().map(|node| node.id).collect();
        if map.nodes.iter().any(|node| node.draining) || !self.nodes.is_subset(&nodes) {
            self.hurry(map);
        }
        self.nodes = nodes;
    }

    /// A look by this map begins.
    pub(super) fn begin(&mut self, map: &ClusterMap) {
        self.whole_by.take_if(|whole| !places_alike(whole, map));
    }

    /// It has gone through all that replicas name which had adopted this epoch when it began.
    pub(super) fn looked(
        &mut self,
        map: &Arc<ClusterMap>,
        adopted: Option<MapEpoch>,
        missing: Missing,
    ) {
        self.missing = missing;
        if missing.chunks == 0 {
            self.whole_at = self.whole_at.max(adopted);
            if adopted >= Some(map.epoch) {
                self.whole_by = Some(Arc::clone(map));
                self.hurried_at.take_if(|epoch| *epoch <= map.epoch);
            }
        }
    }
}

/// Whether chunks are where they were: maps differ with each cycle of the collector, and each start of a node.
pub(super) fn places_alike(one: &ClusterMap, other: &ClusterMap) -> bool {
    let placed = |node: &Node| Node {
        incarnation: node.incarnation.min(Incarnation(1)),
        ..node.clone()
    };
    one.policies == other.policies
        && one
            .nodes
            .iter()
            .map(placed)
            .eq(other.nodes.iter().map(placed))
}
