//! Brings the replicas of a group to where the map wants them, one step at a time.
//!
//! There is no plan that could be lost: what is to be done next is computed from the map and from
//! what the group's leader knows, by whoever leads. So a kill at any instant costs one step at most,
//! and a step that was half done is finished first.

use std::collections::BTreeSet;

use raft::limits::CAUGHT_UP_ENTRIES;
use raft::{Group, Peer};
use storage_node_api::map::{ClusterMap, Replicas, Step};
use storage_node_api::{GroupId, NodeId};

use super::StorageNode;

/// So many groups may a node lead that are others' by an even spread. A few stay where an operator has put them, and
/// a cluster of few groups is left alone.
const SURPLUS_LEADS: usize = 8;
/// So many are handed on in one look: all else that the keeper does waits for them.
const HANDED_AT_ONCE: usize = 4;

/// Why a step was not taken.
#[derive(Debug, thiserror::Error)]
enum StepError {
    #[error(transparent)]
    Members(#[from] raft::MembershipError),
    #[error(transparent)]
    Transfer(#[from] raft::TransferError),
}

impl StorageNode {
    /// Takes the next step for each group that this node leads; whether any was taken.
    pub(super) async fn keep_replicas(&self, led: &[(GroupId, Group)], map: &ClusterMap) -> bool {
        let (mut stepped, mut surplus) = (false, 0);
        for (id, group) in led {
            let (seats, now) = (map.seats(*id), self.replicas_of(group));
            let step = seats.next_step(&now).or_else(|| {
                let heir = seats.fair_leader(*id, &now)?;
                surplus += 1;
                let handed = SURPLUS_LEADS + 1..=SURPLUS_LEADS + HANDED_AT_ONCE;
                handed.contains(&surplus).then_some(Step::Lead(heir))
            });
            if let Some(step) = step {
                stepped |= self.try_step(step, *id, group, map).await;
            }
        }
        stepped
    }

    async fn try_step(&self, step: Step, id: GroupId, group: &Group, map: &ClusterMap) -> bool {
        match take(step, group, map).await {
            Ok(()) => {
                tracing::info!(group.id = id.0, ?step, "changed the replicas");
                self.parts.members.stepped(step);
                true
            }
            Err(error) => {
                // It is taken up again at the next look, if it is still the next step.
                tracing::info!(group.id = id.0, ?step, %error, "cannot change the replicas yet, retrying later");
                false
            }
        }
    }

    fn replicas_of(&self, group: &Group) -> Replicas {
        let health = &self.parts.health;
        let mut slow = health.slow();
        slow.extend(self.health_report().slow.map(|_| self.id()));
        replicas(self.id(), group, slow, health.sound())
    }
}

async fn take(step: Step, group: &Group, map: &ClusterMap) -> Result<(), StepError> {
    let raft_id = |node: NodeId| raft::NodeId(node.0);
    match step {
        Step::Settle => group.settle().await?,
        Step::Learn(node) => {
            let control = map.node(node).map(|node| node.control.clone());
            let address = control.unwrap_or_default();
            group.add_learner(raft_id(node), Peer { address }).await?;
        }
        Step::Promote(node) => group.promote(raft_id(node)).await?,
        Step::Demote(node) => group.demote(raft_id(node)).await?,
        Step::Remove(node) => group.remove(raft_id(node)).await?,
        Step::Lead(node) => group.transfer(raft_id(node)).await?,
    }
    Ok(())
}

/// What the leader of a group knows of its replicas.
fn replicas(own: NodeId, group: &Group, slow: BTreeSet<NodeId>, sound: Vec<NodeId>) -> Replicas {
    let status = group.status();
    let progress = group.progress();
    let heard = progress.iter().filter(|(_, member)| group.is_heard(member));
    let is_near = |behind: Option<u64>| behind.is_some_and(|behind| behind <= CAUGHT_UP_ENTRIES);
    let near = heard.clone().filter(|(_, member)| is_near(member.behind));
    let with_own = |ids: &mut dyn Iterator<Item = &raft::NodeId>| {
        ids.map(|id| NodeId(id.0)).chain([own]).collect()
    };
    Replicas {
        voters: status.voters.keys().map(|id| NodeId(id.0)).collect(),
        learners: status.learners.keys().map(|id| NodeId(id.0)).collect(),
        leader: own,
        heard: with_own(&mut heard.map(|(id, _)| id)),
        near: with_own(&mut near.map(|(id, _)| id)),
        joint: status.joint,
        slow,
        sound,
    }
}
