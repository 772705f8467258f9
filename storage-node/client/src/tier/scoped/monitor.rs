//! Notices when a quorum is lost or regained, and when a nearby node has recovered.

use std::time::Duration;

use futures_util::future::{join, join_all};
use storage_node_api::freshness::{Bound, MAX_LAG};
use storage_node_api::map::METADATA_GROUP;

use super::{OFFLINE_AFTER, ScopedReads};
use crate::tier::latency::Distance;

const INTERVAL: Duration = Duration::from_millis(500);
/// The bound that a healthy cluster is checked with. Unlike an exact read, it wakes no group.
const BOUND: Duration = Duration::from_secs(2);

impl ScopedReads {
    /// Runs until it is dropped.
    pub async fn monitor(self) {
        loop {
            self.client.runtime.clock.sleep(INTERVAL).await;
            join(self.check_quorum(), self.probe_nearby_nodes()).await;
        }
    }

    /// Updates which groups are read offline.
    pub async fn check_quorum(&self) {
        let (client, deadline) = (&self.client, self.client.deadline());
        if self.offline_bound.is_zero() {
            return;
        }
        if client.maps.current(&deadline).await.is_none() {
            return self.set_offline(METADATA_GROUP, true);
        }
        let mut groups = client.offline_groups().clone();
        groups.insert(METADATA_GROUP);
        let check = |group| async move {
            let bound = if client.is_offline(group) {
                Bound::Exact
            } else {
                Bound::Within(BOUND)
            };
            self.set_offline(
                group,
                self.request(group, bound, OFFLINE_AFTER).await.is_none(),
            );
        };
        join_all(groups.into_iter().map(check)).await;
    }

    /// Returns failed nodes of this region to service, so that reads do not stay in another one.
    async fn probe_nearby_nodes(&self) {
        let (client, clock) = (&self.client, &self.client.runtime.clock);
        let Some(map) = client.maps.cached() else {
            return;
        };
        let mut nodes = client.ranks(&map, &client.replicas);
        nodes.retain(|_, rank| rank.failed && rank.distance != Distance::Elsewhere);
        let links = Vec::from_iter(
            nodes
                .into_keys()
                .filter_map(|id| Some((id, client.link(&map, id)?))),
        );
        let mut probes = Vec::new();
        for (id, node) in links {
            probes.push(async move {
                let began = clock.monotonic();
                if let Some(Ok(lags)) = client.deadline().within(INTERVAL, node.lags()).await
                    && !lags.is_empty()
                    && lags.iter().all(|(_, lag)| *lag < MAX_LAG)
                {
                    let now = clock.monotonic();
                    client
                        .replicas
                        .answered(id, now.saturating_sub(began), (began, now));
                }
            });
        }
        join_all(probes).await;
    }
}
