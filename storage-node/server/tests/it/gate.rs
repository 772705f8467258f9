//! A node behind a link that has gone silent: calls neither fail nor return.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use storage_node_api::content::{Receipt, Session};
use storage_node_api::health::HealthReport;
use storage_node_api::map::{ClusterMap, MACHINE_VERSION};
use storage_node_api::metadata::{Batch, ExecuteError, Executed, QueryError, Rows, Statement};
use storage_node_api::node::{Node, NodeError, NodeFailure, NodeStatus, Presence};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::{DedupDomain, GroupId, ReadPoint};
use storage_node_server::StorageNode;
use tokio_util::sync::CancellationToken;

/// Passes calls on to a node once it is open.
#[derive(Debug)]
pub(crate) struct Gate {
    node: Arc<StorageNode>,
    opened: CancellationToken,
    fetches: AtomicUsize,
    /// Calls pass until this many fetches have arrived.
    closes_at_fetch: usize,
    /// The machine version that it reports.
    pub(crate) version: u32,
}

impl Gate {
    pub(crate) fn new(node: Arc<StorageNode>, closes_at_fetch: usize) -> Self {
        Self {
            node,
            opened: CancellationToken::new(),
            fetches: AtomicUsize::new(0),
            closes_at_fetch,
            version: MACHINE_VERSION,
        }
    }

    pub(crate) fn open(&self) {
        self.opened.cancel();
    }

    /// Returns how many fetches have arrived at the gate.
    pub(crate) fn fetches(&self) -> usize {
        self.fetches.load(Ordering::SeqCst)
    }

    async fn pass(&self) -> &dyn Node {
        if self.fetches() >= self.closes_at_fetch {
            self.opened.cancelled().await;
        }
        &*self.node
    }
}

#[async_trait]
impl Node for Gate {
    async fn presence(&self, session: &Session, chunks: &[ChunkId]) -> Result<Presence, NodeError> {
        self.pass().await.presence(session, chunks).await
    }

    async fn store(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Receipt, NodeError> {
        self.pass().await.store(session, chunks).await
    }

    async fn fetch(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Result<Vec<Option<Bytes>>, NodeError> {
        self.fetches.fetch_add(1, Ordering::SeqCst);
        self.pass().await.fetch(domain, chunks).await
    }

    async fn propose(
        &self,
        group: GroupId,
        request: Request,
    ) -> Result<Committed, NodeFailure<ProposeError>> {
        self.pass().await.propose(group, request).await
    }

    async fn read(
        &self,
        group: GroupId,
        point: ReadPoint,
        query: Query,
    ) -> Result<Answer, NodeFailure<ReadError>> {
        self.pass().await.read(group, point, query).await
    }

    async fn query(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Rows, NodeFailure<QueryError>> {
        self.pass().await.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, NodeFailure<ExecuteError>> {
        self.pass().await.execute(batch).await
    }

    async fn map(&self) -> Result<ClusterMap, NodeError> {
        self.pass().await.map().await
    }

    async fn status(&self) -> Result<NodeStatus, NodeError> {
        self.pass().await.status().await
    }

    async fn status_with_sql_hash(&self) -> Result<NodeStatus, NodeError> {
        self.pass().await.status_with_sql_hash().await
    }

    async fn machine_version(&self) -> Result<u32, NodeError> {
        Ok(self.version)
    }

    async fn health(&self) -> Result<HealthReport, NodeError> {
        self.pass().await.health().await
    }
}
