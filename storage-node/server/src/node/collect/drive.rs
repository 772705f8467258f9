//! Cycles that begin by themselves.

use std::time::Duration;

use futures_util::future::{Either, join_all, select};
use storage_node_api::Timestamp;
use storage_node_api::collect::{CollectOrder, Cycle, Phase};
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap};
use storage_node_api::order::{Answer, Command, Query, Reply};
use storage_node_machine::query;

use super::super::StorageNode;

/// How long a node may take to report on its collector.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

impl StorageNode {
    /// Called where the cluster group is led: begins a cycle if the last one
    /// began long enough ago and no node is still sweeping. Time only paces it.
    pub(in crate::node) async fn drive_cycles(&self, map: &ClusterMap) {
        let Some(interval) = self.parts.collecting.interval() else {
            return;
        };
        let Some(cycle) = self.cycle() else {
            return;
        };
        let clock = &self.parts.runtime.clock;
        let waited = self.parts.collecting.waited(clock.monotonic());
        let is_due = is_due(cycle.began, clock.now(), waited, interval);
        if is_due && self.have_barriers_passed(map) && !self.is_any_node_sweeping(map).await {
            tracing::info!(
                generation = map.generation.0 + 1,
                "starting a garbage collection cycle"
            );
            let seen = map.generation;
            // A failure is taken up again at the next look.
            let reply = self.commit(CLUSTER_GROUP, Command::Advance { seen }).await;
            if matches!(reply, Some(Reply::Done)) {
                self.parts.collecting.restart_wait(clock.monotonic());
            }
        }
    }

    /// Returns the cycle under way, as the local replica of the cluster group has it.
    fn cycle(&self) -> Option<Cycle> {
        match query(&self.view(CLUSTER_GROUP).ok()?, &Query::Cycle) {
            Ok(Answer::Cycle { cycle, .. }) => Some(cycle),
            _ => None,
        }
    }

    /// Returns whether every group has reported the barrier of the map's generation.
    pub(super) fn have_barriers_passed(&self, map: &ClusterMap) -> bool {
        self.cycle().is_some_and(|cycle| {
            let passed = |group| cycle.barrier_of(group) >= map.generation;
            map.owners().into_iter().all(passed)
        })
    }

    /// Returns whether a node is in the middle of a sweep, which a new cycle would void. Without this check, a sweep
    /// that takes longer than the interval would never end. A node that does not reply delays nothing.
    pub(super) async fn is_any_node_sweeping(&self, map: &ClusterMap) -> bool {
        if self.parts.collecting.report(map.generation).phase == Phase::Sweeps {
            return true;
        }
        let clock = &self.parts.runtime.clock;
        let peers = self.peers_of(map);
        let sweeping = peers.iter().map(|peer| async move {
            match select(
                peer.collect(CollectOrder::Look),
                clock.sleep(REPORT_TIMEOUT),
            )
            .await
            {
                Either::Left((Ok(report), _)) => report.phase == Phase::Sweeps,
                _ => false,
            }
        });
        join_all(sweeping).await.contains(&true)
    }
}

/// Returns whether the next cycle is due. `waited` is monotonic time since this node first led or last began a cycle.
///
/// A group's time never goes back, so after a clock was once far ahead, every cycle seems to begin in the future.
/// Then, and in a new cluster, only `waited` counts.
fn is_due(began: Option<Timestamp>, now: Timestamp, waited: Duration, interval: Duration) -> bool {
    match began {
        Some(began) if began <= now.plus(interval) => now.since(began) >= interval,
        _ => waited >= interval,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use storage_node_api::Timestamp;

    use super::is_due;

    #[test]
    fn a_cycle_is_due_once_per_interval_even_if_the_last_one_is_dated_in_the_future() {
        let interval = Duration::from_millis(100);
        for (began, now, waited, due) in [
            (Some(1_000), 1_099, 500, false),
            (Some(1_000), 1_100, 0, true),
            (Some(1_000), 950, 500, false),
            (Some(1_000), 899, 99, false),
            (Some(1_000), 899, 100, true),
            (None, 1_000, 99, false),
            (None, 1_000, 100, true),
        ] {
            let wait = Duration::from_millis(waited);
            let is = is_due(began.map(Timestamp), Timestamp(now), wait, interval);
            assert_eq!(is, due, "began {began:?}, now {now}, waited {waited}");
        }
    }
}
