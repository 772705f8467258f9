//! Fetches again what was found corrupt, by the scrub or by any read, from
//! peers that have it intact.
//!
//! What no peer has is read here once more, now and then: the disk may only have been away.
//!
//! What was fetched is verified and stored as a new record, at the present
//! generation; the corrupt bytes stay where they are until their volume goes.
//! A restart finds in the index what is left to do.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::{Arc, Weak};
use std::time::Duration;

use chunking::ChunkRef;
use runtime::run_blocking;
use storage_node_api::DedupDomain;
use storage_node_api::content::batches;
use storage_node_api::map::ClusterMap;
use storage_node_api::scrub::ScrubOrder;
use storage_node_machine::live_chunks;

use super::StorageNode;
use super::copy::{BATCH_BYTES, Copier};
use crate::volumes::{Quarantined, StoreError};

/// How long to wait before what nobody had, or could be asked for, is tried
/// again the first time; each time twice as long.
const AGAIN: Duration = Duration::from_secs(1);
/// The longest of these pauses, and the one when there is nothing to do.
const LONGEST: Duration = Duration::from_secs(60);

/// The longest pause between two looks at a chunk of which there is no other copy.
const RAREST_LOOK: Duration = Duration::from_secs(3600);
/// How many of them a round takes in vain: a disk may need seconds for each.
const LOOKS_IN_VAIN: usize = 3;

/// What a round left.
#[derive(Debug, Default)]
struct Left {
    /// Chunks that are still corrupt.
    quarantined: BTreeSet<Quarantined>,
    /// Those that every peer has said it lacks.
    nowhere: BTreeSet<Quarantined>,
}

/// When chunks that no peer could give are read here once more, each time after twice as long: a disk
/// that was away for a moment has lost nothing, and one that is bad takes seconds to say so.
#[derive(Debug, Default)]
struct SecondLooks(BTreeMap<Quarantined, Look>);

#[derive(Clone, Copy, Debug)]
struct Look {
    at: Duration,
    pause: Duration,
}

impl SecondLooks {
    /// Those of these chunks whose time has come; others than these are forgotten.
    fn due(&mut self, corrupt: &BTreeSet<Quarantined>, now: Duration) -> Vec<Quarantined> {
        self.0.retain(|chunk, _| corrupt.contains(chunk));
        let is_due = |chunk: &&Quarantined| self.0.get(*chunk).is_none_or(|look| look.at <= now);
        corrupt.iter().filter(is_due).copied().collect()
    }

    fn was_in_vain(&mut self, chunk: Quarantined, now: Duration) {
        let before = self.0.get(&chunk);
        let pause = before.map_or(AGAIN, |look| (look.pause * 2).min(RAREST_LOOK));
        let at = now + pause;
        self.0.insert(chunk, Look { at, pause });
    }
}

pub(super) async fn run(node: Weak<StorageNode>) {
    let mut pause = AGAIN;
    let (mut told, mut looks) = (BTreeSet::new(), SecondLooks::default());
    loop {
        let Some(strong) = node.upgrade() else { return };
        let left = match strong.repair(&mut told, &mut looks).await {
            Ok(left) => left,
            Err(error) => {
                tracing::error!(
                    error = &error as &dyn std::error::Error,
                    "corrupt chunks cannot be repaired"
                );
                1
            }
        };
        pause = if left == 0 {
            LONGEST
        } else {
            (pause * 2).min(LONGEST)
        };
        let chunks = Arc::clone(&strong.parts.chunks);
        let clock = Arc::clone(&strong.parts.runtime.clock);
        drop(strong);
        tokio::select! {
            () = clock.sleep(pause) => {}
            () = chunks.quarantine_grows() => pause = AGAIN,
        }
    }
}

impl StorageNode {
    /// Replaces what it can; returns how many corrupt chunks are left. `told` are those
    /// of which it was said that they are lost.
    async fn repair(
        self: &Arc<Self>,
        told: &mut BTreeSet<Quarantined>,
        looks: &mut SecondLooks,
    ) -> Result<usize, StoreError> {
        let chunks = &self.parts.chunks;
        let asked = chunks.quarantined().await?;
        let mut left = match self.current_map() {
            Some(map) if !asked.is_empty() => self.replace(&asked, &map).await,
            _ => Left::default(),
        };
        self.look_again(&mut left, looks).await?;
        let nowhere = left.nowhere.len();
        let lost = self.live_among(left.nowhere).await;
        for lost in lost.difference(told) {
            tracing::error!(chunk.id = %lost.id, domain = lost.domain.0,
                "a corrupt chunk is on no other node: restore it from a backup");
        }
        *told = lost;
        let dead = nowhere.saturating_sub(told.len());
        let scrubbing = &self.parts.scrubbing;
        scrubbing.left(told.len() as u64, dead as u64);
        self.order_scrub(ScrubOrder::Look);
        Ok(left.quarantined.len())
    }

    /// Reads once more what no peer could give, until a few are corrupt indeed.
    async fn look_again(&self, left: &mut Left, looks: &mut SecondLooks) -> Result<(), StoreError> {
        let clock = &self.parts.runtime.clock;
        let (mut whole, mut in_vain) = (false, 0);
        for chunk in looks.due(&left.quarantined, clock.monotonic()) {
            if self.parts.chunks.look_again(&chunk).await? {
                left.quarantined.remove(&chunk);
                left.nowhere.remove(&chunk);
                whole = true;
            } else {
                looks.was_in_vain(chunk, clock.monotonic());
                in_vain += 1;
                if in_vain == LOOKS_IN_VAIN {
                    break;
                }
            }
        }
        if whole {
            // The disk is back: all are worth another look.
            *looks = SecondLooks::default();
        }
        Ok(())
    }

    async fn replace(&self, asked: &[Quarantined], map: &ClusterMap) -> Left {
        let mut by_domain: BTreeMap<DedupDomain, Vec<ChunkRef>> = BTreeMap::new();
        for chunk in asked {
            by_domain
                .entry(chunk.domain)
                .or_default()
                .push(chunk.chunk());
        }
        let copier = Copier::new(self, map);
        let mut left = Left::default();
        for (domain, chunks) in by_domain {
            for batch in batches(&chunks, BATCH_BYTES) {
                let not_copied = copier.copy(domain, batch).await;
                let count = (batch.len() - not_copied.chunks.len()) as u64;
                if count > 0 {
                    tracing::info!(chunks = count, "corrupt chunks were replaced from a peer");
                    self.parts.scrubbing.repaired(count);
                }
                let corrupt = not_copied.chunks.iter();
                let corrupt = corrupt.map(|chunk| Quarantined::of(domain, chunk));
                if not_copied.are_nowhere {
                    left.nowhere.extend(corrupt.clone());
                }
                left.quarantined.extend(corrupt);
            }
        }
        left
    }

    /// Those of these chunks that a blob needs, as far as the replicas here know;
    /// all if they cannot be read.
    async fn live_among(self: &Arc<Self>, chunks: BTreeSet<Quarantined>) -> BTreeSet<Quarantined> {
        let Some(map) = self.current_map().filter(|_| !chunks.is_empty()) else {
            return chunks;
        };
        let (node, asked) = (Arc::clone(self), chunks.clone());
        let find = move || {
            let mut live = BTreeSet::new();
            for group in map.owners() {
                let view = node.view(group).ok()?;
                live_chunks(&view, &[], &mut |domain, listed| {
                    let listed = listed.iter().map(|chunk| Quarantined::of(domain, chunk));
                    live.extend(listed.filter(|chunk| asked.contains(chunk)));
                    ControlFlow::Continue(())
                })
                .ok()?;
            }
            Some(live)
        };
        let found = run_blocking(&*self.parts.runtime.tasks, "look who needs a chunk", find).await;
        found.ok().flatten().unwrap_or(chunks)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use chunking::ChunkId;
    use storage_node_api::DedupDomain;

    use super::SecondLooks;
    use crate::volumes::Quarantined;

    #[test]
    fn what_stays_corrupt_is_read_ever_more_rarely() {
        let chunk = |number: u8| Quarantined {
            domain: DedupDomain(1),
            id: ChunkId::from_bytes([number; 32]),
            length: 1,
        };
        let mut looks = SecondLooks::default();
        let mut corrupt = BTreeSet::from([chunk(1)]);
        let mut seen = Vec::new();
        for second in 0..20_000 {
            let now = Duration::from_secs(second);
            for chunk in looks.due(&corrupt, now) {
                looks.was_in_vain(chunk, now);
                seen.push(second);
            }
        }
        assert_eq!(seen[..6], [0, 1, 3, 7, 15, 31]);
        assert_eq!(seen[12..], [4095, 7695, 11295, 14895, 18495]);
        corrupt.insert(chunk(2));
        let now = Duration::from_secs(20_000);
        assert_eq!(looks.due(&corrupt, now), [chunk(2)], "a new one at once");
        assert_eq!(looks.due(&BTreeSet::new(), now), []);
        assert_eq!(looks.due(&corrupt, now).len(), 2, "corrupt once more");
    }
}
