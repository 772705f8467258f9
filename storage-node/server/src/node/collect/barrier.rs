//! The barriers of the groups that this node leads.

use storage_node_api::map::{CLUSTER_GROUP, ClusterMap};
use storage_node_api::order::{Answer, Command, Query};
use storage_node_api::{Generation, GroupId, NodeId};
use storage_node_machine::query;

use super::super::StorageNode;
use super::super::keeper::Kept;

impl StorageNode {
    /// Called where a data group is led: brings its barrier up to the map's
    /// generation and tells the cluster group, which the next generation waits for.
    pub(in crate::node) async fn keep_barrier(&self, id: GroupId, map: &ClusterMap) -> Kept {
        if self.has_told(id, map) {
            return Kept::InLine;
        }
        let Some((generation, _)) = self.barrier_of(id) else {
            return Kept::NotYet;
        };
        if generation < map.generation {
            return match self.commit(id, Command::Barrier(map.generation)).await {
                Some(_) => Kept::More,
                None => Kept::NotYet,
            };
        }
        let passed = Command::BarrierPassed {
            group: id,
            generation,
        };
        self.tell_cluster(map, passed).await;
        Kept::NotYet
    }

    /// Whether the cluster group knows of the group's barrier, as far as is known
    /// here.
    fn has_told(&self, id: GroupId, map: &ClusterMap) -> bool {
        let known = self
            .view(CLUSTER_GROUP)
            .and_then(|view| query(&view, &Query::Cycle));
        match known {
            Ok(Answer::Cycle { cycle, .. }) => cycle.barrier_of(id) >= map.generation,
            _ => false,
        }
    }

    /// The generation of the group's barrier, and whether it has to forget something;
    /// nothing before it has adopted a map under which it keeps what it removes.
    pub(super) fn barrier_of(&self, id: GroupId) -> Option<(Generation, bool)> {
        let view = self.view(id).ok()?;
        let Ok(Answer::Map(Some(_))) = query(&view, &Query::Map) else {
            return None;
        };
        match query(&view, &Query::Cycle) {
            Ok(Answer::Cycle {
                generation,
                forgets,
                ..
            }) => Some((generation, forgets)),
            _ => None,
        }
    }

    /// Takes a command to the leader of the cluster group, if it is known.
    pub(in crate::node) async fn tell_cluster(&self, map: &ClusterMap, command: Command) {
        let leader = self.group(CLUSTER_GROUP).and_then(|group| group.leader());
        let Some(leader) = leader.map(|leader| NodeId(leader.0)) else {
            return;
        };
        // A failure is taken up again at the next look.
        if leader == self.id() {
            let _ = self.commit(CLUSTER_GROUP, command).await;
        } else if let Some(leader) = map.node(leader) {
            let request = self.request(command);
            let peer = self.parts.peers.node(leader);
            let _ = peer.propose(CLUSTER_GROUP, request).await;
        }
    }
}
