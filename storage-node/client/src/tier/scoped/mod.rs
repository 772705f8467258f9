//! The client's side of [read scopes](storage_node_api::scope).

mod monitor;
mod reader;
mod results;

use std::sync::Arc;
use std::time::Duration;

use storage_node_api::freshness::{Bound, Confirmation};
use storage_node_api::map::{ClusterMap, METADATA_GROUP};
use storage_node_api::node::Node;
use storage_node_api::scope::{Location, Options, Reader, Readers};
use storage_node_api::{GroupId, NodeId, ReadPoint};

use self::reader::ScopedReader;
use super::client::Client;

/// How long confirmations must fail before a group is read offline.
const OFFLINE_AFTER: Duration = Duration::from_secs(3);
/// How long an offline read looks for a replica that is new enough.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(2);

/// A group's confirmation, as a scope keeps it.
#[derive(Clone, Copy, Debug)]
struct Confirmed {
    confirmation: Confirmation,
    bound: Bound,
    node: NodeId,
    /// The monotonic time of its arrival.
    received: Duration,
}

/// Creates the readers of a process. Cheap to clone. Run its [`monitor`](Self::monitor) in the background.
#[derive(Clone, Debug)]
pub struct ScopedReads {
    client: Arc<Client>,
    results: Arc<results::Results>,
    offline_bound: Duration,
}

impl ScopedReads {
    /// Without a quorum, its readers serve data up to the age `offline_bound`. Zero turns that off.
    pub fn new(client: Arc<Client>, offline_bound: Duration) -> Self {
        Self {
            client,
            results: Arc::default(),
            offline_bound,
        }
    }

    async fn request(&self, group: GroupId, bound: Bound, timeout: Duration) -> Option<Confirmed> {
        let client = &self.client;
        let point = match bound {
            Bound::Exact => ReadPoint::Linearizable,
            Bound::Within(_) | Bound::Offline(_) => ReadPoint::Stale,
        };
        let ask = |node: Arc<dyn Node>, group| async move { node.confirm(group, bound).await };
        let request = client.read_from(None, point, |_| group, ask);
        let (confirmation, node) = client.deadline().within(timeout, request).await?.ok()?;
        Some(Confirmed {
            confirmation,
            bound,
            node,
            received: client.runtime.clock.monotonic(),
        })
    }

    /// Confirms a group within the bound, or else for offline reads if they are on.
    async fn confirm(self, group: GroupId, bound: Bound) -> Option<Confirmed> {
        if self.offline_bound.is_zero() {
            return self.request(group, bound, Duration::MAX).await;
        }
        if !self.client.is_offline(group) {
            match self.request(group, bound, OFFLINE_AFTER).await {
                None => self.set_offline(group, true),
                confirmed => return confirmed,
            }
        }
        self.request(group, Bound::Offline(self.offline_bound), OFFLINE_TIMEOUT)
            .await
    }

    fn set_offline(&self, group: GroupId, is_offline: bool) {
        let mut groups = self.client.offline_groups();
        if is_offline && groups.insert(group) {
            tracing::warn!(
                group.id = group.0,
                "no quorum can be reached, serving offline reads"
            );
        } else if !is_offline && groups.remove(&group) {
            tracing::info!(group.id = group.0, "a quorum can be reached again");
        }
    }

    /// Returns whether a confirmation leaves this process's region.
    fn crosses_regions(&self, map: &ClusterMap) -> bool {
        let is_elsewhere = |id: &NodeId| {
            let regions = map.node(*id).zip(self.client.region(map));
            regions.is_some_and(|(node, own)| node.region != own)
        };
        map.nodes.iter().any(|node| is_elsewhere(&node.id)) && {
            let voters = map.seats(METADATA_GROUP).voters;
            voters.iter().filter(|id| is_elsewhere(id)).count() * 2 >= voters.len()
        }
    }
}

impl Readers for ScopedReads {
    fn reader(&self, options: Options) -> Arc<dyn Reader> {
        Arc::new(ScopedReader::new(self.clone(), options))
    }

    fn is_offline(&self) -> bool {
        self.client.is_offline(METADATA_GROUP)
    }

    fn location(&self) -> Location {
        let map = self.client.maps.cached();
        let home = map
            .as_ref()
            .and_then(|map| map.members.order.as_ref()?.home.as_deref());
        match map.as_ref().zip(home) {
            Some((map, home)) if self.client.region(map).is_some_and(|own| own != home) => {
                Location::Remote
            }
            Some(_) => Location::Home,
            None => Location::Anywhere,
        }
    }
}
