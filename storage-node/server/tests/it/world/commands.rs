//! Commands to the cluster group.

use std::time::Duration;

use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, MembersChange, SlotsChange};
use storage_node_api::node::Node;
use storage_node_api::order::{Command, Refusal, Reply, Request};
use storage_node_api::{MapEpoch, RequestId};

use super::{PATIENCE, World};

impl World {
    /// Proposes a command to the leader of the cluster group.
    pub(super) async fn ask(&self, request: Request) -> Reply {
        let began = self.runtime.clock.monotonic();
        loop {
            for node in self.links.running() {
                if let Ok(done) = node.propose(CLUSTER_GROUP, request.clone()).await {
                    return done.reply;
                }
            }
            let waited = self.runtime.clock.monotonic() - began;
            assert!(waited < PATIENCE, "nobody takes {request:?}");
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Changes the members, for the map that was seen.
    pub(crate) async fn change_seen(&self, map: &ClusterMap, change: &MembersChange) -> Reply {
        let (seen, change) = (map.epoch, change.clone());
        self.order(Command::ChangeMembers { seen, change }).await
    }

    pub(crate) async fn order(&self, command: Command) -> Reply {
        let id = RequestId::random(&*self.runtime.random);
        let time = self.runtime.clock.now();
        self.ask(Request { id, time, command }).await
    }

    /// Changes the members, again while others change the map in between.
    pub(crate) async fn change(&self, change: MembersChange) -> Reply {
        self.order_for_map(|seen| Command::ChangeMembers {
            seen,
            change: change.clone(),
        })
        .await
    }

    /// Changes the slots, again while others change the map in between.
    pub(crate) async fn divide(&self, change: SlotsChange) -> Reply {
        self.order_for_map(|seen| Command::ChangeSlots {
            seen,
            change: change.clone(),
        })
        .await
    }

    async fn order_for_map(&self, command: impl Fn(MapEpoch) -> Command) -> Reply {
        for _ in 0..200 {
            match self.order(command(self.map().epoch)).await {
                Reply::Refused(Refusal::MapChanged { .. }) => {
                    self.runtime.clock.sleep(Duration::from_millis(20)).await;
                }
                reply => return reply,
            }
        }
        panic!("the map never rests");
    }
}
