//! A node that cannot go on: the cluster does not take it any more, since it was removed or has a
//! disk from an earlier time, its store of states is damaged, or nothing can be written any more.

use storage_node_api::GroupId;
use storage_node_api::map::{ClusterMap, Standing};

use super::StorageNode;
use super::keeper::is_peer;
use crate::directory::RefusedForever;
use crate::remedy::{NoCopy, REPLACE};

impl StorageNode {
    /// Waits until this node cannot go on, because the cluster refuses it or its disk has failed it,
    /// and answers why and what to do. Its replicas have been closed by then; whoever runs it
    /// should end it.
    pub async fn ended(&self) -> String {
        let mut ended = self.ended.subscribe();
        loop {
            if let Some(reason) = ended.borrow_and_update().clone() {
                return reason;
            }
            if ended.changed().await.is_err() {
                // The node holds the sender: it cannot have gone.
                return "the node has ended".to_owned();
            }
        }
    }

    /// Closes the replicas, remembers why, and tells whoever waits.
    pub(super) async fn refuse(&self, refusal: RefusedForever) {
        if self.has_ended() {
            return;
        }
        let reason = &refusal.0;
        tracing::error!(node.id = self.id().0, %reason, "the cluster has permanently rejected this node");
        if let Err(error) = refusal.save(&*self.parts.files) {
            tracing::error!(%error, "cannot record that the cluster has rejected this node");
        }
        self.end(format!(
            "the cluster has permanently rejected this node: {reason}"
        ))
        .await;
    }

    /// Closes the replicas, and tells whoever waits that the next start rebuilds the state.
    pub(super) async fn end_damaged(&self) {
        if self.has_ended() {
            return;
        }
        tracing::error!(node.id = self.id().0, "the state store is damaged");
        self.end("the state store is damaged: start the node again, and it moves the files aside and rebuilds its replicas from the other nodes".to_owned())
            .await;
    }

    /// Ends the only node of a cluster, whose replica of this group is damaged.
    pub(super) async fn end_without_copy(&self, group: GroupId) {
        self.end_for(NoCopy::of(group).to_string()).await;
    }

    /// Ends the node if its log is damaged, which no other node can repair.
    pub(super) async fn check_log(&self) {
        if self.parts.raft.is_log_damaged() {
            let reason = format!("the raft log is damaged: {REPLACE}");
            self.end_for(reason).await;
        }
    }

    async fn end_for(&self, reason: String) {
        if !self.has_ended() {
            tracing::error!(node.id = self.id().0, %reason, "stopping the node");
            self.end(reason).await;
        }
    }

    /// Ends the node if a write has failed after which its log or its states take no more. What of it is
    /// on the disk only a start finds out; until then no replica can go on, nor be rebuilt.
    pub(super) async fn check_writes(&self) {
        let is_failing = self.parts.raft.is_failing() || self.parts.state.is_poisoned();
        if !is_failing || self.has_ended() || self.parts.raft.is_shut_down() {
            return;
        }
        tracing::error!(
            node.id = self.id().0,
            "a disk write failed, stopping the node"
        );
        self.end("a write to the disk has failed: check the disk's health and free space, then start the node again".to_owned())
            .await;
    }

    pub(super) async fn end(&self, reason: String) {
        self.parts.raft.shutdown().await;
        self.ended.send_replace(Some(reason));
    }

    /// Whether the node cannot go on.
    pub(super) fn has_ended(&self) -> bool {
        self.ended.borrow().is_some()
    }

    /// Ends this node's part if the map says that it was removed, or a witness that it was rolled back.
    pub(super) async fn check_own(&self, map: &ClusterMap) {
        let id = self.id();
        if map.standing(id) == Standing::Gone {
            self.refuse(RefusedForever::removed(id)).await;
        } else if let Some(proof) = self.parts.raft.rolled_back() {
            self.refuse(RefusedForever::lost_syncs(id, proof)).await;
        }
    }

    /// A node that no leader speaks to learns the map from whoever answers: it may have been
    /// removed, and the map then comes by no log.
    pub(super) async fn ask_for_map(&self, map: &ClusterMap) {
        for node in map.nodes.iter().filter(|node| is_peer(self.id(), node)) {
            if let Ok(newer) = self.parts.peers.node(node).map().await
                && newer.cluster == map.cluster
                && newer.epoch > map.epoch
            {
                self.learn(&newer);
                return;
            }
        }
    }

    /// Tells the nodes of the map who is not to be listened to.
    pub(super) fn fence(&self, map: &ClusterMap) {
        if map.members.next_node == 0 {
            return;
        }
        let members = map.nodes.iter().map(|node| raft::NodeId(node.id.0));
        self.parts.raft.set_fence(raft::Fence {
            next: map.members.next_node,
            members: members.collect(),
        });
    }
}
