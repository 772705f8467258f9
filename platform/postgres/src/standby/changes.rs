//! The times at which this process learnt of new content, which take the place of stamps.
//!
//! Content was written before the process saw it. A confirmation that begins later therefore includes every revocation
//! that preceded the content.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use runtime::Clock;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{RepositoryId, Slot};

/// The most repositories whose versions are remembered.
const REPOSITORIES: usize = 100_000;

#[derive(Debug)]
pub(crate) struct Changes {
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    versions: BTreeMap<RepositoryId, u64>,
    /// By slot, which covers forks.
    times: BTreeMap<Slot, Duration>,
}

impl Changes {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            state: Mutex::default(),
        }
    }

    /// Records the result of a read, before any cache gets it.
    pub(crate) fn record_read(&self, query: &Query, answer: &Answer) {
        let (id, version) = match (query, answer) {
            (Query::Repository(id), Answer::Repository(Some(it))) => (id, it.version),
            (Query::Refs { repository, .. }, Answer::Refs(Some(it))) => (repository, it.version),
            (Query::Packs { repository, .. }, Answer::Packs(Some(it))) => (repository, it.version),
            _ => return,
        };
        let mut state = self.state();
        if state.versions.len() >= REPOSITORIES {
            state.versions.clear();
        }
        if state.versions.insert(*id, version) != Some(version) {
            state.times.insert(id.slot(), self.clock.monotonic());
        }
    }

    pub(crate) fn record_write(&self, slot: Slot) {
        self.state().times.insert(slot, self.clock.monotonic());
    }

    /// Returns the monotonic time of the last change in any of the slots.
    pub(super) fn last(&self, slots: &BTreeSet<Slot>) -> Option<Duration> {
        let state = self.state();
        slots
            .iter()
            .filter_map(|slot| state.times.get(slot))
            .max()
            .copied()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
