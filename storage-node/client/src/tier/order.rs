use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use storage_node_api::freshness::{Indexed, Stamp};
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap};
use storage_node_api::node::Node;
use storage_node_api::order::{
    Answer, Committed, Order, ProposeError, Query, ReadError, Refusal, Reply, Request, Window,
};
use storage_node_api::{GroupId, NodeId, ReadPoint, Slot, Token, scope};

use super::attempts::Attempts;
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
        let mut earlier = self.windows.of_uncertain(request.id);
        loop {
            // The loop repeats only after a refusal which shows that no attempt has taken effect.
            let committed = self.propose_within(slot, &request, earlier.take()).await?;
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
                Refusal::OutsideWindow { .. } => {
                    if backoff.pause(&deadline).await {
                        continue;
                    }
                    let group = committed.token.group;
                    return Err(ProposeError::Overloaded { group });
                }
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
    /// Sends a request under one window: that of an `earlier` call with an unknown effect, or a new one. Returns
    /// [`Refusal::OutsideWindow`] only if no attempt can have taken effect.
    async fn propose_within(
        &self,
        slot: Slot,
        request: &Request,
        earlier: Option<Window>,
    ) -> Result<Committed, ProposeError> {
        let chosen = OnceLock::new();
        let window = || chosen.get().copied().flatten();
        let group_of = |map: &ClusterMap| {
            let group = map.group_of(slot);
            chosen.get_or_init(|| earlier.or_else(|| self.windows.open(map, group)));
            group
        };
        let send = |node: Arc<dyn Node>, group: GroupId| {
            let mut request = request.clone();
            request.command = request.command.within(window());
            async move { node.propose(group, request).await }
        };
        let mut attempts = Attempts::new();
        let mut result = self.commit(group_of, send, &mut attempts).await;
        if let Ok(Committed {
            token: Token { group, .. },
            reply: Reply::Refused(Refusal::OutsideWindow { next }),
        }) = result
        {
            self.windows.move_on(group, next);
            if earlier.is_some() || attempts.is_unknown() {
                result = Err(ProposeError::Interrupted { group });
            }
        }
        if let (Err(ProposeError::Interrupted { .. }), Some(window)) = (&result, window()) {
            self.windows.keep_uncertain(request.id, window);
        }
        result
    }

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
