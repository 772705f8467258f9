use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use storage_node_api::collect::{CollectOrder, CollectReport};
use storage_node_api::content::{Receipt, Session};
use storage_node_api::dump::{DumpOrder, DumpPart};
use storage_node_api::erase::ErasureStep;
use storage_node_api::freshness::{Bound, Confirmation, Indexed};
use storage_node_api::health::HealthReport;
use storage_node_api::map::ClusterMap;
use storage_node_api::members::SeenCertificate;
use storage_node_api::members::{MembersReport, TransferError};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::{Node, NodeError, NodeFailure, NodeStatus, Presence};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::query_cache::{Cursor, Validity};
use storage_node_api::rebuild::{
    RebuildError, RebuildOrder, RebuildReport, ReplicaError, ReplicaOrder, ReplicaPart,
};
use storage_node_api::scrub::{ScrubOrder, ScrubReport};
use storage_node_api::{DedupDomain, GroupId, NodeId, ReadPoint, Timestamp};

use crate::bulk::Pool;
use crate::control::{Call, Caller, Outcome};
use crate::identity::Trust;

/// A node in another process.
///
/// Chunks that it returns are not verified yet. An answer of another kind than
/// the call's counts as none.
#[derive(Debug)]
pub struct RemoteNode {
    id: NodeId,
    control: Option<Caller>,
    bulk: Option<Pool>,
    /// Pulls wait for fetches from other nodes, so they must not fill the connections that fetches use.
    pulls: Option<Pool>,
    /// A lease's renewal must not wait behind the chunks of its own upload.
    renewals: Option<Pool>,
    trust: Option<Arc<Trust>>,
}

impl RemoteNode {
    /// The node that is reached in these ways; without one of them, what needs
    /// it says that the node is unreachable.
    pub fn new(id: NodeId, control: Option<Caller>, bulk: Option<Pool>) -> Self {
        Self {
            id,
            control,
            pulls: bulk.as_ref().map(Pool::separate),
            renewals: bulk.as_ref().map(Pool::separate),
            bulk,
            trust: None,
        }
    }

    /// Keeps a process's trust current with the maps that this node returns.
    pub(super) fn with_trust(self, trust: &Arc<Trust>) -> Self {
        Self {
            trust: Some(Arc::clone(trust)),
            ..self
        }
    }

    async fn call(&self, call: Call) -> Result<Outcome, NodeError> {
        match &self.control {
            Some(caller) => caller.call(&call).await,
            None => Err(NodeError::Unreachable { node: self.id }),
        }
    }

    async fn call_for_status(&self, call: Call) -> Result<NodeStatus, NodeError> {
        match self.call(call).await? {
            // Another node listens there by now.
            Outcome::Status(Ok(status)) if status.id != self.id => {
                Err(NodeError::Unreachable { node: self.id })
            }
            Outcome::Status(status) => status,
            _ => Err(self.silent()),
        }
    }

    fn require<'a>(&self, pool: Option<&'a Pool>) -> Result<&'a Pool, NodeError> {
        pool.ok_or(NodeError::Unreachable { node: self.id })
    }

    fn silent(&self) -> NodeError {
        NodeError::Silent { node: self.id }
    }
}

#[async_trait]
impl Node for RemoteNode {
    async fn presence(&self, session: &Session, chunks: &[ChunkId]) -> Result<Presence, NodeError> {
        let pool = match chunks {
            [] => self.renewals.as_ref(),
            _ => self.bulk.as_ref(),
        };
        self.require(pool)?.presence(session, chunks).await
    }

    async fn store(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Receipt, NodeError> {
        let pool = self.require(self.bulk.as_ref())?;
        pool.store(session, &chunks).await
    }

    async fn fetch(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Result<Vec<Option<Bytes>>, NodeError> {
        let pool = self.require(self.bulk.as_ref())?;
        pool.fetch(domain, chunks).await
    }

    async fn pull(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<(), NodeError> {
        let pool = self.require(self.pulls.as_ref())?;
        pool.pull(domain, chunks).await
    }

    async fn propose(
        &self,
        group: GroupId,
        request: Request,
    ) -> Result<Committed, NodeFailure<ProposeError>> {
        let request = Box::new(request);
        match self.call(Call::Propose { group, request }).await {
            Ok(Outcome::Propose(committed)) => committed.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn read(
        &self,
        group: GroupId,
        point: ReadPoint,
        query: Query,
    ) -> Result<Answer, NodeFailure<ReadError>> {
        let call = Call::Read {
            group,
            point,
            query,
        };
        match self.call(call).await {
            Ok(Outcome::Read(answer)) => answer.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn query(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Rows, NodeFailure<QueryError>> {
        Ok(self.query_indexed(point, statement).await?.value)
    }

    async fn confirm(
        &self,
        group: GroupId,
        bound: Bound,
    ) -> Result<Confirmation, NodeFailure<ReadError>> {
        match self
            .call(Call::Confirm { group, bound })
            .await
            .map_err(NodeFailure::Node)?
        {
            Outcome::Confirm(result) => result.map_err(Into::into),
            _ => Err(NodeFailure::Node(self.silent())),
        }
    }

    async fn read_indexed(
        &self,
        group: GroupId,
        point: ReadPoint,
        query: Query,
    ) -> Result<Indexed<Answer>, NodeFailure<ReadError>> {
        match self
            .call(Call::ReadIndexed {
                group,
                point,
                query,
            })
            .await
            .map_err(NodeFailure::Node)?
        {
            Outcome::ReadIndexed(result) => result.map_err(Into::into),
            _ => Err(NodeFailure::Node(self.silent())),
        }
    }

    async fn query_indexed(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Indexed<Rows>, NodeFailure<QueryError>> {
        match self
            .call(Call::QueryIndexed { point, statement })
            .await
            .map_err(NodeFailure::Node)?
        {
            Outcome::QueryIndexed(result) => result.map_err(Into::into),
            _ => Err(NodeFailure::Node(self.silent())),
        }
    }

    async fn query_cacheable(
        &self,
        point: ReadPoint,
        statement: Statement,
        since: Cursor,
    ) -> Result<Indexed<(Rows, Option<Validity>)>, NodeFailure<QueryError>> {
        match self
            .call(Call::QueryCacheable {
                point,
                statement,
                since,
            })
            .await
            .map_err(NodeFailure::Node)?
        {
            Outcome::QueryCacheable(result) => result.map_err(Into::into),
            _ => Err(NodeFailure::Node(self.silent())),
        }
    }

    async fn certificates(&self) -> Result<Vec<SeenCertificate>, NodeError> {
        match self.call(Call::Certificates).await? {
            Outcome::Certificates(certificates) => certificates,
            _ => Err(self.silent()),
        }
    }

    async fn lags(&self) -> Result<Vec<(GroupId, Duration)>, NodeError> {
        match self.call(Call::Lags).await? {
            Outcome::Lags(lags) => lags,
            _ => Err(self.silent()),
        }
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, NodeFailure<ExecuteError>> {
        match self.call(Call::execute(batch)).await {
            Ok(Outcome::Execute(executed)) => executed.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn map(&self) -> Result<ClusterMap, NodeError> {
        match self.call(Call::Map).await? {
            Outcome::Map(map) => map.inspect(|map| self.trust.iter().for_each(|it| it.follow(map))),
            _ => Err(self.silent()),
        }
    }

    async fn status(&self) -> Result<NodeStatus, NodeError> {
        self.call_for_status(Call::Status).await
    }

    async fn status_with_sql_hash(&self) -> Result<NodeStatus, NodeError> {
        self.call_for_status(Call::StatusWithSqlHash).await
    }

    async fn watch(
        &self,
        topic: &str,
        after: WatchCursor,
        timeout: Duration,
    ) -> Result<WatchCursor, NodeFailure<QueryError>> {
        let topic = topic.to_owned();
        match self
            .call(Call::Watch {
                topic,
                after,
                timeout,
            })
            .await
        {
            Ok(Outcome::Watch(cursor)) => cursor.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn scrub(&self, order: ScrubOrder) -> Result<ScrubReport, NodeError> {
        match self.call(Call::Scrub(order)).await? {
            Outcome::Scrub(report) => report,
            _ => Err(self.silent()),
        }
    }

    async fn collect(&self, order: CollectOrder) -> Result<CollectReport, NodeError> {
        match self.call(Call::Collect(order)).await? {
            Outcome::Collect(report) => report,
            _ => Err(self.silent()),
        }
    }

    async fn erase(&self, key: Timestamp) -> Result<ErasureStep, NodeError> {
        match self.call(Call::Erase(key)).await? {
            Outcome::Erase(step) => step,
            _ => Err(self.silent()),
        }
    }

    async fn dump(&self, order: DumpOrder) -> Result<DumpPart, NodeFailure<QueryError>> {
        match self.call(Call::Dump(order)).await {
            Ok(Outcome::Dump(part)) => part.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn machine_version(&self) -> Result<u32, NodeError> {
        match self.call(Call::MachineVersion).await? {
            Outcome::MachineVersion(version) => version,
            _ => Err(self.silent()),
        }
    }

    async fn members(&self) -> Result<MembersReport, NodeError> {
        match self.call(Call::Members).await? {
            Outcome::Members(report) => report,
            _ => Err(self.silent()),
        }
    }

    async fn health(&self) -> Result<HealthReport, NodeError> {
        match self.call(Call::Health).await? {
            Outcome::Health(report) => report,
            _ => Err(self.silent()),
        }
    }

    async fn time(&self) -> Result<Option<Timestamp>, NodeError> {
        match self.call(Call::Time).await? {
            Outcome::Time(time) => time,
            _ => Err(self.silent()),
        }
    }

    async fn rebuild(
        &self,
        order: RebuildOrder,
    ) -> Result<RebuildReport, NodeFailure<RebuildError>> {
        match self.call(Call::Rebuild(order)).await {
            Ok(Outcome::Rebuild(report)) => report.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn replica(&self, order: ReplicaOrder) -> Result<ReplicaPart, NodeFailure<ReplicaError>> {
        match self.call(Call::Replica(order)).await {
            Ok(Outcome::Replica(part)) => part.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }

    async fn transfer(&self, group: GroupId, to: NodeId) -> Result<(), NodeFailure<TransferError>> {
        match self.call(Call::Transfer { group, to }).await {
            Ok(Outcome::Transfer(handed)) => handed.map_err(Into::into),
            Ok(_) => Err(NodeFailure::Node(self.silent())),
            Err(error) => Err(NodeFailure::Node(error)),
        }
    }
}
