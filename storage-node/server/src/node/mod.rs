//! A storage node: its replicas, its chunks, and what it offers.
//!
//! [`StorageNode`] is used in place by the all-in-one process and served to
//! others by [`crate::rpc`]. In the background it keeps the groups' maps and
//! voters in line with the cluster map ([`keeper`]), fetches the chunks that
//! its placement names and it lacks ([`fill`]), verifies what it has ([`scrub`]),
//! moves to an object store what nobody reads ([`cold`]),
//! replaces what is corrupt ([`repair`]), builds replicas anew that are wrong ([`rebuild`]), drops
//! what nothing names ([`collect`]), erases what was deleted ([`erase`]) and finds out whether it is too slow to lead ([`health`]).
//!
//! Not here: which processes there are, files and certificates (`start`).

mod cold;
pub(crate) mod collect;
mod copy;
mod dumps;
mod erase;
mod facts_hash;
mod fill;
mod freshness;
pub(crate) mod health;
mod keeper;
mod lack;
mod members;
mod offer;
mod proposal_errors;
mod read;
mod readings;
pub(crate) mod rebuild;
mod refuse;
mod repair;
mod replicas;
pub(crate) mod scrub;
mod slots;
mod space;
mod states;
mod trust;
mod upgrade;

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU8, NonZeroU64};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use kv::KeyValue;
use raft::{Group, Raft};
use runtime::{Files, Runtime, TaskHandle};
use storage_node_api::limits::MAX_WATCHERS;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP};
use storage_node_api::{GroupId, Incarnation, NodeId};
use storage_node_metadata::Reader as Facts;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

use crate::replica::{Machines, StateView};
use crate::start::Addresses;
use crate::volumes::ChunkStore;
use facts_hash::FactsHash;
use freshness::Freshness;
use lack::Lack;

pub(crate) use dumps::Dumps;
pub(crate) use erase::Erasures;
pub use keeper::FoundError;
pub(crate) use members::Metrics as MembersMetrics;
pub(crate) use space::Space;

/// What a node is made of.
pub(crate) struct Parts {
    pub(crate) id: NodeId,
    pub(crate) incarnation: Incarnation,
    pub(crate) addresses: Addresses,
    /// The regions that its certificate names.
    pub(crate) certified_regions: Vec<String>,
    pub(crate) runtime: Runtime,
    /// Where chunks from other nodes are hashed.
    pub(crate) background: Runtime,
    pub(crate) raft: Arc<Raft>,
    pub(crate) log: Arc<dyn KeyValue>,
    pub(crate) state: Arc<dyn KeyValue>,
    pub(crate) machines: Machines,
    pub(crate) feed: storage_node_api::feed_signal::FeedSignal,
    pub(crate) facts: Facts,
    /// Dumps of the facts that are being read.
    pub(crate) dumps: Arc<Dumps>,
    /// Copies of replicas that other nodes read.
    pub(crate) copies: rebuild::Copies,
    pub(crate) rebuilds: Arc<rebuild::Rebuilds>,
    pub(crate) chunks: Arc<ChunkStore>,
    pub(crate) space: Space,
    pub(crate) map: watch::Sender<Option<Arc<ClusterMap>>>,
    /// How other nodes are asked for chunks; nothing where there are none.
    pub(crate) peers: Arc<dyn storage_node_client::tier::Links>,
    pub(crate) scrubbing: Arc<scrub::Scrubbing>,
    pub(crate) collecting: Arc<collect::Collecting>,
    pub(crate) erasures: Arc<Erasures>,
    /// The data directory itself.
    pub(crate) files: Arc<dyn Files>,
    pub(crate) members: MembersMetrics,
    pub(crate) health: health::Health,
    pub(crate) fill_requests: NonZeroU8,
    pub(crate) fill_bytes_per_second: NonZeroU64,
}

/// One storage node of a cluster, or the only one.
pub struct StorageNode {
    parts: Parts,
    /// Tells the generations of the query cache from those before a restart.
    run_id: u64,
    /// Set on a node that serves the network.
    trust: std::sync::OnceLock<Arc<storage_node_client::identity::Trust>>,
    lack: Mutex<Lack>,
    transfers: fill::pull::Transfers,
    /// The chunks of new manifests that are being copied.
    incoming_chunks: AtomicU64,
    fill_pause: tokio::sync::Mutex<()>,
    /// The time of each peer's last failure to supply chunks.
    peer_failures: Mutex<BTreeMap<NodeId, Duration>>,
    /// The groups led here that were in line with the map when last looked at.
    in_line: Mutex<BTreeMap<GroupId, keeper::Seen>>,
    /// Why the node cannot go on, once it cannot.
    ended: watch::Sender<Option<String>>,
    background: Mutex<Vec<TaskHandle>>,
    freshness: Arc<Freshness>,
    facts_hash: Arc<FactsHash>,
    /// Bounds the waiting watch requests, which take no other permit.
    watchers: Semaphore,
    /// Cancelled when the node stops serving, to end the watch requests.
    pub(crate) stopping: CancellationToken,
}

impl StorageNode {
    pub(crate) fn new(parts: Parts) -> Arc<Self> {
        Arc::new(Self {
            freshness: Arc::new(Freshness::load(&*parts.files)),
            run_id: parts.runtime.random.u64(),
            parts,
            trust: Default::default(),
            lack: Mutex::default(),
            transfers: fill::pull::Transfers::default(),
            incoming_chunks: AtomicU64::new(0),
            fill_pause: tokio::sync::Mutex::default(),
            peer_failures: Mutex::default(),
            ended: watch::channel(None).0,
            in_line: Mutex::default(),
            background: Mutex::new(Vec::new()),
            facts_hash: Arc::default(),
            watchers: Semaphore::new(MAX_WATCHERS),
            stopping: CancellationToken::new(),
        })
    }

    /// Who it is.
    pub fn id(&self) -> NodeId {
        self.parts.id
    }

    /// Starts what a node does by itself.
    pub(crate) fn run(self: &Arc<Self>) {
        let node = || Arc::downgrade(self);
        let works: [(&'static str, BoxFuture<'static, ()>); 15] = [
            ("keep groups in line", Box::pin(keeper::run(node()))),
            ("fetch missing chunks", Box::pin(fill::run(node()))),
            ("fetch new chunks", Box::pin(fill::follow::run(node()))),
            ("scrub", Box::pin(scrub::run(node()))),
            ("replace corrupt chunks", Box::pin(repair::run(node()))),
            ("collect garbage", Box::pin(collect::run(node()))),
            (
                "forget what was removed",
                Box::pin(collect::forget::run(node())),
            ),
            ("look at health", Box::pin(health::run(node()))),
            ("move cold volumes", Box::pin(cold::run(node()))),
            ("rebuild replicas", Box::pin(rebuild::run(node()))),
            ("confirm replicas", Box::pin(freshness::probe::run(node()))),
            ("save confirmations", Box::pin(freshness::save::run(node()))),
            ("write states", Box::pin(states::run(node()))),
            ("erase on request", Box::pin(erase::run(node()))),
            ("erase old rows", Box::pin(erase::periodic::run(node()))),
        ];
        let tasks = &self.parts.runtime.tasks;
        let running = works.map(|(name, work)| tasks.spawn(name, work));
        let mut background = self
            .background
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        background.extend(running);
    }

    /// Stops the background work and the replicas. What was acknowledged is
    /// durable already.
    #[boxed::future]
    pub async fn shutdown(&self) {
        self.stopping.cancel();
        let tasks = std::mem::take(
            &mut *self
                .background
                .lock()
                .unwrap_or_else(PoisonError::into_inner),
        );
        for task in &tasks {
            task.abort();
        }
        for task in tasks {
            // It was told to end before its end.
            let _aborted = task.join().await;
        }
        // The next start compares its settings with the stored map. After a failure here, the log still has it.
        let _lost = self.parts.machines.states.write();
        self.parts.raft.shutdown().await;
    }

    /// Whether every group can be written to, as far as this node knows, and no replica lags.
    pub fn is_ready(&self) -> bool {
        let groups = self.groups();
        // What a lone node does not have open nobody has.
        let is_whole = self.current_map().is_none_or(|map| {
            map.nodes.len() > 1 || groups.len() == members::group_ids(&map).count()
        });
        // The groups drop a drained node, so it cannot catch up, and may never hear of their leaders.
        let is_draining = self
            .current_map()
            .is_some_and(|map| map.node(self.id()).is_some_and(|it| it.draining));
        let is_voter = |group: &Group| {
            group
                .status()
                .voters
                .keys()
                .any(|it| NodeId(it.0) == self.id())
        };
        is_whole
            && !groups.is_empty()
            && groups.iter().all(|(id, group)| match is_draining {
                true => group.has_quorum() || !is_voter(group),
                false => group.has_quorum() && self.has_caught_up(*id),
            })
    }

    /// The consensus of this node, for what serves its peers.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.parts.raft
    }

    /// The voters of each group, as far as this node knows.
    pub fn voters(&self) -> Vec<Vec<NodeId>> {
        let voters = |group: &Group| group.status().voters.keys().map(|n| NodeId(n.0)).collect();
        self.groups()
            .iter()
            .map(|(_, group)| voters(group))
            .collect()
    }

    /// The newest map that this node has applied.
    pub fn current_map(&self) -> Option<Arc<ClusterMap>> {
        self.parts.map.borrow().clone()
    }

    /// Takes a map that was told by someone else, unless a newer one is known.
    pub(crate) fn learn(&self, map: &ClusterMap) {
        self.parts.map.send_if_modified(|known| {
            let newer = known.as_ref().is_none_or(|known| known.epoch < map.epoch);
            if newer {
                *known = Some(Arc::new(map.clone()));
            }
            newer
        });
    }

    fn leads(&self, group: &Group) -> bool {
        group.leader() == Some(raft::NodeId(self.id().0))
    }

    fn group(&self, group: GroupId) -> Option<Group> {
        self.parts.raft.group(raft::GroupId(group.0))
    }

    /// The open groups: the cluster's, the facts', and those with slots.
    fn groups(&self) -> Vec<(GroupId, Group)> {
        let Some(map) = self.current_map() else {
            return Vec::new();
        };
        [CLUSTER_GROUP, METADATA_GROUP]
            .into_iter()
            .chain(map.data_groups())
            .filter_map(|id| self.group(id).map(|group| (id, group)))
            .collect()
    }

    fn view(&self, group: GroupId) -> Result<StateView, storage_node_machine::Fault> {
        self.parts.machines.states.view(raft::GroupId(group.0))
    }

    fn lack(&self) -> Lack {
        let lack = self.lack.lock().unwrap_or_else(PoisonError::into_inner);
        lack.clone()
    }

    fn missing_chunks(&self) -> Option<u64> {
        let counted = self.lack().chunks(&*self.current_map()?)?;
        Some(counted.max(self.incoming_chunks.load(Ordering::Relaxed)))
    }
}

impl fmt::Debug for StorageNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StorageNode")
            .field("id", &self.parts.id)
            .field("incarnation", &self.parts.incarnation)
            .finish_non_exhaustive()
    }
}
