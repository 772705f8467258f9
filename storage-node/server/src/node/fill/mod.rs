//! Fetches what placement names and this node lacks. New content comes through [`follow`]. This module scans for
//! the rest: after a start, a snapshot, a failed copy or a change of the map, and from time to time.
//!
//! What is live comes from the manifests of the local replicas, so a look needs
//! no peer; only missing chunks cross the network. Where much may be missing it is
//! counted first, so that people see how much is left ([`Lack`]).
//!
//! Chunks come at a set rate, unless a node has gone or a fast scrub was ordered since all were here.

pub(super) mod follow;
pub(super) mod pull;

use std::collections::{BTreeMap, HashSet};
use std::ops::ControlFlow;
use std::sync::{Arc, PoisonError, Weak};
use std::time::Duration;

use chunking::{ChunkId, ChunkRef};
use futures_util::{StreamExt, stream};
use runtime::run_blocking;
use storage_node_api::content::batches;
use storage_node_api::limits::LIVE_PAGE_CHUNKS;
use storage_node_api::map::ClusterMap;
use storage_node_api::placement::Placement;
use storage_node_api::{DedupDomain, GroupId, NodeId};
use storage_node_machine::live_chunks;

use super::StorageNode;
use super::copy::BATCH_BYTES;
use super::lack::{Lack, Missing, bytes_of, places_alike};
use crate::pace::Pace;

/// Copies of what has no place.
const PLACELESS_COPIES: usize = 3;

/// How long after a look that found all chunks the next one follows.
const LOOK: Duration = Duration::from_secs(20);
/// A large site waits this many times as long as its last scan took, up to [`MAX_SCAN_PAUSE`].
const PAUSE_PER_SCAN: u32 = 100;
const MAX_SCAN_PAUSE: Duration = Duration::from_secs(3600);
/// The same after one that left some missing, unless that one was in vain and took longer.
const LOOK_AGAIN: Duration = Duration::from_millis(200);
/// As long at most while looks find nothing of what is missing: each takes twice the pause of the one before.
const LOOK_IN_VAIN: Duration = Duration::from_secs(5);
/// How many chunks are looked for in the index at a time.
const STEP_CHUNKS: usize = 256;
/// Of a look that is not expected to find anything: not all of the time.
const TRANQUIL: Pace = Pace::Tranquil {
    bytes_per_second: u64::MAX,
};

pub(super) async fn run(node: Weak<StorageNode>) {
    let mut again = LOOK_AGAIN;
    loop {
        let Some(strong) = node.upgrade() else { return };
        let clock = Arc::clone(&strong.parts.runtime.clock);
        let began = clock.monotonic();
        let before = strong.missing_chunks();
        // Before the look, so that a change during it is followed by another.
        let mut map = strong.parts.map.subscribe();
        let filled = strong.fill().await;
        let missing = strong.missing_chunks();
        let manifests = Arc::clone(&strong.parts.machines.states.manifests);
        drop(strong);
        again = next_pause(again, before, missing);
        let took = clock.monotonic().saturating_sub(began);
        let pause = match filled {
            Some(Filled::Wholly) => (took * PAUSE_PER_SCAN).clamp(LOOK, MAX_SCAN_PAUSE),
            Some(Filled::SoFar) => LOOK_AGAIN,
            Some(Filled::Waiting) | None => took.clamp(again, LOOK),
        };
        tokio::select! {
            _ = map.changed() => again = LOOK_AGAIN,
            () = manifests.needs_scan.notified(), if pause >= LOOK => {}
            () = clock.sleep(pause) => {}
        }
    }
}

/// The pause after a look that left chunks missing, from the last one and how many were missing before and after.
fn next_pause(last: Duration, before: Option<u64>, after: Option<u64>) -> Duration {
    match after {
        Some(1..) if after == before => (last * 2).min(LOOK_IN_VAIN),
        _ => LOOK_AGAIN,
    }
}

/// Whether a node keeps a chunk that the policy places nowhere, because the nodes that it names are gone: some
/// do until it has a place, or the last copy would leave with its node.
fn is_kept_for_want_of_a_place(
    placement: &Placement,
    chunk: &ChunkId,
    map: &ClusterMap,
    own: NodeId,
) -> bool {
    let order = placement.order(chunk).into_iter();
    let stays = |id: &NodeId| map.node(*id).is_some_and(|node| !node.draining);
    order
        .filter(stays)
        .take(PLACELESS_COPIES)
        .any(|id| id == own)
}

/// Live chunks that this node should hold, in the order of their blobs.
type Page = BTreeMap<DedupDomain, Vec<ChunkRef>>;

/// The treatment of missing chunks in a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scan {
    Count,
    Copy,
}

/// What a round has come to.
#[derive(Clone, Copy, Debug)]
enum Filled {
    /// Nothing is missing by its map.
    Wholly,
    /// All came that was counted, but replicas were still catching up.
    SoFar,
    /// Chunks are still missing, or replicas are behind and name none that are.
    Waiting,
}

impl StorageNode {
    /// Fetches what is missing. Nothing if that could not be found out.
    async fn fill(self: &Arc<Self>) -> Option<Filled> {
        let map = &self.current_map()?;
        // Asked before the look: what was committed before a replica adopted its map is in the
        // listing. A map from before this start says nothing of what was written while the node was away.
        let started = map.node(self.id()).map(|own| own.incarnation);
        let adopted = self
            .adopted(map)
            .filter(|_| started == Some(self.parts.incarnation));
        self.parts.members.set_map(map);
        self.note_lack(|lack| lack.begin(map));
        let mut counted = Missing::default();
        let missing = if self.lack().was_whole(map) {
            self.look(map, TRANQUIL, Scan::Copy).await?
        } else {
            counted = self.look(map, Pace::Fast, Scan::Count).await?;
            self.note_lack(|lack| lack.missing = counted);
            match counted.chunks {
                0 => counted,
                _ => self.look(map, Pace::Fast, Scan::Copy).await?,
            }
        };
        self.note_lack(|lack| lack.looked(map, adopted, missing));
        Some(match missing.chunks {
            0 if self.lack().whole_at >= Some(map.epoch) => Filled::Wholly,
            0 if counted.chunks > 0 => Filled::SoFar,
            _ => Filled::Waiting,
        })
    }

    /// Keeps news for those who ask, and for the metrics.
    pub(super) fn note_lack(&self, news: impl FnOnce(&mut Lack)) {
        let mut lack = self.lack.lock().unwrap_or_else(PoisonError::into_inner);
        news(&mut lack);
        self.parts.members.set_lack(&lack);
    }

    /// Goes through all live chunks once. Returns what is still
    /// missing, or nothing if that could not be found out.
    async fn look(
        self: &Arc<Self>,
        map: &Arc<ClusterMap>,
        pace: Pace,
        scan: Scan,
    ) -> Option<Missing> {
        let clock = &self.parts.runtime.clock;
        let mut missing = Missing::default();
        for group in map.owners() {
            let mut after = Some(Vec::new());
            while let Some(from) = after {
                let began = clock.monotonic();
                let _copying = self.parts.erasures.begin_copy();
                let (page, last) = self.page(group, from, map).await?;
                self.rest(pace, began, map).await?;
                for (domain, chunks) in page {
                    let mut lacking = self.lacking(domain, &chunks, map, pace).await?;
                    if scan == Scan::Copy {
                        lacking = self.copy(map, domain, &lacking).await;
                    }
                    missing.add(&lacking);
                }
                after = last;
            }
        }
        Some(missing)
    }

    /// Leaves the node to others after a step of a look. Nothing if placement has changed meanwhile.
    async fn rest(&self, pace: Pace, began: Duration, map: &ClusterMap) -> Option<()> {
        pace.rest(&*self.parts.runtime.clock, 0, began).await;
        places_alike(&*self.current_map()?, map).then_some(())
    }

    /// The next live chunks after a key, and the key to go on from, if there
    /// are more.
    async fn page(
        self: &Arc<Self>,
        group: GroupId,
        after: Vec<u8>,
        map: &Arc<ClusterMap>,
    ) -> Option<(Page, Option<Vec<u8>>)> {
        let (node, map) = (Arc::clone(self), Arc::clone(map));
        let read = move || {
            let view = node.view(group).ok()?;
            let mut page = Page::new();
            let mut seen = 0;
            let last = live_chunks(&view, &after, &mut |domain, chunks| {
                seen += chunks.len();
                let ours = node.placed_here(&map, domain, chunks);
                page.entry(domain).or_default().extend(ours);
                if seen >= LIVE_PAGE_CHUNKS {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            })
            .ok()?;
            Some((page, last))
        };
        run_blocking(&*self.parts.runtime.tasks, "list live chunks", read)
            .await
            .ok()?
    }

    /// Returns the chunks that this node should hold.
    fn placed_here(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Vec<ChunkRef> {
        let placement = Placement::new(domain, map);
        let is_placed = |chunk: &&ChunkRef| match placement.copies() {
            0 => is_kept_for_want_of_a_place(&placement, &chunk.id, map, self.id()),
            _ => placement.is_placed(&chunk.id, self.id()),
        };
        chunks.iter().filter(is_placed).copied().collect()
    }

    /// Those of these chunks that are not here, each once.
    async fn lacking(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
        map: &ClusterMap,
        pace: Pace,
    ) -> Option<Vec<ChunkRef>> {
        let (mut lacking, mut seen) = (Vec::new(), HashSet::new());
        for step in chunks.chunks(STEP_CHUNKS) {
            let began = self.parts.runtime.clock.monotonic();
            let ids: Vec<ChunkId> = step.iter().map(|chunk| chunk.id).collect();
            // A look that pins nothing: what is here and dead must stay collectable.
            let held = self.parts.chunks.held(domain, &ids).await.ok()?;
            for (chunk, is_held) in step.iter().zip(held) {
                if !is_held && seen.insert(chunk.id) {
                    lacking.push(*chunk);
                }
            }
            self.rest(pace, began, map).await?;
        }
        Some(lacking)
    }

    /// Copies one batch while another is on its way; returns what is left.
    async fn copy(
        &self,
        map: &ClusterMap,
        domain: DedupDomain,
        lacking: &[ChunkRef],
    ) -> Vec<ChunkRef> {
        let copy = |batch| async move {
            let left = self.pull_batch(map, domain, batch).await;
            self.note_lack(|lack| lack.missing.copied(batch, &left));
            self.pay_for(bytes_of(batch) - bytes_of(&left)).await;
            left
        };
        let copies: Vec<_> = batches(lacking, BATCH_BYTES).map(copy).collect();
        stream::iter(copies)
            .buffer_unordered(self.parts.fill_requests.get().into())
            .concat()
            .await
    }

    /// Waits for as long as so many bytes take at the set rate. Not for a share of the time, as the scrub does: that would
    /// be long after a peer that did not answer.
    async fn pay_for(&self, bytes: u64) {
        if bytes == 0 {
            return;
        }
        // One pause after the other, so that they add up to the rate.
        let _pausing = self.fill_pause.lock().await;
        if self.lack().is_hurried() {
            return;
        }
        let bytes_per_second = self.parts.fill_bytes_per_second.get();
        let pause = Pace::Tranquil { bytes_per_second }.pause(bytes, Duration::ZERO);
        self.parts.runtime.clock.sleep(pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::{LOOK_AGAIN, LOOK_IN_VAIN, next_pause};

    #[test]
    fn looks_in_vain_become_rare_until_something_is_found() {
        let mut pause = LOOK_AGAIN;
        for _ in 0..10 {
            let next = next_pause(pause, Some(3), Some(3));
            assert_eq!(next, (pause * 2).min(LOOK_IN_VAIN));
            pause = next;
        }
        assert_eq!(pause, LOOK_IN_VAIN);
        for (before, after) in [(Some(3), Some(2)), (Some(0), Some(0)), (None, None)] {
            assert_eq!(next_pause(pause, before, after), LOOK_AGAIN);
        }
    }
}
