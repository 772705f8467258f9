//! What the node offers, in place; the network puts a frame around it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use chunking::{Chunk, ChunkId, ChunkRef};
use raft::Group;
use runtime::{Tasks, run_blocking};
use storage_node_api::collect::{CollectOrder, CollectReport};
use storage_node_api::content::{Receipt, Session};
use storage_node_api::dump::{DumpOrder, DumpPart};
use storage_node_api::erase::ErasureStep;
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::freshness::{Bound, Confirmation, Indexed};
use storage_node_api::health::HealthReport;
use storage_node_api::limits::{CHUNK_BATCH, MAX_WATCH_WAIT, PUT_BATCH_BYTES};
use storage_node_api::map::{ClusterMap, METADATA_GROUP, OLDEST_PEER_VERSION};
use storage_node_api::members::SeenCertificate;
use storage_node_api::members::{MembersReport, TransferError};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::{GroupStatus, Node, NodeError, NodeFailure, NodeStatus, Presence};
use storage_node_api::order::{
    Answer, Command, Committed, ProposeError, Query, ReadError, Request,
};
use storage_node_api::query_cache::{Cursor, Validity};
use storage_node_api::rebuild::{
    RebuildError, RebuildOrder, RebuildReport, ReplicaError, ReplicaOrder, ReplicaPart,
};
use storage_node_api::repository::Commands;
use storage_node_api::scrub::{ScrubOrder, ScrubReport};
use storage_node_api::{DedupDomain, GroupId, NodeId, ReadPoint, Timestamp, Token};
use storage_node_machine::{decode_reply, encode_request, query};
use storage_node_metadata::{Command as FactsCommand, Reply as FactsReply};

use super::StorageNode;
use super::dumps::DumpFailure;
use super::proposal_errors::{not_executed, refused};
use crate::replica::parse_answer;
use crate::volumes::StoreError;

#[async_trait]
impl Node for StorageNode {
    async fn presence(&self, session: &Session, chunks: &[ChunkId]) -> Result<Presence, NodeError> {
        if chunks.is_empty() {
            self.parts.collecting.renew_lease(session);
        }
        self.check_session(session)?;
        if chunks.len() > CHUNK_BATCH {
            return Err(NodeError::Malformed { node: self.id() });
        }
        let held = self
            .parts
            .chunks
            .presence(session.generation, session.domain, chunks)
            .await
            .map_err(|error| self.store_error(&error))?;
        Ok(Presence {
            receipt: self.receipt(session),
            held,
        })
    }

    async fn store(&self, session: &Session, chunks: Vec<Chunk>) -> Result<Receipt, NodeError> {
        self.store_on(&*self.parts.runtime.tasks, session, chunks)
            .await
    }

    async fn fetch(
        &self,
        domain: DedupDomain,
        chunks: &[ChunkRef],
    ) -> Result<Vec<Option<Bytes>>, NodeError> {
        if chunks.len() > CHUNK_BATCH {
            return Err(NodeError::Malformed { node: self.id() });
        }
        self.parts
            .chunks
            .get(domain, chunks)
            .await
            .map_err(|error| self.store_error(&error))
    }

    async fn pull(&self, domain: DedupDomain, chunks: &[ChunkRef]) -> Result<(), NodeError> {
        if chunks.len() > CHUNK_BATCH {
            return Err(NodeError::Malformed { node: self.id() });
        }
        let map = self
            .current_map()
            .ok_or(NodeError::Silent { node: self.id() })?;
        self.pull_placed(&map, domain, chunks).await;
        Ok(())
    }

    async fn propose(
        &self,
        group: GroupId,
        mut request: Request,
    ) -> Result<Committed, NodeFailure<ProposeError>> {
        let failed = NodeFailure::Failed;
        let replica = self
            .group(group)
            .ok_or(NodeFailure::NotLeader { leader: None })?;
        let (window, command) = request.command.split_window();
        // What does not lead is told who does: its own disk and map say nothing of the leader's.
        if self.leads(&replica) && adds(&command) && self.parts.space.is_full() {
            return Err(failed(ProposeError::Full));
        }
        let stamped = self.ensure_stamp(command).await;
        let stamped = stamped.ok_or(NodeFailure::NotLeader { leader: None })?;
        request.command = stamped.within(window);
        // The group's time never goes back: one clock that is ahead would take all of it along.
        request.time = request.time.min(self.parts.runtime.clock.now());
        let entry = encode_request(&request)
            .map_err(|error| failed(ProposeError::TooLarge { bytes: error.bytes }))?;
        let answer = replica
            .propose(entry)
            .await
            .map_err(|error| refused(group, &error))?;
        // The answer stands; only a peer of another version could make it unreadable.
        let unreadable = || failed(ProposeError::Interrupted { group });
        let (index, reply) = parse_answer(&answer).ok_or_else(unreadable)?;
        let reply = decode_reply(reply).map_err(|_| unreadable())?;
        Ok(Committed {
            token: Token { group, index },
            reply,
        })
    }

    async fn read(
        &self,
        group: GroupId,
        point: ReadPoint,
        asked: Query,
    ) -> Result<Answer, NodeFailure<ReadError>> {
        Ok(self.read_indexed(group, point, asked).await?.value)
    }

    async fn read_indexed(
        &self,
        group: GroupId,
        point: ReadPoint,
        asked: Query,
    ) -> Result<Indexed<Answer>, NodeFailure<ReadError>> {
        self.read_state(group, point, asked)
            .await
            .map_err(NodeFailure::Failed)
    }

    async fn query(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Rows, NodeFailure<QueryError>> {
        Ok(self.query_indexed(point, statement).await?.value)
    }

    async fn query_indexed(
        &self,
        point: ReadPoint,
        statement: Statement,
    ) -> Result<Indexed<Rows>, NodeFailure<QueryError>> {
        let read = self.read_metadata(point, statement, None).await;
        Ok(read.map_err(NodeFailure::Failed)?.map(|it| it.0))
    }

    async fn query_cacheable(
        &self,
        point: ReadPoint,
        statement: Statement,
        since: Cursor,
    ) -> Result<Indexed<(Rows, Option<Validity>)>, NodeFailure<QueryError>> {
        self.read_metadata(point, statement, Some(since))
            .await
            .map_err(NodeFailure::Failed)
    }

    async fn confirm(
        &self,
        group: GroupId,
        bound: Bound,
    ) -> Result<Confirmation, NodeFailure<ReadError>> {
        let confirmed = self.confirm_for_client(group, bound).await;
        confirmed.ok_or(NodeFailure::Failed(ReadError::Unavailable { group }))
    }

    fn permits(&self, domain: DedupDomain, regions: &[String]) -> bool {
        self.current_map()
            .is_some_and(|map| map.permits(domain, regions))
    }

    async fn certificates(&self) -> Result<Vec<SeenCertificate>, NodeError> {
        Ok(self
            .trust
            .get()
            .map_or_else(Vec::new, |it| it.certificates()))
    }

    async fn lags(&self) -> Result<Vec<(GroupId, Duration)>, NodeError> {
        Ok(self
            .groups()
            .iter()
            .map(|(id, _)| (*id, self.lag(*id)))
            .collect())
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, NodeFailure<ExecuteError>> {
        let replica = self
            .group(METADATA_GROUP)
            .ok_or(NodeFailure::NotLeader { leader: None })?;
        if self.leads(&replica) && self.parts.space.is_out() {
            return Err(NodeFailure::Failed(ExecuteError::Full));
        }
        let version = self.current_map().map_or(0, |map| map.machine_version);
        let encoded = match version {
            // The nodes are about to raise the version, or this one has yet to learn of it.
            ..OLDEST_PEER_VERSION => Err(ExecuteError::NoLeader),
            _ => FactsCommand::encode_at(batch, version, self.parts.runtime.clock.now()),
        };
        let command = encoded.map_err(|error| {
            // The limits depend on the version, and a follower's map may be behind the leader's.
            match self.leads(&replica) {
                true => NodeFailure::Failed(error),
                false => NodeFailure::NotLeader {
                    leader: replica.leader().map(|leader| NodeId(leader.0)),
                },
            }
        })?;
        let reply = replica
            .propose(command)
            .await
            .map_err(|error| not_executed(&error))?;
        FactsReply::decode(&reply)
            .map_err(|_| NodeFailure::Failed(ExecuteError::Interrupted))?
            .into_executed(METADATA_GROUP)
            .map_err(NodeFailure::Failed)
    }

    async fn watch(
        &self,
        topic: &str,
        after: WatchCursor,
        timeout: Duration,
    ) -> Result<WatchCursor, NodeFailure<QueryError>> {
        let unavailable = || NodeFailure::Failed(QueryError::Unavailable);
        let replica = self.group(METADATA_GROUP);
        if replica.is_none_or(|replica| replica.status().fault.is_some()) {
            return Err(unavailable());
        }
        let _permit = self.watchers.try_acquire().map_err(|_| unavailable())?;
        let (timeout, clock) = (timeout.min(MAX_WATCH_WAIT), &*self.parts.runtime.clock);
        let watch = async {
            match topic {
                FEED_TOPIC => self.parts.feed.wait(after, clock.sleep(timeout)).await,
                _ => self.parts.facts.watch(topic, after, timeout, clock).await,
            }
        };
        self.stopping
            .run_until_cancelled(watch)
            .await
            .ok_or_else(unavailable)
    }

    async fn map(&self) -> Result<ClusterMap, NodeError> {
        let map = self
            .current_map()
            .ok_or(NodeError::Silent { node: self.id() })?;
        Ok((*map).clone())
    }

    async fn status(&self) -> Result<NodeStatus, NodeError> {
        let mut groups = Vec::new();
        for (id, group) in self.groups() {
            groups.push(self.group_status(id, &group)?);
        }
        let stats = self
            .parts
            .chunks
            .stats()
            .map_err(|_| NodeError::Failing { node: self.id() })?;
        Ok(NodeStatus {
            id: self.id(),
            chunk_bytes: stats.bytes,
            chunks: stats.chunks,
            missing_chunks: self.missing_chunks(),
            corrupt_chunks: stats.corrupt,
            available_bytes: self.parts.space.available_bytes(),
            groups,
        })
    }

    async fn status_with_sql_hash(&self) -> Result<NodeStatus, NodeError> {
        let mut status = self.status().await?;
        let mut groups = status.groups.iter_mut();
        if let Some(group) = groups.find(|group| group.group == METADATA_GROUP) {
            let (hashes, facts) = (Arc::clone(&self.facts_hash), self.parts.facts.clone());
            let (clock, applied) = (Arc::clone(&self.parts.runtime.clock), group.applied);
            let hash = move || hashes.of(&facts, Some(applied), &*clock);
            let hashed = run_blocking(&*self.parts.runtime.tasks, "hash the metadata", hash).await;
            let failing = || NodeError::Failing { node: self.id() };
            (group.applied, group.state_hash) =
                hashed.map_err(|_| failing())?.map_err(|_| failing())?;
        }
        Ok(status)
    }

    async fn dump(&self, order: DumpOrder) -> Result<DumpPart, NodeFailure<QueryError>> {
        let unavailable = || NodeFailure::Failed(QueryError::Unavailable);
        if matches!(order, DumpOrder::Open | DumpOrder::OpenWithModules) {
            self.reach(METADATA_GROUP, ReadPoint::Linearizable)
                .await
                .ok_or_else(unavailable)?;
        }
        let (facts, dumps) = (self.parts.facts.clone(), Arc::clone(&self.parts.dumps));
        let now = self.parts.runtime.clock.monotonic();
        let work = move || dumps.order(&facts, order, now);
        let done = run_blocking(&*self.parts.runtime.tasks, "dump the metadata", work).await;
        done.map_err(|_| unavailable())?
            .map_err(|failure| match failure {
                DumpFailure::Query(error) => NodeFailure::Failed(error),
                DumpFailure::Fault(fault) => {
                    self.report_metadata_fault(&fault);
                    unavailable()
                }
            })
    }

    async fn scrub(&self, order: ScrubOrder) -> Result<ScrubReport, NodeError> {
        Ok(self.order_scrub(order))
    }

    async fn collect(&self, order: CollectOrder) -> Result<CollectReport, NodeError> {
        Ok(self.order_collection(order))
    }

    async fn erase(&self, key: Timestamp) -> Result<ErasureStep, NodeError> {
        Ok(self.parts.erasures.request(key))
    }

    async fn members(&self) -> Result<MembersReport, NodeError> {
        Ok(self.members_report())
    }

    async fn health(&self) -> Result<HealthReport, NodeError> {
        Ok(self.health_report())
    }

    async fn time(&self) -> Result<Option<Timestamp>, NodeError> {
        Ok(Some(self.parts.runtime.clock.now()))
    }

    async fn rebuild(
        &self,
        order: RebuildOrder,
    ) -> Result<RebuildReport, NodeFailure<RebuildError>> {
        self.order_rebuild(order).await.map_err(NodeFailure::Failed)
    }

    async fn replica(&self, order: ReplicaOrder) -> Result<ReplicaPart, NodeFailure<ReplicaError>> {
        self.give_replica(order).await.map_err(NodeFailure::Failed)
    }

    async fn transfer(&self, group: GroupId, to: NodeId) -> Result<(), NodeFailure<TransferError>> {
        self.hand_over(group, to).await
    }
}

impl StorageNode {
    /// [`Node::store`], with the chunks hashed on `tasks`.
    pub(super) async fn store_on(
        &self,
        tasks: &dyn Tasks,
        session: &Session,
        chunks: Vec<Chunk>,
    ) -> Result<Receipt, NodeError> {
        self.check_session(session)?;
        let bytes: usize = chunks.iter().map(|chunk| chunk.bytes.len()).sum();
        if bytes > PUT_BATCH_BYTES && chunks.len() > 1 {
            return Err(NodeError::Malformed { node: self.id() });
        }
        if let Some(map) = self.current_map()
            && let Some(own) = map.node(self.id())
            && !self.may_store(&map, own, session.domain)
        {
            return Err(NodeError::Confined { node: self.id() });
        }
        if self.parts.space.is_full() {
            return Err(NodeError::Full { node: self.id() });
        }
        self.parts
            .chunks
            .put_on(tasks, session.generation, session.domain, chunks)
            .await
            .map_err(|error| self.store_error(&error))?;
        Ok(self.receipt(session))
    }

    /// Returns whether both the map and the node's certificate place it where a domain may be.
    fn may_store(
        &self,
        map: &ClusterMap,
        own: &storage_node_api::map::Node,
        domain: DedupDomain,
    ) -> bool {
        let certified = &self.parts.certified_regions;
        map.permits(domain, std::slice::from_ref(&own.region))
            && (certified.is_empty() || map.permits(domain, certified))
    }

    /// A session of another time is told so before it sends anything.
    fn check_session(&self, session: &Session) -> Result<(), NodeError> {
        let map = self
            .current_map()
            .ok_or(NodeError::Silent { node: self.id() })?;
        if session.generation < map.generation {
            return Err(NodeError::SessionExpired);
        }
        Ok(())
    }

    fn receipt(&self, session: &Session) -> Receipt {
        Receipt {
            node: self.id(),
            incarnation: self.parts.incarnation,
            epoch: session.epoch,
            generation: session.generation,
            domain: session.domain,
        }
    }

    fn store_error(&self, error: &StoreError) -> NodeError {
        let node = self.id();
        match error {
            StoreError::Full => NodeError::Full { node },
            StoreError::Failing | StoreError::Index(_) => NodeError::Failing { node },
            StoreError::Mismatch { chunk } => NodeError::Mismatch { chunk: *chunk },
            StoreError::Size { .. } => NodeError::Malformed { node },
            StoreError::Away { .. } => NodeError::ColdAway { node },
            StoreError::ShuttingDown => NodeError::Silent { node },
        }
    }

    fn group_status(&self, id: GroupId, group: &Group) -> Result<GroupStatus, NodeError> {
        let status = group.status();
        let (applied, state_hash) = if id == METADATA_GROUP {
            (status.applied.unwrap_or(0), [0; 32])
        } else {
            match self
                .view(id)
                .and_then(|view| query(&view, &Query::StateHash))
            {
                Ok(Answer::StateHash { index, hash }) => (index, hash),
                _ => return Err(NodeError::Failing { node: self.id() }),
            }
        };
        Ok(GroupStatus {
            group: id,
            leader: status.leader.map(|node| NodeId(node.0)),
            term: status.term,
            applied,
            committed: status.committed.unwrap_or(0),
            voters: status.voters.keys().map(|node| NodeId(node.0)).collect(),
            state_hash,
        })
    }
}

/// Whether a command may need more space, and so waits while there is little.
fn adds(command: &Command) -> bool {
    if let Command::Stamped { command, .. } = command {
        return adds(command);
    }
    if let Command::Push(push) | Command::CheckedPush { push, .. } = command
        && let (None, Commands::Inline(commands)) = (&push.pack, &push.commands)
    {
        return commands.iter().any(|it| it.new.is_some());
    }
    matches!(
        command,
        Command::CreateRepository { .. }
            | Command::ForkRepository { .. }
            | Command::Push(_)
            | Command::CheckedPush { .. }
            | Command::ReplacePacks(_)
            | Command::PutArtefacts(_)
            | Command::Stage { .. }
            | Command::PutBlob { .. }
            | Command::Restore(_)
    )
}
