use std::sync::Arc;

use async_trait::async_trait;
use storage_node_api::freshness::{Indexed, Stamp};
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap};
use storage_node_api::node::Node;
use storage_node_api::order::{
    Answer, Committed, Order, ProposeError, Query, ReadError, Refusal, Reply, Request,
};
use storage_node_api::{GroupId, NodeId, ReadPoint, Slot, Token, scope};

use super::client::Client;
use super::positions::Position;
use super::read::{ReplicaError, Replied};

#[async_trait]
impl Order for Client {
    async fn propose(&self, slot: Slot, mut request: Request) -> Result<Committed, ProposeError> {
        let group = self
            .maps
            .cached()
            .map_or(CLUSTER_GROUP, |map| map.group_of(slot));
        if !scope::require_unscoped().await || self.is_offline(group) {
            return Err(ProposeError::NoLeader { group });
        }
        let mut stamp = Stamp::default();
        if request.command.stamped_slot().is_some()
            && let Some(map) = self.maps.current(&self.deadline()).await
        {
            // The request or job has checked its permission through this client, so this index is new enough.
            stamp.index = self.positions.get(&map, Position::Metadata);
            stamp.recoveries = map.members.recoveries;
            request.command = request.command.stamped(stamp);
        }
        let (deadline, mut backoff) = (self.deadline(), self.backoff());
        loop {
            let send = |node: Arc<dyn Node>, group: GroupId| {
                let request = request.clone();
                async move { node.propose(group, request).await }
            };
            let committed = self.commit(|map| map.group_of(slot), send).await?;
            let Reply::Refused(refusal) = &committed.reply else {
                if let Some(map) = self.maps.cached() {
                    let Token { group, index } = committed.token;
                    self.positions.raise(&map, Position::Written(group), index);
                    self.positions
                        .raise(&map, Position::Stamp(slot), stamp.index);
                }
                return Ok(committed);
            };
            match refusal {
                Refusal::SessionExpired | Refusal::NotDurable { .. } => self.maps.outdated(),
                // Another group has the slot, or will have it soon. Nothing was remembered.
                Refusal::WrongGroup | Refusal::Moving if slot.0 < Slot::COUNT => {
                    self.maps.outdated();
                    if backoff.pause(&deadline).await {
                        continue;
                    }
                }
                _ => {}
            }
            return Ok(committed);
        }
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        let (deadline, mut backoff) = (self.deadline(), self.backoff());
        loop {
            let answer = self.read_once(slot, point, &query).await?;
            if answer != Answer::Elsewhere {
                return Ok(answer);
            }
            // Another group has the slot, or will have it soon.
            self.maps.outdated();
            if !backoff.pause(&deadline).await {
                let map = self.maps.current(&deadline).await;
                let group = map.map_or(CLUSTER_GROUP, |map| map.group_of(slot));
                return Err(ReadError::Unavailable { group });
            }
        }
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        let map = self.wait_for_map().await;
        let map = map.ok_or(ReadError::Unavailable {
            group: CLUSTER_GROUP,
        })?;
        Ok((*map).clone())
    }
}

impl Client {
    /// Reads from the group that has the slot according to the current map.
    async fn read_once(
        &self,
        slot: Slot,
        point: ReadPoint,
        query: &Query,
    ) -> Result<Answer, ReadError> {
        let map = self.wait_for_map().await.ok_or(ReadError::Unavailable {
            group: CLUSTER_GROUP,
        })?;
        let group = map.group_of(slot);
        match scope::current() {
            Some(scope) => scope.reader.read(slot, point, query.clone()).await,
            None if point == ReadPoint::Linearizable && self.is_offline(group) => {
                Err(ReadError::Unavailable { group })
            }
            None => Ok(self
                .read_indexed(&map, None, slot, point, query)
                .await?
                .0
                .value),
        }
    }

    /// Reads from a slot's group, and returns the position and the node that responded. If the slot has
    /// moved to another group than that of a token, the node confirms its replica.
    pub(super) async fn read_indexed(
        &self,
        map: &ClusterMap,
        preferred: Option<NodeId>,
        slot: Slot,
        point: ReadPoint,
        query: &Query,
    ) -> Result<(Indexed<Answer>, GroupId, NodeId), ReadError> {
        let ask = |node: Arc<dyn Node>, group| async move {
            let answer = node.read_indexed(group, point, query.clone()).await;
            answer.map(|answer| (answer, group))
        };
        let ((answer, group), node) = self
            .read_from(preferred, point, |map| map.group_of(slot), ask)
            .await?;
        self.positions
            .raise(map, Position::Stamp(slot), answer.stamp);
        Ok((answer, group, node))
    }
}

impl ReplicaError for ReadError {
    fn replied(&self) -> Replied {
        match self {
            Self::Unavailable { .. } => Replied::NotFresh,
            Self::ReplicaFailed { .. } | Self::UnexpectedAnswer { .. } => Replied::Broken,
        }
    }

    fn unavailable(group: GroupId) -> Self {
        Self::Unavailable { group }
    }
}
