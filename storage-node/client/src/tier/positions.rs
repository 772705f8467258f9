//! The log positions that this process has seen.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use storage_node_api::map::ClusterMap;
use storage_node_api::{GroupId, Slot};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Position {
    /// The last write of this process to a group.
    Written(GroupId),
    /// The newest state of the metadata that it has read or written, which is the stamp of its next write.
    Metadata,
    /// The highest stamp of a slot that it has read or written. Its caches can be that far ahead of a replica.
    Stamp(Slot),
}

/// Each position's highest index, with the number of recoveries for which it is valid.
#[derive(Debug, Default)]
pub(super) struct Positions(Mutex<BTreeMap<Position, (u32, u64)>>);

impl Positions {
    pub(super) fn raise(&self, map: &ClusterMap, position: Position, index: u64) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = all.entry(position).or_default();
        *known = (*known).max((map.members.recoveries, index));
    }

    pub(super) fn get(&self, map: &ClusterMap, position: Position) -> u64 {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = all
            .get(&position)
            .filter(|it| it.0 == map.members.recoveries);
        known.map_or(0, |it| it.1)
    }
}
