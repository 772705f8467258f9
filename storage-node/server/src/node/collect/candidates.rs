use std::collections::BTreeMap;

use chunking::{ChunkId, ChunkRef};
use storage_node_api::{DedupDomain, Generation};

use crate::volumes::{ChunkStore, StoreError};

/// The most chunks that are held against the listings at a time: some 40 MB. A
/// node with more goes over the listings once for each so many.
///
/// What is kept in memory is what the node may drop and not what the cluster
/// names, of which a node has no say in how much it is; a node with a million
/// chunks reads each listing once.
pub(super) const PASS_CHUNKS: usize = 1 << 20;

/// Chunks that are looked at in one step.
const STEP_CHUNKS: usize = 2048;

/// Chunks of the store that are not known to be needed, in order.
#[derive(Debug)]
pub(super) struct Candidates {
    domains: BTreeMap<DedupDomain, Vec<Candidate>>,
    count: usize,
    limit: usize,
    last: Option<(DedupDomain, ChunkId)>,
    /// How many chunks were looked at to find these.
    pub(super) looked_at: u64,
}

/// One of them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate {
    pub(super) chunk: ChunkRef,
    pub(super) touched: Generation,
    pub(super) listed: bool,
}

impl Candidates {
    /// None yet of those behind a chunk, and so many at most.
    pub(super) fn after(last: Option<(DedupDomain, ChunkId)>, limit: usize) -> Self {
        Self {
            domains: BTreeMap::new(),
            count: 0,
            limit,
            last,
            looked_at: 0,
        }
    }

    /// Looks at the next chunks of the store for those that were last touched before
    /// a generation; whether there may be more to add. Blocks on the disk.
    pub(super) fn step(
        &mut self,
        store: &ChunkStore,
        before: Generation,
    ) -> Result<bool, StoreError> {
        let entries = match self.last {
            Some((domain, id)) => store.iter_after(domain, id),
            None => store.iter(),
        };
        let mut looked_at = 0;
        for stored in entries.take(STEP_CHUNKS) {
            let stored = stored?;
            looked_at += 1;
            self.last = Some((stored.domain, stored.chunk.id));
            if stored.touched < before {
                let of_domain = self.domains.entry(stored.domain).or_default();
                of_domain.push(Candidate {
                    chunk: stored.chunk,
                    touched: stored.touched,
                    listed: false,
                });
                self.count += 1;
                if self.count == self.limit {
                    break;
                }
            }
        }
        self.looked_at += looked_at;
        if looked_at == 0 {
            self.last = None;
        }
        Ok(looked_at > 0 && self.count < self.limit)
    }

    /// Where the next ones begin; nothing if these are the last.
    pub(super) fn last(&self) -> Option<(DedupDomain, ChunkId)> {
        self.last
    }

    pub(super) fn is_empty(&self) -> bool {
        self.domains.is_empty()
    }

    /// Returns whether any chunk is in no listing.
    pub(super) fn has_unlisted(&self) -> bool {
        self.domains.values().flatten().any(|it| !it.listed)
    }

    /// These chunks are listed.
    pub(super) fn mark(&mut self, listed: &[(DedupDomain, ChunkRef)]) {
        for (domain, chunk) in listed {
            let Some(candidates) = self.domains.get_mut(domain) else {
                continue;
            };
            let found = candidates.binary_search_by(|known| known.chunk.id.cmp(&chunk.id));
            if let Ok(index) = found {
                candidates[index].listed = true;
            }
        }
    }

    /// All of them, by domain.
    pub(super) fn into_domains(self) -> impl Iterator<Item = (DedupDomain, Vec<Candidate>)> {
        self.domains.into_iter()
    }
}
