//! Waits for the cluster to reach a state.

use std::time::Duration;

use storage_node_api::NodeId;
use storage_node_api::map::Standing;
use storage_node_api::node::Node;

use super::{PATIENCE, World};

impl World {
    /// Waits until a node stands so by the newest map.
    pub(crate) async fn stands(&self, id: NodeId, standing: Standing) {
        self.wait_until("the node's standing", |world| {
            world.map().standing(id) == standing
        })
        .await;
    }

    /// Waits until each of these nodes lacks nothing by the newest map.
    pub(crate) async fn whole(&self, ids: &[NodeId]) {
        let began = self.runtime.clock.monotonic();
        loop {
            let mut whole = 0;
            for node in self.links.running() {
                let report = node.members().await.unwrap();
                let is_whole = report.whole_at >= Some(self.map().epoch);
                whole += usize::from(is_whole && ids.contains(&node.id()));
            }
            if whole == ids.len() {
                return;
            }
            let waited = self.runtime.clock.monotonic() - began;
            assert!(waited < PATIENCE, "nodes lack chunks");
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until exactly these nodes vote in every group, as each of them knows.
    pub(crate) async fn voting(&self, ids: &[NodeId]) {
        self.wait_until("the voters", |world| {
            let nodes = world.links.running();
            let nodes = nodes.iter().filter(|node| ids.contains(&node.id()));
            nodes.clone().count() == ids.len()
                && nodes
                    .clone()
                    .all(|node| node.voters().iter().all(|voters| voters == ids))
        })
        .await;
    }

    pub(super) fn all_vote(&self, count: u64) -> bool {
        self.links.running().iter().all(|node| {
            node.is_ready()
                && node
                    .voters()
                    .iter()
                    .all(|voters| voters.len() as u64 == count)
        })
    }

    /// Waits for something that comes about by itself.
    pub(crate) async fn wait_until(&self, what: &str, holds: impl Fn(&Self) -> bool) {
        let began = self.runtime.clock.monotonic();
        while !holds(self) {
            let waited = self.runtime.clock.monotonic() - began;
            assert!(
                waited < PATIENCE,
                "{what}: not within {PATIENCE:?}\n{}",
                self.describe_replicas()
            );
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    fn describe_replicas(&self) -> String {
        let mut lines = Vec::new();
        for node in self.links.running() {
            lines.push(format!("node {}, ready: {}", node.id(), node.is_ready()));
            for id in node.raft().groups_open() {
                let state = node
                    .raft()
                    .group(id)
                    .map(|it| (it.has_quorum(), it.status(), it.progress()));
                lines.push(format!("  {id:?}: {state:?}"));
            }
        }
        lines.join("\n")
    }
}
