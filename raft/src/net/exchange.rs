//! What a node as a whole answers, and asks.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;

use super::Lane;
use super::message::{Answer, Message, NODE};
use crate::{GroupId, NodeId, Peer, PeerRequest, PeerResponse, Raft};

impl Raft {
    /// Answers what another node asks: a transport's server calls this. `from` is the node that
    /// the transport has authenticated; a request that says to be from another, or is meant for
    /// another, is not looked at.
    pub async fn receive(&self, from: NodeId, request: PeerRequest) -> PeerResponse {
        let refuse = |answer, stamp| PeerResponse {
            answers: vec![answer; request.len()],
            stamp,
        };
        if self.fence().is_removed(from) {
            return refuse(Answer::Removed, None);
        }
        if request.from != from || request.to != self.node() {
            tracing::warn!(%from, claimed = %request.from, to = %request.to, "stray request");
            return refuse(Answer::NoReplica, None);
        }
        if !self.witness().admits(from, request.stamp) {
            return refuse(Answer::Stopped, self.witness().stamp(from));
        }
        let messages = request.messages.into_iter();
        let answers =
            join_all(messages.map(|(group, message)| self.answer(from, group, message))).await;
        // Only now: it counts the syncs that the answers rest on.
        let stamp = self.witness().stamp(from);
        PeerResponse { answers, stamp }
    }

    async fn answer(&self, from: NodeId, group: GroupId, message: Message) -> Answer {
        if let Message::Beat { boot, hears } = message {
            if hears {
                self.nodes()
                    .heard(from, boot, self.runtime().clock.monotonic());
            }
            return Answer::Beat(self.nodes().own());
        }
        match self.group(group) {
            Some(group) => group.answer(message).await,
            None => Answer::NoReplica,
        }
    }

    /// Lets these nodes say what they have heard of this one's log, so that
    /// [`rolled_back`](Self::rolled_back) knows before any replica is opened. Waits for an election
    /// timeout at most; who does not answer says it when they first meet.
    pub async fn greet(&self, peers: &BTreeMap<NodeId, Peer>) {
        let (boot, hears) = (self.nodes().own(), false);
        let fence = self.fence();
        let peers = peers.iter().filter(|(node, _)| !fence.is_removed(**node));
        let greetings = peers.map(|(node, peer)| async move {
            let address = Arc::from(peer.address.as_str());
            let beat = Message::Beat { boot, hears };
            self.outboxes()
                .send(*node, &address, Lane::Beats, NODE, beat)
                .await
        });
        join_all(greetings).await;
    }
}
