//! The collections of an erasure.
//!
//! A sweep spares an unlisted chunk that was touched or is leased, and cannot tell a deleted one from an upload in progress. An
//! erasure therefore waits until each chunk that its first sweep spared has been dropped or listed. Later uploads do not delay
//! it. It only starts cycles and watches them, so the rules of collection stay as they are.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use chunking::ChunkId;
use storage_node_api::order::Command;
use storage_node_api::{DedupDomain, Generation};

use super::super::StorageNode;

/// The most spared chunks that are remembered, in about 60 MB. Beyond it, the next sweep counts as the first.
const MAX_SPARED_CHUNKS: usize = 1 << 20;

/// The pause between two checks of the collector.
const POLL: Duration = Duration::from_millis(100);

/// The shortest and longest pause before a cycle. Each cycle makes uploads in progress renew their receipts.
const CYCLE_PAUSES: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(600));

/// The unlisted chunks that one sweep has left in place.
#[derive(Debug, Default)]
pub(super) struct SparedChunks {
    chunks: BTreeSet<(DedupDomain, ChunkId)>,
    has_overflowed: bool,
}

impl SparedChunks {
    pub(super) fn add(&mut self, domain: DedupDomain, chunks: Vec<ChunkId>) {
        self.has_overflowed |= self.chunks.len() + chunks.len() > MAX_SPARED_CHUNKS;
        if !self.has_overflowed {
            self.chunks
                .extend(chunks.into_iter().map(|id| (domain, id)));
        }
    }
}

/// The sweeps that an erasure is watching, if there is one.
#[derive(Debug, Default)]
pub(super) struct Spared(Mutex<Option<Watch>>);

#[derive(Debug)]
struct Watch {
    /// Only sweeps of later generations count.
    after: Generation,
    /// The chunks that every such sweep has spared; `None` before the first.
    chunks: Option<BTreeSet<(DedupDomain, ChunkId)>>,
}

impl Spared {
    fn lock(&self) -> MutexGuard<'_, Option<Watch>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn watch(&self, after: Generation) {
        let chunks = None;
        *self.lock() = Some(Watch { after, chunks });
    }

    /// Whether the sweep of this generation has to report what it spares.
    pub(super) fn watches(&self, generation: Generation) -> bool {
        self.lock().as_ref().is_some_and(|it| it.after < generation)
    }

    /// Takes the result of a complete sweep.
    pub(super) fn record(&self, generation: Generation, mut spared: SparedChunks) {
        let mut state = self.lock();
        let Some(watch) = state.as_mut().filter(|it| it.after < generation) else {
            return;
        };
        watch.after = generation;
        if spared.has_overflowed {
            return;
        }
        if let Some(earlier) = &watch.chunks {
            spared.chunks.retain(|chunk| earlier.contains(chunk));
        }
        watch.chunks = Some(spared.chunks);
        if watch.chunks.as_ref().is_some_and(BTreeSet::is_empty) {
            *state = None;
        }
    }

    /// Returns the generation after which another sweep is needed, or `None` once no chunk is left.
    fn needs_sweep_after(&self) -> Option<Generation> {
        self.lock().as_ref().map(|watch| watch.after)
    }
}

impl StorageNode {
    /// Starts cycles until this node has dropped every chunk that no blob names now.
    pub(in crate::node) async fn collect_deleted(&self) {
        let (collecting, clock) = (&self.parts.collecting, &self.parts.runtime.clock);
        let current = loop {
            if let (Some(map), Some(_)) = (self.current_map(), collecting.started_in())
                && let Some(current) = self.ask_the_cluster(&map).await
            {
                break current;
            }
            clock.sleep(POLL).await;
        };
        collecting.spared.watch(current);
        // The first pause lets the other nodes read the same generation, so that one cycle serves all.
        let (mut pause, mut waiting_since) = (CYCLE_PAUSES.0, clock.monotonic());
        let mut last = current;
        while let Some(after) = collecting.spared.needs_sweep_after() {
            if std::mem::replace(&mut last, after) != after {
                (pause, waiting_since) = ((pause * 2).min(CYCLE_PAUSES.1), clock.monotonic());
            }
            if clock.monotonic().saturating_sub(waiting_since) >= pause {
                self.advance_beyond(after).await;
            }
            clock.sleep(POLL).await;
        }
    }

    /// Starts a cycle, unless a sweep after this generation is still to come or a new cycle would void a node's sweep.
    async fn advance_beyond(&self, after: Generation) {
        let Some(map) = self.current_map() else {
            return;
        };
        let seen = map.generation;
        let collecting = &self.parts.collecting;
        // A sweep that began before the watch did is never recorded.
        let is_missed = collecting.swept() >= Some(seen)
            && collecting.spared.needs_sweep_after() == Some(after);
        let is_due = seen == after || (seen > after && is_missed);
        if is_due && self.have_barriers_passed(&map) && !self.is_any_node_sweeping(&map).await {
            self.tell_cluster(&map, Command::Advance { seen }).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ChunkId, DedupDomain, Generation, Spared, SparedChunks};

    fn sweep(spared: &Spared, generation: u64, chunks: &[u8]) -> Option<Generation> {
        let mut found = SparedChunks::default();
        found.add(
            DedupDomain(1),
            Vec::from_iter(chunks.iter().map(|it| ChunkId::of(&[*it]))),
        );
        spared.record(Generation(generation), found);
        spared.needs_sweep_after()
    }

    #[test]
    fn only_the_chunks_that_the_first_sweep_spared_delay_an_erasure() {
        let spared = Spared::default();
        spared.watch(Generation(4));
        assert_eq!(sweep(&spared, 4, &[]), Some(Generation(4)), "too early");
        assert_eq!(sweep(&spared, 5, &[1, 2]), Some(Generation(5)));
        assert_eq!(sweep(&spared, 6, &[2, 3]), Some(Generation(6)));
        let overflowed = SparedChunks {
            has_overflowed: true,
            ..SparedChunks::default()
        };
        spared.record(Generation(7), overflowed);
        assert_eq!(spared.needs_sweep_after(), Some(Generation(7)));
        assert_eq!(sweep(&spared, 8, &[3, 4]), None);
    }
}
