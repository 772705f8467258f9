//! All replicas of one node.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{join_all, select};
use kv::{Batch, Durability, KeyValue};
use openraft::SnapshotPolicy;
use runtime::{BoxFuture, Runtime, run_blocking};

use crate::error::{OpenError, StartError};
use crate::format::{decode, encode, v1};
use crate::group::Parts;
use crate::hibernate::{Boot, Nodes, Watch};
use crate::limits::{GROUP_QUEUE_CALLS, IDLE_PAUSE, MAX_APPEND_ENTRIES};
use crate::log::{self, GroupLog, LoadError, LogWriter, STATE, WriterTask, fence_key, node_key};
use crate::net::{Connections, Outboxes, Sending, Timeouts};
use crate::state_machine::{SharedMachine, StateMachine};
use crate::types::{Core, LogId};
use crate::witness::{RolledBack, Witness};
use crate::{Checked, Fence, Group, GroupId, Machine, Metrics, NodeId, Peers, Timing};

/// The replicas of one node: one per process.
pub struct Raft {
    node: NodeId,
    config: Checked,
    openraft: Arc<openraft::Config>,
    store: Arc<dyn KeyValue>,
    runtime: Runtime,
    metrics: Metrics,
    outboxes: Arc<Outboxes>,
    /// Nothing after shutdown.
    writer: Mutex<Option<LogWriter>>,
    writer_task: WriterTask,
    groups: Mutex<BTreeMap<GroupId, Slot>>,
    fence: Mutex<Arc<Fence>>,
    watch: Watch,
    witness: Arc<Witness>,
}

enum Slot {
    Opening,
    Open(Group),
}

impl fmt::Debug for Raft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Raft({})", self.node)
    }
}

impl Raft {
    /// Starts this node's part of all groups. `log` is a store of this alone, with the families
    /// [`FAMILIES`](crate::FAMILIES); it remembers whose it is.
    #[boxed::future]
    pub async fn start(
        config: Checked,
        node: NodeId,
        log: Arc<dyn KeyValue>,
        peers: Arc<dyn Peers>,
        runtime: Runtime,
        metrics: Metrics,
    ) -> Result<Arc<Self>, StartError> {
        let openraft = openraft_config(&config)?;
        let store = log.clone();
        let boot = Boot(runtime.random.u64());
        let load =
            move || Ok::<_, StartError>((claim(&*store, node)?, Witness::load(&*store, boot)?));
        let (fence, witness) = run_blocking(&*runtime.tasks, "raft-start", load)
            .await
            .map_err(|failed| StartError::Config {
                reason: failed.to_string(),
            })??;
        let witness = Arc::new(witness);
        let timeouts = Timeouts {
            signal: config.timing().election_min,
            exchange: config.exchange_timeout,
            snapshot: config.snapshot_timeout,
        };
        let (writer, writer_task) =
            LogWriter::start(log.clone(), witness.clone(), &runtime, metrics.clone());
        let outboxes = Outboxes::new(
            node,
            peers,
            witness.clone(),
            runtime.clone(),
            timeouts,
            metrics.clone(),
        );
        let raft = Arc::new(Self {
            node,
            watch: Watch::new(boot, config.timing().election_max),
            config,
            openraft: Arc::new(openraft),
            store: log,
            runtime,
            metrics,
            outboxes: Arc::new(outboxes),
            writer: Mutex::new(Some(writer)),
            writer_task,
            groups: Mutex::new(BTreeMap::new()),
            fence: Mutex::new(Arc::new(fence)),
            witness,
        });
        raft.watch.begin(&raft);
        Ok(raft)
    }

    /// Which node this is.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Opens this node's replica of a group, new or as it was left, and lets it take part.
    #[boxed::future]
    pub async fn open(
        &self,
        group: GroupId,
        machine: Box<dyn Machine>,
    ) -> Result<Group, OpenError> {
        let writer = self.writer().clone();
        let writer = writer.ok_or(OpenError::ShutDown { group })?;
        let place = self.reserve(group)?;
        let handle = self.build(group, machine, writer).await?;
        place.fill(handle.clone());
        handle.elect_if_alone().await;
        Ok(handle)
    }

    /// The replica of a group, if it is open.
    pub fn group(&self, group: GroupId) -> Option<Group> {
        match self.groups().get(&group) {
            Some(Slot::Open(group)) => Some(group.clone()),
            _ => None,
        }
    }

    /// The open groups.
    pub fn groups_open(&self) -> Vec<GroupId> {
        let groups = self.groups();
        let open = groups
            .iter()
            .filter(|(_, slot)| matches!(slot, Slot::Open(_)));
        open.map(|(group, _)| *group).collect()
    }

    /// From now on these nodes are not listened to, until a later fence. Kept in memory: whoever
    /// knows the members says so again after a start.
    ///
    /// One from before a [rescue](crate::rescue) does not take the place of that which it has left.
    pub fn set_fence(&self, fence: Fence) {
        let mut known = self.fence.lock().unwrap_or_else(PoisonError::into_inner);
        if fence.next >= known.next {
            self.witness.forget(|node| fence.is_removed(node));
            *known = Arc::new(fence);
        }
    }

    /// Whether a peer has said that this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.outboxes.is_removed()
    }

    /// Lets groups sleep.
    pub fn allow_hibernation(&self) {
        self.watch.allow();
    }

    /// Lets a linearizable read ask a quorum of its group where their logs end, instead of the leader.
    pub fn allow_quorum_reads(&self) {
        self.outboxes.allow_ends();
    }

    /// Makes nodes witnesses of each other's disks. A node that has been one stays so after a restart.
    pub fn allow_stamps(&self) {
        self.witness.allow();
    }

    /// The proof that this node's log has lost what it had synced, once a peer has given it. From then
    /// on no replica here speaks or is spoken to. Kept in memory only.
    pub fn rolled_back(&self) -> Option<RolledBack> {
        self.witness.rolled_back()
    }

    /// Has what was heard of other nodes' logs written down, if there is anything new.
    pub(crate) fn write_news(&self) -> impl Future<Output = ()> + use<> {
        let work = self.writer().clone().zip(self.witness.take_news());
        async move {
            if let Some((writer, news)) = work {
                // The node is ending then.
                let _ = writer.note(news).await;
            }
        }
    }

    pub(crate) fn witness(&self) -> &Witness {
        &self.witness
    }

    /// Whether all nodes know beats. Followers hear of each other by these alone.
    pub(crate) fn may_beat(&self) -> bool {
        self.watch.is_allowed()
    }

    /// Whether groups that this node leads may sleep.
    pub(crate) fn may_sleep(&self) -> bool {
        self.may_beat() && !self.config.hibernate_after.is_zero()
    }

    /// Returns the pause of a periodic task: `interval` while a replica is awake or being opened. While all hibernate, it
    /// lasts until one wakes, and at most [`IDLE_PAUSE`].
    pub fn pause(&self, interval: Duration) -> BoxFuture<'static, ()> {
        let (mut wakes, clock) = (self.watch.wakes.subscribe(), &self.runtime.clock);
        if !self.is_idle() {
            return clock.sleep(interval);
        }
        let timeout = clock.sleep(interval.max(IDLE_PAUSE.min(self.config.hibernate_after)));
        Box::pin(async move {
            select(pin!(wakes.changed()), timeout).await;
        })
    }

    /// Returns whether the node has replicas, and all of them hibernate.
    pub(crate) fn is_idle(&self) -> bool {
        let groups = self.groups();
        let is_asleep = |slot: &Slot| matches!(slot, Slot::Open(group) if group.is_asleep());
        !groups.is_empty() && groups.values().all(is_asleep)
    }

    pub(crate) fn nodes(&self) -> &Arc<Nodes> {
        &self.watch.nodes
    }

    pub(crate) fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    pub(crate) fn outboxes(&self) -> &Arc<Outboxes> {
        &self.outboxes
    }

    pub(crate) fn timing(&self) -> Timing {
        self.config.timing()
    }

    /// The replicas that are open.
    pub(crate) fn open_groups(&self) -> Vec<Group> {
        let groups = self.groups();
        let open = groups.values().filter_map(|slot| match slot {
            Slot::Open(group) => Some(group.clone()),
            Slot::Opening => None,
        });
        open.collect()
    }

    pub(crate) fn fence(&self) -> Arc<Fence> {
        let fence = self.fence.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(&fence)
    }

    /// The first entry that the log here still has of a group, as [`rescue::begins`](crate::rescue::begins).
    pub fn begins(&self, group: GroupId) -> u64 {
        crate::rescue::begins(&*self.store, group)
    }

    /// Whether the log that is kept here of a group goes on from a state with this marker, which a
    /// replica elsewhere has. To be asked before the own state is given up for it. Blocks.
    pub fn continues(&self, group: GroupId, marker: &[u8]) -> Result<(), OpenError> {
        let marker = decode::<v1::Marker>(marker).and_then(v1::Marker::open);
        let (applied, _) = marker.map_err(|source| OpenError::Format { group, source })?;
        let purged = log::purged(&*self.store, group).map_err(|error| unread(group, error))?;
        reaches(group, applied, purged)
    }

    /// Ends one replica, for a group that is not to be served here any more. Its log stays; it
    /// may be opened again. Says whether it was open.
    pub async fn close(&self, group: GroupId) -> bool {
        let handle = {
            let mut groups = self.groups();
            match groups.get(&group) {
                Some(Slot::Open(handle)) => {
                    let handle = handle.clone();
                    groups.remove(&group);
                    handle
                }
                _ => return false,
            }
        };
        handle.take_leave().await;
        handle.shutdown().await;
        true
    }

    /// Ends all replicas. Whoever waits gets an error; nothing acknowledged is lost. The machines
    /// are let go of, and the log too once the last [`Group`] handle is dropped.
    pub async fn shutdown(&self) {
        self.watch.end().await;
        self.write_news().await;
        let writer = self.writer().take();
        let slots = std::mem::take(&mut *self.groups());
        let ending = slots.into_values().filter_map(|slot| match slot {
            Slot::Open(group) => Some(async move { group.shutdown().await }),
            Slot::Opening => None,
        });
        join_all(ending).await;
        self.outboxes.close();
        drop(writer);
        self.writer_task.end().await;
    }

    /// Whether a write to the log has failed: no replica goes on until the log is opened anew.
    pub fn is_failing(&self) -> bool {
        self.store.is_poisoned()
    }

    /// Whether a read has found the log's files damaged.
    pub fn is_log_damaged(&self) -> bool {
        self.store.is_damaged()
    }

    /// Whether [`shutdown`](Self::shutdown) was called.
    pub fn is_shut_down(&self) -> bool {
        self.writer().is_none()
    }

    fn reserve(&self, group: GroupId) -> Result<Place<'_>, OpenError> {
        let mut groups = self.groups();
        if groups.contains_key(&group) {
            return Err(OpenError::AlreadyOpen { group });
        }
        groups.insert(group, Slot::Opening);
        Ok(Place { raft: self, group })
    }

    fn groups(&self) -> MutexGuard<'_, BTreeMap<GroupId, Slot>> {
        self.groups.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn writer(&self) -> MutexGuard<'_, Option<LogWriter>> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn build(
        &self,
        group: GroupId,
        machine: Box<dyn Machine>,
        writer: LogWriter,
    ) -> Result<Group, OpenError> {
        let log = self.load(group, writer).await?;
        let machine = SharedMachine::new(machine, self.runtime.clone());
        let applied = machine.applied().await;
        let (applied, _) = applied.map_err(|error| OpenError::Machine {
            group,
            reason: error.chain(),
        })?;
        reaches(group, applied, log.purged())?;
        if let Some(applied) = applied {
            log.align(applied)
                .await
                .map_err(|error| OpenError::Recover {
                    group,
                    reason: format!("align the log with the state machine: {error}"),
                })?;
        }
        let sending = Sending::default();
        let connections = Connections {
            group,
            sending: sending.clone(),
            outboxes: self.outboxes.clone(),
            runtime: self.runtime.clone(),
        };
        let state_machine = StateMachine::new(machine.clone(), sending, self.metrics.clone());
        let config = self.openraft.clone();
        let core = Core::new(self.node, config, connections, log.clone(), state_machine)
            .await
            .map_err(|error| {
                let reason = error.to_string();
                // The entries since its last sync are applied again with this.
                if machine.has_stopped() {
                    OpenError::Machine { group, reason }
                } else {
                    OpenError::Recover { group, reason }
                }
            })?;
        Ok(Group::new(Parts {
            id: group,
            node: self.node,
            core,
            log,
            machine,
            outboxes: self.outboxes.clone(),
            nodes: self.watch.nodes.clone(),
            wakes: self.watch.wakes.clone(),
            config: self.config.clone(),
            runtime: self.runtime.clone(),
            metrics: self.metrics.clone(),
        }))
    }

    async fn load(&self, group: GroupId, writer: LogWriter) -> Result<GroupLog, OpenError> {
        let (store, runtime) = (self.store.clone(), self.runtime.clone());
        let load = move || GroupLog::load(group, store, writer, runtime);
        let loaded = run_blocking(&*self.runtime.tasks, "raft-load", load).await;
        let loaded = loaded.map_err(|_| OpenError::ShutDown { group })?;
        loaded.map_err(|error| unread(group, error))
    }
}

fn unread(group: GroupId, error: LoadError) -> OpenError {
    match error {
        LoadError::Store(source) => OpenError::Log { group, source },
        LoadError::Format(source) => OpenError::Format { group, source },
    }
}

/// Refuses a state that ends before the log begins.
fn reaches(group: GroupId, applied: Option<LogId>, purged: Option<LogId>) -> Result<(), OpenError> {
    match purged.filter(|purged| applied < Some(*purged)) {
        None => Ok(()),
        Some(purged) => Err(OpenError::StateBehindLog {
            group,
            applied: applied.map(|id| id.index()),
            purged: purged.index(),
        }),
    }
}

/// The place of a group that is being opened; given up again if that comes to nothing.
struct Place<'a> {
    raft: &'a Raft,
    group: GroupId,
}

impl Place<'_> {
    fn fill(self, handle: Group) {
        self.raft.groups().insert(self.group, Slot::Open(handle));
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let mut groups = self.raft.groups();
        if matches!(groups.get(&self.group), Some(Slot::Opening)) {
            groups.remove(&self.group);
        }
    }
}

/// Writes whose log this is, or checks it; returns the fence that a recovery has left.
fn claim(store: &dyn KeyValue, node: NodeId) -> Result<Fence, StartError> {
    let Some(found) = store.get(STATE, node_key())? else {
        let mut batch = Batch::new();
        batch.put(STATE, node_key(), encode(&node.0));
        store.write(batch, Durability::Synced)?;
        return Ok(Fence::default());
    };
    let found = NodeId(decode(&found)?);
    if found != node {
        let wanted = node;
        return Err(StartError::OtherNode { found, wanted });
    }
    match store.get(STATE, fence_key())? {
        Some(fence) => Ok(decode(&fence)?),
        None => Ok(Fence::default()),
    }
}

fn openraft_config(config: &Checked) -> Result<openraft::Config, StartError> {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let timing = config.timing();
    openraft::Config {
        cluster_name: "devflow".to_owned(),
        election_timeout_min: millis(timing.election_min),
        election_timeout_max: millis(timing.election_max),
        heartbeat_interval: millis(timing.heartbeat),
        install_snapshot_timeout: millis(config.snapshot_timeout),
        max_payload_entries: MAX_APPEND_ENTRIES,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(config.snapshot_entries),
        max_in_snapshot_log_to_keep: config.keep_entries,
        replication_lag_threshold: config.snapshot_entries.saturating_mul(2),
        api_channel_size: Some(GROUP_QUEUE_CALLS),
        // Of statistics that are not kept.
        log_stage_capacity: Some(1),
        enable_pre_vote: Some(true),
        // A leader that restarts stands for election like anyone else: until then it cannot know
        // that what it has applied is all that it had acknowledged.
        enable_leader_restore: Some(false),
        allow_log_reversion: Some(false),
        ..openraft::Config::default()
    }
    .validate()
    .map_err(|error| StartError::Config {
        reason: error.to_string(),
    })
}
