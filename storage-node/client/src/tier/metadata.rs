use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::dump::Dump;
use storage_node_api::freshness::Indexed;
use storage_node_api::map::{ClusterMap, DEADLINE_VERSION, METADATA_GROUP};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Metadata, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::Node;
use storage_node_api::{GroupId, NodeId, ReadPoint, scope};

use super::attempts::Attempts;
use super::client::Client;
use super::positions::Position;
use super::read::{ReplicaError, Replied};

/// A migration that takes this long is followed by a pause of the same length, up to the maximum, in which other
/// frontends serve. A request makes many calls in turn, and each of them would otherwise wait for another migration.
const SLOW_MIGRATION: Duration = Duration::from_millis(250);
const MAX_MIGRATION_PAUSE: Duration = Duration::from_secs(1);

#[async_trait]
impl Metadata for Client {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let map = self.wait_for_map().await.ok_or(QueryError::Unavailable)?;
        if let Some(scope) = scope::current() {
            return scope.reader.query(point, statement).await;
        }
        if point == ReadPoint::Linearizable && self.is_offline(METADATA_GROUP) {
            return Err(QueryError::Unavailable);
        }
        let (rows, _) = self.query_indexed(&map, None, point, &statement).await?;
        Ok(rows.value)
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        batch.validate()?;
        if !scope::require_unscoped().await || self.is_offline(METADATA_GROUP) {
            return Err(ExecuteError::NoLeader);
        }
        let began = self.runtime.clock.monotonic();
        let send = |node: Arc<dyn Node>, _| {
            let mut batch = batch.clone();
            // A node of 1.1.0 cannot read a deadline.
            if self
                .maps
                .cached()
                .is_none_or(|map| map.machine_version < DEADLINE_VERSION)
            {
                batch.deadline = None;
            }
            async move { node.execute(batch).await }
        };
        let mut attempts = Attempts::new();
        let executed: Executed = self.commit(|_| METADATA_GROUP, send, &mut attempts).await?;
        if let Some(map) = self.maps.cached() {
            for position in [Position::Written(METADATA_GROUP), Position::Metadata] {
                self.positions.raise(&map, position, executed.token.index);
            }
            let took = self.runtime.clock.monotonic().saturating_sub(began);
            if batch.migration.is_some() && map.nodes.len() > 1 && took >= SLOW_MIGRATION {
                let pause = took.min(MAX_MIGRATION_PAUSE);
                self.runtime.clock.sleep(pause).await;
            }
        }
        Ok(executed)
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.open_dump().await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        scope::require_unscoped().await;
        self.watch_topic(topic, after, timeout).await
    }
}

impl Client {
    /// Runs a `SELECT`, and returns its position and the node that responded.
    pub(super) async fn query_indexed(
        &self,
        map: &ClusterMap,
        preferred: Option<NodeId>,
        point: ReadPoint,
        statement: &Statement,
    ) -> Result<(Indexed<Rows>, NodeId), QueryError> {
        let ask = |node: Arc<dyn Node>, _| async move {
            node.query_indexed(point, statement.clone()).await
        };
        let (rows, node) = self
            .read_from(preferred, point, |_| METADATA_GROUP, ask)
            .await?;
        self.positions.raise(map, Position::Metadata, rows.first);
        Ok((rows, node))
    }
}

impl ReplicaError for QueryError {
    fn replied(&self) -> Replied {
        match self {
            Self::Unavailable => Replied::NotFresh,
            Self::BadStatement { .. } | Self::TooManyRows => Replied::Answer,
        }
    }

    fn unavailable(_: GroupId) -> Self {
        Self::Unavailable
    }
}
