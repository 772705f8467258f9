use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use chunking::{ChunkId, ChunkRef};
use futures_util::StreamExt;
use futures_util::stream::iter;
use storage_node_api::content::batches;
use storage_node_api::map::ClusterMap;
use storage_node_api::node::NodeError;
use storage_node_api::placement::Placement;
use storage_node_api::{DedupDomain, NodeId};

use super::super::client::Client;
use super::super::latency::Rank;
use super::super::pace::Deadline;

/// Requests of one get that are under way at a time: together as much as a put sends at once.
const FETCHES_IN_FLIGHT: usize = 8;

/// A request is for so many bytes at most, unless one chunk is longer: while it is on its way, the node
/// reads what the next one asks for, and what the one before brought is verified.
const FETCH_BYTES: usize = 512 << 10;

/// What the nodes said in a pass about chunks that they did not return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Heard {
    /// Some node answered.
    pub(super) an_answer: bool,
    /// Every node that was asked answered.
    pub(super) from_all: bool,
    /// A node that has chunks in its cold store and cannot use it.
    pub(super) cold: Option<NodeId>,
}

/// A chunk on its way through the nodes that may have it.
struct Track {
    chunk: ChunkRef,
    candidates: Vec<NodeId>,
}

impl Client {
    /// Asks for each chunk one node after the other until one returns it. Each
    /// round asks all nodes concerned at the same time.
    pub(super) async fn pass(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        wanted: &[ChunkRef],
        found: &mut HashMap<ChunkRef, Bytes>,
        deadline: &Deadline,
    ) -> Heard {
        let mut heard = Heard {
            an_answer: false,
            from_all: true,
            cold: None,
        };
        let (mut down, mut suspects) = (BTreeSet::new(), BTreeSet::new());
        let mut tracks = self.tracks(map, domain, wanted);
        while !tracks.is_empty() && !deadline.left().is_zero() {
            let fetches = plan(&mut tracks, &down, &suspects);
            let fetches = iter(fetches).map(|(node, chunks)| async move {
                let fetched = self
                    .fetch_or_pull(map, node, domain, chunks, deadline)
                    .await;
                (node, fetched)
            });
            let mut fetches = fetches.buffer_unordered(FETCHES_IN_FLIGHT);
            while let Some((node, fetched)) = fetches.next().await {
                match fetched {
                    Ok(chunks) => {
                        heard.an_answer = true;
                        found.extend(chunks);
                    }
                    Err(error) => {
                        tracing::debug!(node.id = node.0, %error, "cannot read chunks from a node");
                        // A failing disk says as much as "not here".
                        let is_answer = matches!(error, NodeError::Failing { .. });
                        heard.from_all &= is_answer;
                        heard.an_answer |= is_answer;
                        if let NodeError::ColdAway { node } = error {
                            heard.cold = Some(node);
                        }
                        if let NodeError::Silent { .. } | NodeError::Unreachable { .. } = error {
                            suspects.extend(self.remote_neighbours(map, node));
                        }
                        down.insert(node);
                        self.maps.doubt();
                    }
                }
            }
            drop(fetches);
            tracks.retain(|track| !found.contains_key(&track.chunk));
        }
        heard.from_all &= tracks.is_empty();
        heard
    }

    /// Returns the nodes that may be cut off together with this one: those of its region, unless that is our own.
    fn remote_neighbours(&self, map: &ClusterMap, node: NodeId) -> Vec<NodeId> {
        let region = map.node(node).map(|it| it.region.as_str());
        let region = region.filter(|it| Some(*it) != self.region(map));
        let nodes = map.nodes.iter().filter(|it| Some(&*it.region) == region);
        nodes.map(|it| it.id).collect()
    }

    fn tracks(&self, map: &ClusterMap, domain: DedupDomain, wanted: &[ChunkRef]) -> Vec<Track> {
        let ranks = self.ranks(map, &self.bulk);
        let placement = Placement::new(domain, map);
        wanted
            .iter()
            .map(|chunk| Track {
                chunk: *chunk,
                candidates: candidates(&chunk.id, &placement, &ranks),
            })
            .collect()
    }
}

/// All nodes: those of the placement first, the near and the likeliest to be
/// fast before the others, then the rest in rendezvous order, as a put goes on
/// to them.
fn candidates(
    chunk: &ChunkId,
    placement: &Placement,
    ranks: &BTreeMap<NodeId, Rank>,
) -> Vec<NodeId> {
    let mut order = placement.order(chunk);
    order[..placement.copies()].sort_by_key(|node| ranks.get(node));
    order
}

/// The next node for each chunk, in requests that a node takes. Chunks that
/// have no node left are dropped. `suspects` are asked last.
fn plan(
    tracks: &mut Vec<Track>,
    down: &BTreeSet<NodeId>,
    suspects: &BTreeSet<NodeId>,
) -> Vec<(NodeId, Arc<[ChunkRef]>)> {
    let mut by_node: BTreeMap<NodeId, Vec<ChunkRef>> = BTreeMap::new();
    tracks.retain_mut(|track| {
        let left = &mut track.candidates;
        left.retain(|node| !down.contains(node));
        if left.is_empty() {
            return false;
        }
        let next = left.iter().position(|node| !suspects.contains(node));
        let node = left.remove(next.unwrap_or(0));
        by_node.entry(node).or_default().push(track.chunk);
        true
    });
    let requests = |(node, chunks): (NodeId, Vec<ChunkRef>)| {
        batches(&chunks, FETCH_BYTES)
            .map(move |request| (node, Arc::from(request)))
            .collect::<Vec<_>>()
    };
    by_node.into_iter().flat_map(requests).collect()
}
