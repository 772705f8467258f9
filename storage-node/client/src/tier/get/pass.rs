use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use chunking::{ChunkId, ChunkRef};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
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
    /// Some node has reported that its disk fails.
    pub(super) has_failing_node: bool,
    /// Every node that was asked answered.
    pub(super) from_all: bool,
    /// A node that has chunks in its cold store and cannot use it.
    pub(super) cold: Option<NodeId>,
}

impl Heard {
    fn record_failure(&mut self, error: &NodeError) {
        // Such a node is not worth another request.
        let is_failing = matches!(error, NodeError::Failing { .. });
        self.from_all &= is_failing;
        self.has_failing_node |= is_failing;
        if let NodeError::ColdAway { node } = error {
            self.cold = Some(*node);
        }
    }
}

/// A chunk on its way through the nodes that may have it.
struct Track {
    chunk: ChunkRef,
    candidates: Vec<NodeId>,
    /// How many of the first candidates should hold the chunk.
    placed: usize,
}

/// The node failures and missing copies found in one pass.
#[derive(Default)]
struct Findings {
    /// Nodes that have failed. They get no further requests.
    down: BTreeSet<NodeId>,
    /// Nodes that may be cut off. They are tried after others that are as likely to hold a chunk.
    suspects: BTreeSet<NodeId>,
    /// Requested chunks that a node did not return.
    lacking: HashSet<(NodeId, ChunkRef)>,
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
            has_failing_node: false,
            from_all: true,
            cold: None,
        };
        let fetch = |(node, chunks): (NodeId, Arc<[ChunkRef]>)| async move {
            let fetching = self.fetch_or_pull(map, node, domain, Arc::clone(&chunks), deadline);
            (node, chunks, fetching.await)
        };
        let mut findings = Findings::default();
        let mut tracks = self.tracks(map, domain, wanted);
        while !tracks.is_empty() && !deadline.left().is_zero() {
            let mut queued = plan(&mut tracks, &findings);
            let mut running = FuturesUnordered::new();
            loop {
                let room = FETCHES_IN_FLIGHT - running.len();
                running.extend(queued.drain(..room.min(queued.len())).map(fetch));
                match running.next().await {
                    None => break,
                    Some((node, asked, Ok(chunks))) => {
                        found.extend(chunks);
                        let missing = asked.iter().filter(|it| !found.contains_key(it));
                        findings.lacking.extend(missing.map(|it| (node, *it)));
                    }
                    Some((node, _, Err(error))) => {
                        tracing::debug!(node.id = node.0, %error, "cannot read chunks from a node");
                        heard.record_failure(&error);
                        if let NodeError::Silent { .. } | NodeError::Unreachable { .. } = error {
                            let suspects = self.remote_neighbours(map, node);
                            // The next round plans these requests again.
                            queued.retain(|(node, _)| !suspects.contains(node));
                            findings.suspects.extend(suspects);
                        }
                        findings.down.insert(node);
                        self.maps.doubt();
                    }
                }
            }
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
                placed: placement.copies(),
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
/// have no node left are dropped.
fn plan(tracks: &mut Vec<Track>, findings: &Findings) -> VecDeque<(NodeId, Arc<[ChunkRef]>)> {
    let mut by_node: BTreeMap<NodeId, Vec<ChunkRef>> = BTreeMap::new();
    tracks.retain(|track| {
        let next = (track.candidates.iter().enumerate())
            .filter(|(_, node)| !findings.down.contains(node))
            .filter(|(_, node)| !findings.lacking.contains(&(**node, track.chunk)))
            .min_by_key(|(index, node)| (*index >= track.placed, findings.suspects.contains(node)));
        if let Some((_, node)) = next {
            by_node.entry(*node).or_default().push(track.chunk);
        }
        next.is_some()
    });
    let requests = |(node, chunks): (NodeId, Vec<ChunkRef>)| {
        batches(&chunks, FETCH_BYTES)
            .map(move |request| (node, Arc::from(request)))
            .collect::<Vec<_>>()
    };
    by_node.into_iter().flat_map(requests).collect()
}
