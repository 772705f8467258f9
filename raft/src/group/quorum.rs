//! Read points by the word of a quorum, without the leader.
//!
//! What was acknowledged is in the logs of a quorum, and any other quorum has one of those members. So
//! the furthest end of a quorum's logs is not before it, and whoever has applied that much sees it. This
//! costs one round. The leader has to be reached first, and to be confirmed by a round of its own: in
//! another region that is twice the way.
//!
//! The members by which a quorum is counted must not be out of date. Each change of members is in the
//! logs of a quorum of those before it, so one of them would say that it knows a later one; then the
//! leader is asked.
//!
//! The end of a log may be an entry that is never committed. So who waits for it to be applied does not
//! wait for that alone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::oneshot;

use super::Replica;
use crate::id::NodeId;
use crate::net::Lane;
use crate::net::message::{Answer, Message};

/// A quorum that responds within this time is near. The next read gives it as long before it asks the other voters.
pub(super) const NEAR: Duration = Duration::from_millis(8);

/// Where a replica's log ends, and the last change of members in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct End {
    last: u64,
    members: u64,
}

impl Replica {
    /// A place that no acknowledged write is after, if a quorum tells.
    pub(super) async fn quorum_point(&self) -> Option<u64> {
        let own = self.end().await?;
        let members = self
            .core
            .metrics()
            .borrow_watched()
            .membership_config
            .clone();
        // It may have changed since its place was read.
        if members.log_id().as_ref().map_or(0, |id| id.index()) != own.members {
            return None;
        }
        let sets = members.membership().get_joint_config().clone();
        if sets.is_empty() {
            return None;
        }
        let voters: BTreeSet<NodeId> = sets.iter().flatten().copied().collect();
        let peers: BTreeMap<NodeId, Arc<str>> = (members.nodes())
            .filter(|(id, _)| voters.contains(*id) && **id != self.node)
            .map(|(id, peer)| (*id, Arc::from(peer.address.as_str())))
            .collect();
        let (near, clock) = (&self.near_quorum().clone(), &self.runtime.clock);
        let began = clock.monotonic();
        let mut answers: FuturesUnordered<_> = (peers.into_iter())
            .map(async |(id, address)| {
                if !near.is_empty() && !near.contains(&id) {
                    clock.sleep(NEAR).await;
                }
                let message = Message::End;
                let answer = self
                    .outboxes
                    .send(id, &address, Lane::Signals, self.id, message);
                (id, answer.await)
            })
            .collect();
        let (mut heard, mut point) = (BTreeSet::from([self.node]), own.last);
        let is_quorum = |heard: &BTreeSet<NodeId>| {
            let mut sets = sets.iter();
            sets.all(|set| set.intersection(heard).count() > set.len() / 2)
        };
        while !is_quorum(&heard) {
            let (id, answer) = answers.next().await?;
            match answer {
                Ok(Answer::End { members, .. }) if members > own.members => return None,
                Ok(Answer::End { last, .. }) => {
                    point = point.max(last);
                    heard.insert(id);
                }
                // Others may be enough.
                Ok(_) | Err(_) => {}
            }
        }
        let is_near = clock.monotonic().saturating_sub(began) < NEAR;
        *self.near_quorum() = heard
            .into_iter()
            .filter(|id| is_near && *id != self.node)
            .collect();
        Some(point)
    }

    fn near_quorum(&self) -> MutexGuard<'_, Vec<NodeId>> {
        self.near_quorum
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers another replica's question.
    pub(super) async fn answer_end(&self) -> Answer {
        match self.end().await {
            Some(End { last, members }) => Answer::End { last, members },
            None => Answer::Stopped,
        }
    }

    /// Read by the core itself, after whatever it has answered to a leader.
    async fn end(&self) -> Option<End> {
        // Reads often drop this future, which `with_raft_state` would log as an error.
        let (reply, end) = oneshot::channel();
        let request = self.core.external_request(move |state| {
            let members = state.membership_state.effective();
            let _ = reply.send(End {
                last: state.log_ids.last().map_or(0, |id| id.index()),
                members: members.log_id().as_ref().map_or(0, |id| id.index()),
            });
        });
        request.await.ok()?;
        end.await.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::NodeId;
    use crate::tests::cluster::{Cluster, GROUP, eventually, peer};

    async fn quorum_point(cluster: &Cluster, node: NodeId) -> Option<u64> {
        let replica = cluster.group(node, GROUP).replica;
        let asked = tokio::time::timeout(Duration::from_secs(10), replica.quorum_point());
        asked.await.expect("whoever cannot tell says so")
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_quorum_tells_a_place_past_every_acknowledged_write_without_the_leader() {
        let cluster = Cluster::of(3).await;
        for number in 0..20 {
            let leader = cluster.propose(&format!("{number}")).await;
            let others = cluster.nodes.keys().copied();
            let reader = others
                .filter(|node| *node != leader)
                .nth(number % 2)
                .unwrap();
            let wrote = cluster.group(leader, GROUP).read_index().await.unwrap();
            cluster.network.cut(reader, leader);
            let point = quorum_point(&cluster, reader).await;
            cluster.network.heal();
            assert!(
                point.is_some_and(|point| point >= wrote),
                "{point:?} {wrote}"
            );
        }
        let lonely = cluster.leader().await;
        cluster.network.partition(&[lonely]);
        assert_eq!(quorum_point(&cluster, lonely).await, None);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn members_that_are_a_quorum_no_more_prove_nothing() {
        let mut cluster = Cluster::of(3).await;
        let leader = cluster.propose("before").await;
        let others: Vec<NodeId> = cluster.nodes.keys().copied().collect();
        let others: Vec<NodeId> = others.into_iter().filter(|node| *node != leader).collect();
        let [reader, witness] = others[..] else {
            panic!("{others:?}")
        };
        cluster.network.partition(&[reader]);
        for node in [4, 5] {
            cluster.add_node(node, &[GROUP]).await;
            let group = cluster.group(leader, GROUP);
            group
                .add_voter(NodeId(node), peer(NodeId(node)))
                .await
                .unwrap();
        }
        eventually("the witness hears of it", || {
            let voters = cluster.group(witness, GROUP).status().voters;
            (voters.len() == 5).then_some(())
        })
        .await;
        cluster.network.heal();
        cluster.network.partition(&[reader, witness]);
        let now = [leader, NodeId(4), NodeId(5)];
        cluster.propose_among(&now, "later").await;
        // Of the three that it knows, these two would be a quorum.
        assert_eq!(quorum_point(&cluster, reader).await, None);
    }
}
