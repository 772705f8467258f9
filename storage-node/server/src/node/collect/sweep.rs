//! One sweep: what the node has against what all groups list.

use std::sync::Arc;
use std::time::Duration;

use chunking::ChunkId;
use runtime::{Clock, run_blocking};
use storage_node_api::collect::{Amount, Phase};
use storage_node_api::limits::LEASE_RENEWAL;
use storage_node_api::map::ClusterMap;
use storage_node_api::placement::Placement;
use storage_node_api::{DedupDomain, Generation, GroupId};

use super::super::StorageNode;
use super::candidates::{Candidate, Candidates, PASS_CHUNKS};
use super::spared::SparedChunks;
use super::state::Collecting;
use crate::volumes::StoreError;

/// Chunks that are judged, and dropped, in one step: few, since who puts chunks
/// waits meanwhile.
const STEP_CHUNKS: usize = 256;

/// What a sweep is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// To drop what nothing names.
    Drops,
    /// To count what the next cycle could drop. Changes nothing, not even a touch.
    Counts,
}

/// Why a sweep is not complete. It begins anew.
#[derive(Debug, thiserror::Error)]
pub(super) enum Stopped {
    /// A group or the node itself is at another generation or map.
    #[error("the generation or the cluster map differs between this node and a group")]
    Moved,
    /// No replica of a group could be read.
    #[error("no replica of group {group} could be read")]
    NoListing {
        /// Which.
        group: GroupId,
    },
    /// The store of chunks.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The process ends.
    #[error("the process is shutting down")]
    ShuttingDown,
}

/// What some chunks are.
#[derive(Debug, Default)]
pub(super) struct Judged {
    pub(super) looked_at: u64,
    pub(super) live: Amount,
    pub(super) dead: Amount,
    pub(super) extra: Amount,
    pub(super) unconfirmed: Amount,
}

/// A sweep at one generation and by one map.
pub(super) struct Sweep<'a> {
    pub(super) node: &'a Arc<StorageNode>,
    pub(super) map: Arc<ClusterMap>,
    pub(super) kind: Kind,
    /// The unlisted chunks that it has left in place, if an erasure waits for them.
    spared: Option<SparedChunks>,
}

impl<'a> Sweep<'a> {
    pub(super) fn new(node: &'a Arc<StorageNode>, map: &Arc<ClusterMap>, kind: Kind) -> Self {
        let map = Arc::clone(map);
        let is_watched =
            kind == Kind::Drops && node.parts.collecting.spared.watches(map.generation);
        Self {
            node,
            map,
            kind,
            spared: is_watched.then(SparedChunks::default),
        }
    }

    pub(super) fn collecting(&self) -> &Collecting {
        &self.node.parts.collecting
    }

    pub(super) fn clock(&self) -> &dyn Clock {
        &*self.node.parts.runtime.clock
    }

    fn phase(&self) -> Phase {
        match self.kind {
            Kind::Drops => Phase::Sweeps,
            Kind::Counts => Phase::Counts,
        }
    }

    /// Goes over everything that the node has.
    pub(super) async fn run(mut self) -> Result<(), Stopped> {
        self.check_groups().await?;
        self.collecting().begins(self.phase(), self.map.generation);
        let began = self.clock().monotonic();
        let mut after = None;
        loop {
            let mut candidates = self.candidates(after).await?;
            after = candidates.last();
            let mut judged = Judged {
                looked_at: candidates.looked_at,
                ..Judged::default()
            };
            if !candidates.is_empty() {
                self.list(&mut candidates).await?;
                if self.kind == Kind::Drops && candidates.has_unlisted() {
                    self.wait_for_leases(began).await?;
                }
                self.judge(candidates, &mut judged).await?;
            }
            self.collecting().judged(&judged);
            if after.is_none() {
                if let Some(spared) = self.spared.take() {
                    self.collecting().spared.record(self.map.generation, spared);
                }
                return Ok(());
            }
        }
    }

    /// A full node needs the space, and refuses the rest of every upload anyway.
    fn honours_leases(&self) -> bool {
        !self.node.parts.space.is_full()
    }

    /// Waits until every upload in progress has had time to renew its lease since the sweep began.
    async fn wait_for_leases(&self, began: Duration) -> Result<(), Stopped> {
        loop {
            let waited = self.clock().monotonic().saturating_sub(began);
            let left = self.collecting().lease_wait().saturating_sub(waited);
            if left.is_zero() || !self.honours_leases() {
                return Ok(());
            }
            if self.has_moved() {
                return Err(Stopped::Moved);
            }
            // In steps, because an order to hurry shortens the wait.
            self.clock().sleep(left.min(LEASE_RENEWAL)).await;
        }
    }

    /// The next chunks that the listings decide about.
    async fn candidates(
        &self,
        after: Option<(DedupDomain, ChunkId)>,
    ) -> Result<Candidates, Stopped> {
        let before = match self.kind {
            Kind::Drops if self.spared.is_none() => self.map.generation,
            Kind::Drops | Kind::Counts => Generation(u64::MAX),
        };
        let mut candidates = Candidates::after(after, PASS_CHUNKS);
        loop {
            let began = self.clock().monotonic();
            let store = (*self.node.parts.chunks).clone();
            let step = move || (candidates.step(&store, before), candidates);
            let tasks = &*self.node.parts.runtime.tasks;
            let stepped = run_blocking(tasks, "look for chunks to drop", step).await;
            let (more, stepped) = stepped.map_err(|_| Stopped::ShuttingDown)?;
            candidates = stepped;
            if !more? {
                return Ok(candidates);
            }
            self.rest(0, began).await;
        }
    }

    /// Drops what is not listed, and what others have that it belongs to.
    async fn judge(&mut self, candidates: Candidates, judged: &mut Judged) -> Result<(), Stopped> {
        for (domain, chunks) in candidates.into_domains() {
            let placement = Placement::new(domain, &self.map);
            for step in chunks.chunks(STEP_CHUNKS) {
                let began = self.clock().monotonic();
                self.judge_step(domain, &placement, step, judged).await?;
                self.note_spared(domain, step).await?;
                self.rest(0, began).await;
            }
        }
        Ok(())
    }

    /// Remembers the unlisted chunks that a touch or a lease has kept.
    async fn note_spared(
        &mut self,
        domain: DedupDomain,
        step: &[Candidate],
    ) -> Result<(), Stopped> {
        let Some(spared) = &mut self.spared else {
            return Ok(());
        };
        let unlisted = step.iter().filter(|candidate| !candidate.listed);
        let unlisted: Vec<ChunkId> = unlisted.map(|candidate| candidate.chunk.id).collect();
        if !unlisted.is_empty() {
            let indexed = self.node.parts.chunks.indexed(domain, unlisted).await?;
            spared.add(domain, indexed);
        }
        Ok(())
    }

    async fn judge_step(
        &self,
        domain: DedupDomain,
        placement: &Placement,
        step: &[Candidate],
        judged: &mut Judged,
    ) -> Result<(), Stopped> {
        let own = self.node.id();
        let mut unlisted = Vec::new();
        let mut extras = Vec::new();
        for candidate in step {
            if self.kind == Kind::Drops && candidate.touched >= self.map.generation {
                continue;
            }
            let Candidate { chunk, listed, .. } = candidate;
            let bytes = u64::from(chunk.length);
            if !listed {
                judged.dead.add(bytes);
                unlisted.push(chunk.id);
            } else if placement.is_placed(&chunk.id, own) {
                judged.live.add(bytes);
            } else {
                extras.push(*chunk);
            }
        }
        if self.kind == Kind::Counts {
            return Ok(());
        }
        let generation = self.map.generation;
        let leased = self.collecting().leased_since(domain);
        let leased = leased.filter(|_| self.honours_leases());
        let before = leased.map_or(generation, |leased| leased.min(generation));
        self.drop_all(domain, unlisted, before).await?;
        let mut to_drop = Vec::new();
        let confirmed = self.confirm(domain, placement, &extras).await;
        for (chunk, confirmed) in extras.into_iter().zip(confirmed) {
            let bytes = u64::from(chunk.length);
            if confirmed {
                judged.extra.add(bytes);
                to_drop.push(chunk.id);
            } else {
                judged.unconfirmed.add(bytes);
            }
        }
        self.drop_all(domain, to_drop, generation).await
    }

    /// Drops those that were last touched before a generation.
    async fn drop_all(
        &self,
        domain: DedupDomain,
        chunks: Vec<ChunkId>,
        before: Generation,
    ) -> Result<(), Stopped> {
        if chunks.is_empty() {
            return Ok(());
        }
        if self.has_moved() {
            return Err(Stopped::Moved);
        }
        let store = &self.node.parts.chunks;
        let dropped = store.drop_untouched(before, domain, chunks).await?;
        self.collecting().dropped(Amount {
            chunks: dropped.chunks,
            bytes: dropped.bytes,
        });
        Ok(())
    }

    /// Whether the node has another map by now, which makes what was listed void.
    fn has_moved(&self) -> bool {
        let now = self.node.current_map();
        now.is_none_or(|now| (now.generation, now.epoch) != (self.map.generation, self.map.epoch))
    }
}
