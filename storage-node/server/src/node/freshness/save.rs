//! Saves the confirmations, so that a node that restarts without a quorum can serve offline reads.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use runtime::run_blocking;
use storage_node_api::GroupId;

use super::StorageNode;
use crate::directory::SavedConfirmations;

const TICK: Duration = Duration::from_secs(1);
/// The most that a saved confirmation is behind the newest one.
const INTERVAL: Duration = Duration::from_secs(60);

struct Progress {
    saved: SavedConfirmations,
    /// The applied index of each replica that is durable.
    synced: BTreeMap<GroupId, u64>,
    /// The number of replicas that lagged at the last tick.
    lagging: usize,
}

pub(in crate::node) async fn run(node: Weak<StorageNode>) {
    let mut progress = None;
    while let Some(strong) = node.upgrade() {
        let tick = strong.parts.raft.pause(TICK);
        if strong.has_peers() {
            let progress = progress.get_or_insert_with(|| Progress {
                saved: strong.freshness.restored.clone(),
                synced: BTreeMap::new(),
                lagging: 0,
            });
            strong.save_confirmations(progress).await;
        }
        drop(strong);
        tick.await;
    }
}

impl StorageNode {
    async fn save_confirmations(&self, progress: &mut Progress) {
        let saved = &mut progress.saved;
        if saved.recoveries != self.recoveries() {
            saved.recoveries = self.recoveries();
            saved.groups.clear();
            progress.synced.clear();
        }
        let confirmed = Vec::from_iter(self.groups().into_iter().filter_map(|(group, replica)| {
            let (began, index) = self.freshness.of(group).confirmed?;
            Some((group, replica, began.wall, index))
        }));
        let is_due = confirmed.iter().any(|(group, _, began, _)| {
            saved
                .groups
                .get(group)
                .is_none_or(|(old, _)| began < old || began.since(*old) >= INTERVAL)
        });
        // Once a quorum is lost, no later confirmation would save the last interval.
        let lagging = confirmed
            .iter()
            .filter(|it| !self.lag(it.0).is_zero())
            .count();
        let has_lost_quorum = std::mem::replace(&mut progress.lagging, lagging) < lagging;
        if !is_due && !has_lost_quorum {
            return;
        }
        for (group, replica, began, index) in confirmed {
            // Without a leader, a restarted replica does not learn that more of its log is committed.
            // If the sync fails, a restart finds the index unapplied and ignores the record.
            let applied = replica.applied_index();
            if progress.synced.get(&group) != Some(&applied) && replica.sync_applied().await {
                progress.synced.insert(group, applied);
            }
            saved.groups.insert(group, (began, index));
        }
        let (files, saved) = (Arc::clone(&self.parts.files), saved.clone());
        let write = run_blocking(
            &*self.parts.runtime.tasks,
            "save confirmations",
            move || saved.save(&*files),
        );
        if let Ok(Err(error)) = write.await {
            tracing::warn!(%error, "cannot save when the replicas were last up to date");
        }
    }
}
