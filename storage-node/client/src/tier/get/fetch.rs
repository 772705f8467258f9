use std::collections::HashSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunking::{ChunkId, ChunkRef};
use runtime::run_blocking;
use storage_node_api::map::{self, ClusterMap, METADATA_GROUP};
use storage_node_api::node::{Node, NodeError};
use storage_node_api::{DedupDomain, NodeId};

use super::super::client::Client;
use super::super::pace::Deadline;

/// Latencies are compared per request of this many bytes.
const COMPARED_BYTES: u32 = 256 << 10;

impl Client {
    /// Fetches chunks. A node in this region first pulls what it lacks, because a read from another region would
    /// move the bytes across the link a second time.
    pub(super) async fn fetch_or_pull(
        &self,
        map: &ClusterMap,
        id: NodeId,
        domain: DedupDomain,
        chunks: Arc<[ChunkRef]>,
        deadline: &Deadline,
    ) -> Result<Vec<(ChunkRef, Bytes)>, NodeError> {
        let mut found = self
            .fetch(map, id, domain, Arc::clone(&chunks), deadline)
            .await?;
        let is_nearby = |node: &&map::Node| self.region(map) == Some(&node.region);
        if found.len() < chunks.len()
            && map.pulls_across_regions()
            && !self.is_offline(METADATA_GROUP)
            && let Some(node) = map.node(id).filter(is_nearby)
        {
            let present = HashSet::<ChunkId>::from_iter(found.iter().map(|(chunk, _)| chunk.id));
            let missing = chunks.iter().filter(|it| !present.contains(&it.id));
            let (missing, node) = (Arc::from_iter(missing.copied()), self.links.node(node));
            // The rest of the time is for the other nodes.
            deadline
                .within(deadline.left() / 3, node.pull(domain, &missing))
                .await;
            found.extend(self.fetch(map, id, domain, missing, deadline).await?);
        }
        Ok(found)
    }

    /// Those of the chunks that a node has, verified.
    async fn fetch(
        &self,
        map: &ClusterMap,
        id: NodeId,
        domain: DedupDomain,
        chunks: Arc<[ChunkRef]>,
        deadline: &Deadline,
    ) -> Result<Vec<(ChunkRef, Bytes)>, NodeError> {
        let clock = &self.runtime.clock;
        let node = self
            .link(map, id)
            .ok_or(NodeError::Unreachable { node: id })?;
        let began = clock.monotonic();
        let fetched = self.fetch_patiently(&*node, id, (domain, &chunks), deadline);
        let fetched = fetched.await;
        let now = clock.monotonic();
        let fetched = match fetched {
            Ok(fetched) if fetched.len() == chunks.len() => fetched,
            Ok(_) => {
                self.bulk.failed(id, now);
                return Err(NodeError::Malformed { node: id });
            }
            Err(error) => {
                self.bulk.failed(id, now);
                return Err(error);
            }
        };
        let cost = cost(now.saturating_sub(began), &fetched);
        self.bulk.answered(id, cost, (began, now));
        if self.links.is_local(id) {
            return Ok(of_right_length(&chunks, fetched).collect());
        }
        let verify = move || {
            of_right_length(&chunks, fetched)
                .filter(|(chunk, bytes)| is_intact(id, chunk, bytes))
                .collect()
        };
        run_blocking(&*self.runtime.tasks, "verify chunks", verify)
            .await
            .map_err(|_| NodeError::Silent { node: id })
    }

    /// Waits for as long as the node answers what it was asked before or with this: on a slow path its
    /// answers come one after the other. One that is passed over is asked of another node.
    async fn fetch_patiently(
        &self,
        node: &dyn Node,
        id: NodeId,
        (domain, chunks): (DedupDomain, &[ChunkRef]),
        deadline: &Deadline,
    ) -> Result<Vec<Option<Bytes>>, NodeError> {
        let mut fetching = pin!(node.fetch(domain, chunks));
        let (patience, clock) = (self.config.patience, &self.runtime.clock);
        let began = clock.monotonic();
        loop {
            if let Some(fetched) = deadline.within(patience, fetching.as_mut()).await {
                return fetched;
            }
            let now = clock.monotonic();
            if deadline.left().is_zero() || !self.bulk.is_in_turn(id, began, (patience, now)) {
                return Err(NodeError::Silent { node: id });
            }
        }
    }
}

fn cost(took: Duration, fetched: &[Option<Bytes>]) -> Duration {
    let bytes: usize = fetched.iter().flatten().map(Bytes::len).sum();
    let requests = u32::try_from(bytes).unwrap_or(u32::MAX) / COMPARED_BYTES;
    took / requests.max(1)
}

fn of_right_length(
    chunks: &[ChunkRef],
    fetched: Vec<Option<Bytes>>,
) -> impl Iterator<Item = (ChunkRef, Bytes)> {
    let answers = chunks.iter().copied().zip(fetched);
    answers.filter_map(|(chunk, bytes)| {
        let bytes = bytes.filter(|bytes| bytes.len() == chunk.length as usize)?;
        Some((chunk, bytes))
    })
}

fn is_intact(node: NodeId, chunk: &ChunkRef, bytes: &[u8]) -> bool {
    let is_intact = ChunkId::of(bytes) == chunk.id;
    if !is_intact {
        tracing::warn!(node.id = node.0, chunk.id = %chunk.id, "a node sent a chunk that does not match its hash");
    }
    is_intact
}
