//! Making chunks durable on a quorum of their placement.

mod batch;
mod exchange;
mod flight;
mod probe;
mod questions;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chunking::{Chunk, ChunkId};
use storage_node_api::content::{Held, PutError, Receipt, Session};
use storage_node_api::map::{ClusterMap, Copies};
use storage_node_api::node::NodeError;

use batch::{distinct, split};
use exchange::{Event, Report};
use flight::Flight;

use super::client::Client;
use super::pace::{Backoff, Deadline};
use super::quorum::{Quorum, Refusal, Verdict};
use super::underway::Underway;

pub(super) use flight::Stragglers;
pub(super) use questions::Questions;
pub(super) use questions::UNASKED_BYTES;

/// How often the bytes of a put leave this process, as most policies have it.
const COPIES: u64 = 3;

impl Client {
    pub(super) async fn put_chunks(
        &self,
        session: &Session,
        chunks: Vec<Chunk>,
    ) -> Result<Vec<Held>, PutError> {
        let order: Vec<ChunkId> = chunks.iter().map(|chunk| chunk.id).collect();
        let mut receipts: HashMap<ChunkId, Vec<Receipt>> = HashMap::new();
        for batch in split(distinct(chunks)) {
            let ids: Vec<ChunkId> = batch.iter().map(|chunk| chunk.id).collect();
            receipts.extend(ids.into_iter().zip(self.put_batch(session, batch).await?));
        }
        let held = |chunk| Held {
            chunk,
            receipts: receipts.get(&chunk).cloned().unwrap_or_default(),
        };
        Ok(order.into_iter().map(held).collect())
    }

    /// Tries again while there are too few nodes, until no time is left.
    async fn put_batch(
        &self,
        session: &Session,
        batch: Vec<Chunk>,
    ) -> Result<Vec<Vec<Receipt>>, PutError> {
        let bytes: usize = batch.iter().map(|chunk| chunk.bytes.len()).sum();
        let bytes = COPIES * bytes as u64;
        let batch: Arc<[Chunk]> = batch.into();
        let _underway = Underway::begin(&self.underway, bytes);
        let deadline = self.deadline_of(bytes);
        let mut backoff = self.backoff();
        loop {
            let map = self.map_of(session, &deadline, &mut backoff).await?;
            match self.attempt(&map, session, &batch, &deadline).await {
                Err(PutError::NoQuorum { held, needed }) => {
                    self.maps.doubt();
                    if !backoff.pause(&deadline).await {
                        return Err(PutError::NoQuorum { held, needed });
                    }
                }
                Err(PutError::SessionExpired) => {
                    self.maps.outdated();
                    return Err(PutError::SessionExpired);
                }
                done => return done,
            }
        }
    }

    /// A map that is not older than the session's, if there is one.
    async fn map_of(
        &self,
        session: &Session,
        deadline: &Deadline,
        backoff: &mut Backoff,
    ) -> Result<Arc<ClusterMap>, PutError> {
        let no_map = PutError::NoQuorum { held: 0, needed: 1 };
        let map = self.maps.wait(deadline, backoff).await.ok_or(no_map)?;
        if map.epoch >= session.epoch {
            return Ok(map);
        }
        self.maps.outdated();
        Ok(self.maps.current(deadline).await.unwrap_or(map))
    }

    async fn attempt(
        &self,
        map: &ClusterMap,
        session: &Session,
        batch: &Arc<[Chunk]>,
        deadline: &Deadline,
    ) -> Result<Vec<Vec<Receipt>>, PutError> {
        let mut quorum = Quorum::new(map, session.domain, batch.iter().map(|chunk| chunk.id));
        let mut flight = Flight::new(self, session, batch, deadline);
        // A small batch goes to every node, so that a silent one delays nothing.
        let bytes: usize = batch.iter().map(|chunk| chunk.bytes.len()).sum();
        let region = self.region(map).filter(|own| {
            bytes > UNASKED_BYTES && map.nodes.iter().any(|node| node.region != *own)
        });
        // Nodes that are all in one region pull only when they are asked to, so no copy is deferred.
        if region.is_some()
            && map.pulls_across_regions()
            && matches!(map.policy_of(session.domain).copies, Copies::Regions(_))
        {
            quorum.defer_other_regions(&self.ranks(map, &self.stores));
        }
        let began = region.map(|_| self.runtime.clock.monotonic());
        loop {
            for (node, chunks) in quorum.ask() {
                match map.node(node) {
                    Some(node) if region.is_some_and(|own| own != node.region) => {
                        flight.launch_remote(node, chunks)
                    }
                    Some(node) => flight.launch(node, chunks),
                    None => quorum.failed(node, Refusal::Failed),
                }
            }
            match quorum.verdict() {
                Verdict::Held => {
                    flight.detach(&self.stragglers);
                    return Ok(quorum.into_receipts().collect());
                }
                // News that is here already may tell more than "failed so far".
                Verdict::Failed(error) => match flight.try_next() {
                    Some(report) => self.take(&mut quorum, batch, report, began)?,
                    None => return Err(error),
                },
                Verdict::Waiting => match flight.next().await {
                    Some(report) => self.take(&mut quorum, batch, report, began)?,
                    None => return Err(quorum.no_quorum()),
                },
            }
        }
    }

    /// Applies a report. With the time at which the put `began`, it also records the node's speed.
    fn take(
        &self,
        quorum: &mut Quorum,
        batch: &[Chunk],
        report: Report,
        began: Option<Duration>,
    ) -> Result<(), PutError> {
        let Report { node, event } = report;
        if let Some(began) = began {
            let now = self.runtime.clock.monotonic();
            match event {
                Event::Held { .. } => {
                    self.stores
                        .answered(node, now.saturating_sub(began), (began, now))
                }
                Event::Late | Event::Failed(_) => self.stores.failed(node, now),
            }
        }
        match event {
            Event::Held { receipt, chunks } => quorum.held(receipt, &chunks),
            Event::Late => quorum.late(node),
            Event::Failed(error) => {
                tracing::debug!(node.id = node.0, %error, "cannot write chunks to a node");
                quorum.failed(node, self.refusal(batch, error)?);
            }
        }
        Ok(())
    }

    /// What a node's error means for the chunks that it was asked to hold, or
    /// for the put as a whole.
    fn refusal(&self, batch: &[Chunk], error: NodeError) -> Result<Refusal, PutError> {
        match error {
            NodeError::Full { .. } => Ok(Refusal::Full),
            NodeError::SessionExpired => Err(PutError::SessionExpired),
            NodeError::Mismatch { chunk } if is_wrong(batch, chunk) => {
                Err(PutError::Mismatch { chunk })
            }
            NodeError::Unreachable { .. } => {
                self.maps.doubt();
                Ok(Refusal::Failed)
            }
            // Bytes that are right here were damaged on their way.
            NodeError::Mismatch { .. }
            | NodeError::Silent { .. }
            | NodeError::Failing { .. }
            | NodeError::ColdAway { .. }
            | NodeError::Confined { .. }
            | NodeError::Malformed { .. } => Ok(Refusal::Failed),
        }
    }
}

fn is_wrong(batch: &[Chunk], id: ChunkId) -> bool {
    batch
        .iter()
        .any(|chunk| chunk.id == id && ChunkId::of(&chunk.bytes) != id)
}
