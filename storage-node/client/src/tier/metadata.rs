use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::dump::Dump;
use storage_node_api::map::{METADATA_GROUP, MODULES_VERSION};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Metadata, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::Node;
use storage_node_api::{GroupId, ReadPoint};

use super::client::Client;
use super::read::{ReplicaError, Replied};

#[async_trait]
impl Metadata for Client {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        let point = self.understood(point).await;
        let ask = |node: Arc<dyn Node>, _| {
            let statement = statement.clone();
            async move { node.query(point, statement).await }
        };
        self.read_nearest(point, |_| METADATA_GROUP, ask).await
    }

    async fn execute(&self, mut batch: Batch) -> Result<Executed, ExecuteError> {
        batch.validate()?;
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
        let send = |node: Arc<dyn Node>, _| {
            let batch = batch.clone();
            async move { node.execute(batch).await }
        };
        self.commit(|_| METADATA_GROUP, send).await
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.open_dump().await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.watch_topic(topic, after, timeout).await
    }
}

impl Client {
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
