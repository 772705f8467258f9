//! What one storage node offers to clients and to its peers.
//!
//! The client builds [`Storage`](crate::Storage) out of nodes: in place for the
//! all-in-one process, over the network for all others. Both kinds pass the
//! same suite.

use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use serde::{Deserialize, Serialize};

use crate::collect::{CollectOrder, CollectReport};
use crate::content::{Receipt, Session};
use crate::dump::{DumpOrder, DumpPart};
use crate::erase::ErasureStep;
use crate::freshness::{Bound, Confirmation, Indexed};
use crate::health::HealthReport;
use crate::map::{ClusterMap, MACHINE_VERSION};
use crate::members::SeenCertificate;
use crate::members::{MembersReport, TransferError};
use crate::metadata::{Batch, ExecuteError, Executed, QueryError, Rows, Statement, WatchCursor};
use crate::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use crate::query_cache::{Cursor, Validity};
use crate::rebuild::{
    RebuildError, RebuildOrder, RebuildReport, ReplicaError, ReplicaOrder, ReplicaPart,
};
use crate::scrub::{ScrubOrder, ScrubReport};
use crate::{DedupDomain, GroupId, NodeId, ReadPoint, Timestamp};

/// One storage node.
#[async_trait]
pub trait Node: Debug + Send + Sync {
    /// Which of these chunks the node holds, synced and intact as far as it
    /// knows. Those it holds are pinned at the session's generation, durably,
    /// before the answer. An empty list renews the session's [`Lease`](crate::content::Lease).
    async fn presence(&self, session: &Session, chunks: &[ChunkId]) -> Result<Presence, NodeError>;

    /// Verifies, appends and syncs chunks, then answers a receipt for them all.
    /// At most [`limits::PUT_BATCH_BYTES`](crate::limits::PUT_BATCH_BYTES)
    /// unless there is one chunk only.
    async fn store(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Receipt, NodeError>;

    /// The bytes of chunks, in order; `None` for one that the node lacks or has
    /// found corrupt. The caller verifies what came over a network.
    async fn fetch(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Result<Vec<Option<Bytes>>, NodeError>;

    /// Copies from other nodes those of the chunks that are placed on this one and missing, as far as it can.
    /// Concurrent requests in a region share one transfer.
    async fn pull(&self, _domain: DedupDomain, _chunks: &[ChunkRef]) -> Result<(), NodeError> {
        Ok(())
    }

    /// Returns whether the node exchanges a domain's chunks with a peer whose certificate names these regions.
    fn permits(&self, _domain: DedupDomain, _regions: &[String]) -> bool {
        true
    }

    /// Returns the node's own certificate, followed by those that it has met.
    async fn certificates(&self) -> Result<Vec<SeenCertificate>, NodeError> {
        Ok(Vec::new())
    }

    /// Proposes to a group that this node leads.
    async fn propose(
        &self,
        group: GroupId,
        request: Request,
    ) -> Result<Committed, NodeFailure<ProposeError>>;

    /// Reads from this node's replica of a group.
    async fn read(
        &self,
        group: GroupId,
        point: ReadPoint,
        query: Query,
    ) -> Result<Answer, NodeFailure<ReadError>>;

    /// Runs a `SELECT` on this node's replica of the facts.
    async fn query(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Rows, NodeFailure<QueryError>>;

    /// Confirms how fresh this node's replica of a group is.
    async fn confirm(
        &self,
        group: GroupId,
        _bound: Bound,
    ) -> Result<Confirmation, NodeFailure<ReadError>> {
        Err(NodeFailure::Failed(ReadError::Unavailable { group }))
    }

    /// Like [`read`](Self::read), with the position of the state.
    async fn read_indexed(
        &self,
        group: GroupId,
        _point: ReadPoint,
        _query: Query,
    ) -> Result<Indexed<Answer>, NodeFailure<ReadError>> {
        Err(NodeFailure::Failed(ReadError::Unavailable { group }))
    }

    /// Like [`query`](Self::query), with the position of the state.
    async fn query_indexed(
        &self,
        _point: ReadPoint,
        _statement: Statement,
    ) -> Result<Indexed<Rows>, NodeFailure<QueryError>> {
        Err(NodeFailure::Failed(QueryError::Unavailable))
    }

    /// Like [`query_indexed`](Self::query_indexed), for a client that keeps results.
    async fn query_cacheable(
        &self,
        point: ReadPoint,
        statement: Statement,
        _since: Cursor,
    ) -> Result<Indexed<(Rows, Option<Validity>)>, NodeFailure<QueryError>> {
        Ok(self
            .query_indexed(point, statement)
            .await?
            .map(|rows| (rows, None)))
    }

    /// Returns for how long each replica has failed to catch up with a quorum.
    async fn lags(&self) -> Result<Vec<(GroupId, Duration)>, NodeError> {
        Ok(Vec::new())
    }

    /// Commits a batch, or the migration that it carries, if this node leads the
    /// metadata group.
    async fn execute(&self, batch: Batch) -> Result<Executed, NodeFailure<ExecuteError>>;

    /// Serves [`Metadata::watch`](crate::Metadata::watch) from this node's replica, waiting for at
    /// most [`MAX_WATCH_WAIT`](crate::limits::MAX_WATCH_WAIT).
    async fn watch(
        &self,
        _topic: &str,
        _after: WatchCursor,
        _timeout: Duration,
    ) -> Result<WatchCursor, NodeFailure<QueryError>> {
        Err(NodeFailure::Failed(QueryError::Unavailable))
    }

    /// The newest cluster map that this node knows.
    async fn map(&self) -> Result<ClusterMap, NodeError>;

    /// How the node and its replicas are, for `cluster status`. Never scans the SQL database, so
    /// the metadata group's [`state_hash`](GroupStatus::state_hash) means nothing.
    async fn status(&self) -> Result<NodeStatus, NodeError>;

    /// The status with the metadata group's state hash, for comparing replicas. May scan the whole
    /// SQL database; where that is slow, the hash and `applied` may be of an earlier scan.
    async fn status_with_sql_hash(&self) -> Result<NodeStatus, NodeError>;

    /// Orders a pass of the node's scrub, or only asks how it is. A node that
    /// keeps nothing on a disk has nothing to report.
    async fn scrub(&self, _order: ScrubOrder) -> Result<ScrubReport, NodeError> {
        Ok(ScrubReport::default())
    }

    /// Orders something of the node's collector, or only asks how it is. A node
    /// that keeps nothing on a disk has nothing to report.
    async fn collect(&self, _order: CollectOrder) -> Result<CollectReport, NodeError> {
        Ok(CollectReport::default())
    }

    /// Erases from the node's files what was deleted before the first call with this `key`, and returns the progress at once.
    ///
    /// The key is compared with no clock. A restarted node has forgotten it, and starts again.
    async fn erase(&self, _key: Timestamp) -> Result<ErasureStep, NodeError> {
        Ok(ErasureStep::Queued)
    }

    /// Opens, reads or closes a dump of this node's replica of the facts.
    async fn dump(&self, _order: DumpOrder) -> Result<DumpPart, NodeFailure<QueryError>> {
        Err(NodeFailure::Failed(QueryError::Unavailable))
    }

    /// The newest machine version that the node's release understands.
    async fn machine_version(&self) -> Result<u32, NodeError> {
        Ok(MACHINE_VERSION)
    }

    /// What the node knows of the members of its groups, and what it still has to
    /// copy. A node that is the only one has nothing to report.
    async fn members(&self) -> Result<MembersReport, NodeError> {
        Ok(MembersReport::default())
    }

    /// How fast the node is, for its peers and for `cluster status`.
    async fn health(&self) -> Result<HealthReport, NodeError> {
        Ok(HealthReport::default())
    }

    /// Returns the node's wall-clock time, or `None` if it has no clock.
    async fn time(&self) -> Result<Option<Timestamp>, NodeError> {
        Ok(None)
    }

    /// Orders that a replica of the node is rebuilt, or only asks which are.
    async fn rebuild(
        &self,
        _order: RebuildOrder,
    ) -> Result<RebuildReport, NodeFailure<RebuildError>> {
        Err(NodeFailure::Failed(RebuildError::Unsupported))
    }

    /// Opens, reads or closes a copy of this node's replica of a group.
    async fn replica(
        &self,
        _order: ReplicaOrder,
    ) -> Result<ReplicaPart, NodeFailure<ReplicaError>> {
        Err(NodeFailure::Failed(ReplicaError::Unsupported))
    }

    /// Hands the leadership of a group that this node leads to another node.
    async fn transfer(
        &self,
        group: GroupId,
        _to: NodeId,
    ) -> Result<(), NodeFailure<TransferError>> {
        Err(NodeFailure::Failed(TransferError::NoGroup(group)))
    }
}

/// An answer about chunks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// Valid for those chunks that are held.
    pub receipt: Receipt,
    /// One answer per chunk, in order.
    pub held: Vec<bool>,
}

/// Why a node did not answer as asked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum NodeError {
    /// Nothing was sent.
    #[error("node {node} cannot be reached")]
    Unreachable {
        /// Which.
        node: NodeId,
    },
    /// It was sent, and no answer came.
    #[error("node {node} did not respond")]
    Silent {
        /// Which.
        node: NodeId,
    },
    /// Its disk is nearly full.
    #[error("node {node} is full")]
    Full {
        /// Which.
        node: NodeId,
    },
    /// Its disk failed.
    #[error("node {node} has a failing disk")]
    Failing {
        /// Which.
        node: NodeId,
    },
    /// The request is over a limit or contradicts itself.
    #[error("node {node} refused a malformed request")]
    Malformed {
        /// Which.
        node: NodeId,
    },
    /// The bytes of a chunk are not what its id says.
    #[error("chunk {chunk} does not match its hash")]
    Mismatch {
        /// The id that was claimed.
        chunk: ChunkId,
    },
    /// The session is of a generation or epoch that the node no longer takes.
    #[error("the upload session is too old")]
    SessionExpired,
    /// What was asked for is in its cold store, which it cannot use at the
    /// moment. A release from before this answer takes it for none.
    #[error("node {node} cannot use its cold store; try again")]
    ColdAway {
        /// Which.
        node: NodeId,
    },
    /// The content is confined, and the node or the caller is in another region.
    #[error("node {node} refuses content that is confined to another region")]
    Confined {
        /// The node that refused.
        node: NodeId,
    },
}

/// Why a node did not do what was asked of a group.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum NodeFailure<E: std::error::Error + 'static> {
    /// Another node leads the group. Nothing was done.
    #[error("another node leads the group")]
    NotLeader {
        /// Who, if it is known.
        leader: Option<NodeId>,
    },
    /// The node was not reached, or did not answer.
    #[error(transparent)]
    Node(NodeError),
    /// The operation itself failed.
    #[error(transparent)]
    Failed(E),
}

/// A node's own account of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// Who.
    pub id: NodeId,
    /// Bytes of chunks that it holds.
    pub chunk_bytes: u64,
    /// How many chunks it holds.
    pub chunks: u64,
    /// Chunks that placement names and it still lacks, counted down as they come. After a start or a change of
    /// placement it is not 0 until the node has caught up and counted again: nothing stands for "not known".
    pub missing_chunks: Option<u64>,
    /// Chunks found corrupt since it started.
    pub corrupt_chunks: u64,
    /// Free bytes of its disk.
    pub available_bytes: u64,
    /// Its replicas.
    pub groups: Vec<GroupStatus>,
}

/// One replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Of which group.
    pub group: GroupId,
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// The Raft term.
    pub term: u64,
    /// The last applied index.
    pub applied: u64,
    /// The last committed index.
    pub committed: u64,
    /// The voters.
    pub voters: Vec<NodeId>,
    /// The hash of the logical state at `applied`. For the metadata group, only
    /// [`Node::status_with_sql_hash`] fills it in.
    pub state_hash: [u8; 32],
}
