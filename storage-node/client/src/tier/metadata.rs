use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::dump::Dump;
use storage_node_api::freshness::Indexed;
use storage_node_api::map::{
    ClusterMap, MACHINE_VERSION, METADATA_GROUP, MODULES_VERSION, SCOPED_READS_VERSION,
};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Metadata, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::Node;
use storage_node_api::{GroupId, NodeId, ReadPoint, scope};

use super::client::Client;
use super::positions::Position;
use super::read::{ReplicaError, Replied};

/// The time that a rolling upgrade leaves to other frontends after each migration. A request makes many calls in turn,
/// and without this pause each of them would wait for another migration.
const MIGRATION_PAUSE: Duration = Duration::from_secs(1);

#[async_trait]
impl Metadata for Client {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        if let Some(map) = self.indexed_map().await {
            if let Some(scope) = scope::current() {
                return scope.reader.query(point, statement).await;
            }
            if point == ReadPoint::Linearizable && self.is_offline(METADATA_GROUP) {
                return Err(QueryError::Unavailable);
            }
            return Ok(self
                .query_indexed(&map, None, point, &statement)
                .await?
                .0
                .value);
        }
        let point = self.understood(point).await;
        let ask = |node: Arc<dyn Node>, _| {
            let statement = statement.clone();
            async move { node.query(point, statement).await }
        };
        self.read_nearest(point, |_| METADATA_GROUP, ask).await
    }

    async fn execute(&self, mut batch: Batch) -> Result<Executed, ExecuteError> {
        batch.validate()?;
        if !scope::require_unscoped().await || self.is_offline(METADATA_GROUP) {
            return Err(ExecuteError::NoLeader);
        }
        if batch.module.is_some() {
            // The caller is waiting for the version to rise, so a cached map will not do.
            self.maps.doubt();
        }
        if batch.module.is_some() || !batch.topics.is_empty() {
            match self.has_modules().await {
                Some(true) => {}
                Some(false) if batch.module.is_some() => return Err(ExecuteError::UpgradePending),
                None if batch.module.is_some() => return Err(ExecuteError::NoLeader),
                _ => batch.topics.clear(),
            }
        }
        if batch.statements.iter().any(Statement::is_digested) {
            let map = self
                .maps
                .current(&self.deadline())
                .await
                .ok_or(ExecuteError::NoLeader)?;
            if map.machine_version < SCOPED_READS_VERSION {
                for statement in batch.statements.iter_mut().filter(|it| it.is_digested()) {
                    *statement = Statement::new("SELECT 1 WHERE 1 = 0", []);
                }
            }
        }
        let send = |node: Arc<dyn Node>, _| {
            let batch = batch.clone();
            async move { node.execute(batch).await }
        };
        let executed: Executed = self.commit(|_| METADATA_GROUP, send).await?;
        if let Some(map) = self.maps.cached() {
            for position in [Position::Written(METADATA_GROUP), Position::Metadata] {
                self.positions.raise(&map, position, executed.token.index);
            }
            let is_upgrading = map.nodes.len() > 1 && map.machine_version < MACHINE_VERSION;
            if is_upgrading && batch.migration.is_some() {
                self.runtime.clock.sleep(MIGRATION_PAUSE).await;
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

    /// Whether every node supports modules and topics; `None` if no node supplies a map.
    pub(super) async fn has_modules(&self) -> Option<bool> {
        let map = self.maps.current(&self.deadline()).await?;
        Some(map.machine_version >= MODULES_VERSION)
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
