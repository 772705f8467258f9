//! The [`Window`]s with which this process sends requests, so that no group applies a retry that it has forgotten.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use storage_node_api::map::{ClusterMap, DEADLINE_VERSION};
use storage_node_api::order::Window;
use storage_node_api::{GroupId, RequestId};

/// The most requests of unknown effect whose window is kept. Each has occupied a caller for seconds, so this is far
/// more than can be waiting for their retry.
const MAX_UNCERTAIN: usize = 65_536;

/// The windows of new requests, and of those that a caller may repeat.
#[derive(Debug, Default)]
pub(super) struct Windows(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The start that each group has named last.
    starts: BTreeMap<GroupId, u64>,
    uncertain: BTreeMap<RequestId, Window>,
    /// The keys of `uncertain`, oldest first.
    order: VecDeque<RequestId>,
}

impl Windows {
    /// Returns the window of a new request, or `None` while a node of 1.1.0 may get it.
    pub(super) fn open(&self, map: &ClusterMap, group: GroupId) -> Option<Window> {
        let first = self.lock().starts.get(&group).copied().unwrap_or(0);
        (map.machine_version >= DEADLINE_VERSION).then_some(Window { group, first })
    }

    /// Lets the windows of new requests begin where a group's refusal says.
    pub(super) fn move_on(&self, group: GroupId, next: u64) {
        self.lock().starts.insert(group, next);
    }

    /// Returns the window of a request that has ended with an unknown effect.
    pub(super) fn of_uncertain(&self, id: RequestId) -> Option<Window> {
        self.lock().uncertain.get(&id).copied()
    }

    /// Keeps the window of a request whose effect is unknown.
    pub(super) fn keep_uncertain(&self, id: RequestId, window: Window) {
        let mut state = self.lock();
        if state.uncertain.insert(id, window).is_none() {
            state.order.push_back(id);
        }
        if state.order.len() > MAX_UNCERTAIN
            && let Some(oldest) = state.order.pop_front()
        {
            state.uncertain.remove(&oldest);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
