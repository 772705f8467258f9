use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use runtime::Runtime;
use storage_node_api::map::{self, ClusterMap, METADATA_GROUP};
use storage_node_api::node::Node;
use storage_node_api::{GroupId, NodeId};

use super::config::Checked;
use super::latency::{Distance, Latencies, Rank};
use super::leases::Leases;
use super::links::Links;
use super::map::Maps;
use super::pace::{Backoff, Deadline};
use super::positions::Positions;
use super::put::{Questions, Stragglers};
use super::windows::Windows;

/// The storage tier over a set of nodes. It is a
/// [`Storage`](storage_node_api::Storage); share it in an `Arc`.
///
/// Dropping a call that is under way gives it up: of a write, that means that
/// its effect is unknown.
pub struct Client {
    pub(super) links: Arc<dyn Links>,
    pub(super) runtime: Runtime,
    pub(super) config: Checked,
    pub(super) maps: Arc<Maps>,
    /// Who led each group when it was last heard of. As many as there are groups.
    pub(super) leaders: Mutex<BTreeMap<GroupId, NodeId>>,
    /// Of fetching chunks.
    pub(super) bulk: Latencies,
    /// Of storing chunks.
    pub(super) stores: Latencies,
    /// Bytes of chunks that are being moved.
    pub(super) underway: AtomicU64,
    /// Of reading from replicas.
    pub(super) replicas: Latencies,
    pub(super) stragglers: Stragglers,
    pub(super) questions: Arc<Questions>,
    pub(super) positions: Positions,
    pub(super) windows: Windows,
    pub(super) leases: Arc<Leases>,
    /// The groups that are read offline. Their writes and linearizable reads fail at once.
    offline: Mutex<BTreeSet<GroupId>>,
}

impl Client {
    /// A client that reaches nodes through `links`. Asks nobody yet.
    pub fn new(links: Arc<dyn Links>, runtime: Runtime, config: Checked) -> Self {
        Self {
            maps: Maps::new(Arc::clone(&links), runtime.clone(), config.clone()),
            links,
            runtime,
            config,
            leaders: Mutex::default(),
            bulk: Latencies::default(),
            stores: Latencies::default(),
            underway: AtomicU64::new(0),
            replicas: Latencies::default(),
            stragglers: Stragglers::default(),
            questions: Arc::default(),
            positions: Positions::default(),
            windows: Windows::default(),
            leases: Arc::default(),
            offline: Mutex::default(),
        }
    }

    /// Returns once the client learns that the cluster was recovered from a survivor. Versions of repositories may go
    /// back then, so the caller must drop its caches.
    pub async fn recovered(&self) {
        self.maps.recovered().await;
    }

    /// Returns the map, and waits until the deadline if there is none yet.
    pub(super) async fn wait_for_map(&self) -> Option<Arc<ClusterMap>> {
        self.maps.wait(&self.deadline(), &mut self.backoff()).await
    }

    pub(super) fn offline_groups(&self) -> MutexGuard<'_, BTreeSet<GroupId>> {
        self.offline.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a group is read offline, as all are while the metadata is.
    pub(super) fn is_offline(&self, group: GroupId) -> bool {
        let groups = self.offline_groups();
        groups.contains(&group) || groups.contains(&METADATA_GROUP)
    }

    pub(super) fn deadline(&self) -> Deadline {
        Deadline::after(&self.runtime.clock, self.config.deadline)
    }

    pub(super) fn backoff(&self) -> Backoff {
        let (min, max) = (self.config.backoff_min, self.config.backoff_max);
        Backoff::new(&self.runtime, min, max)
    }

    /// How the nodes of a map compare by these observations.
    pub(super) fn ranks(&self, map: &ClusterMap, observed: &Latencies) -> BTreeMap<NodeId, Rank> {
        let now = self.runtime.clock.monotonic();
        let region = self.region(map);
        let nodes = map.nodes.iter();
        nodes
            .map(|node| {
                let distance = if self.is_near(node.id) {
                    Distance::Near
                } else if region.is_some_and(|region| region == node.region) {
                    Distance::SameRegion
                } else {
                    Distance::Elsewhere
                };
                (node.id, observed.rank(node.id, distance, now))
            })
            .collect()
    }

    /// The region that this process is in: as it was told, or that of the node
    /// that is near.
    pub(super) fn region<'a>(&'a self, map: &'a ClusterMap) -> Option<&'a str> {
        if let Some(region) = &self.config.region {
            return Some(region);
        }
        let near = map.nodes.iter().find(|node| self.is_near(node.id))?;
        Some(&near.region)
    }

    fn is_near(&self, node: NodeId) -> bool {
        match self.config.near {
            Some(near) => node == near,
            None => self.links.is_local(node),
        }
    }

    pub(super) fn link(&self, map: &ClusterMap, node: NodeId) -> Option<Arc<dyn Node>> {
        map.node(node).map(|node: &map::Node| self.links.node(node))
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("links", &self.links)
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}
