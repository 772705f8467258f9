//! Nodes in one process, joined by a network in memory.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kv::Memory;
use objects::Objects;
use prometheus_client::registry::Registry;
use raft::memory::Network as RaftNetwork;
use runtime::{File, FileHooks, HookedFiles, MemoryFiles, Runtime, Survives};
use storage_node_api::map::{
    CLUSTER_GROUP, ClusterMap, MembersChange, Node as MapNode, SlotsChange, Standing,
};
use storage_node_api::node::Node;
use storage_node_api::order::{Command, Join, Refusal, Reply, Request};
use storage_node_api::{ClusterId, Incarnation, MapEpoch, NodeId, RequestId, Storage};
use storage_node_client::tier::{Client, Config as ClientConfig, Links, NoPeers};
use storage_node_metadata::MemoryDirectory;
use storage_node_server::StorageNode;
use storage_node_server::directory::NodeRecord;
use storage_node_server::start::{
    Addresses, Config, Membership, MetadataPlace, Network, StartError, Stores, start,
};
use storage_node_server::volumes::cold;

use crate::gate::Gate;
use crate::slow::SlowLog;

/// The limit of every wait. Nine nodes can need more than 30 s to form a cluster on two busy cores.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Entries before a log is cut: more than any test makes.
const WHOLE_LOG: u64 = 1_000_000;

/// Links to the nodes that run at the moment.
#[derive(Debug, Default)]
pub(crate) struct Local {
    nodes: Mutex<BTreeMap<NodeId, Arc<StorageNode>>>,
    gates: Mutex<BTreeMap<NodeId, Arc<Gate>>>,
}

impl Local {
    /// Holds back the calls to a node, except those of Raft, until the gate is opened.
    pub(crate) fn close_gate(&self, id: NodeId) -> Arc<Gate> {
        self.close_gate_at_fetch(id, 0)
    }

    /// Like [`Self::close_gate`], but lets calls pass until the given number of fetches has arrived.
    pub(crate) fn close_gate_at_fetch(&self, id: NodeId, count: usize) -> Arc<Gate> {
        let node = Arc::clone(&self.nodes.lock().unwrap()[&id]);
        let gate = Arc::new(Gate::new(node, count));
        self.gates.lock().unwrap().insert(id, Arc::clone(&gate));
        gate
    }

    /// Makes a stopped node appear to run a release of this machine version.
    pub(crate) fn pretend_release(&self, id: NodeId, version: u32) {
        let mut gate = Gate::new(self.running().remove(0), usize::MAX);
        gate.version = version;
        self.gates.lock().unwrap().insert(id, Arc::new(gate));
    }

    fn set(&self, id: NodeId, node: Option<Arc<StorageNode>>) {
        let mut nodes = self.nodes.lock().unwrap();
        match node {
            Some(node) => nodes.insert(id, node),
            None => nodes.remove(&id),
        };
    }

    pub(crate) fn running(&self) -> Vec<Arc<StorageNode>> {
        self.nodes.lock().unwrap().values().cloned().collect()
    }
}

impl Links for Local {
    fn node(&self, node: &MapNode) -> Arc<dyn Node> {
        if let Some(gate) = self.gates.lock().unwrap().get(&node.id) {
            return Arc::clone(gate) as Arc<dyn Node>;
        }
        match self.nodes.lock().unwrap().get(&node.id) {
            Some(running) => Arc::clone(running) as Arc<dyn Node>,
            None => NoPeers.node(node),
        }
    }

    fn seeds(&self) -> Vec<Arc<dyn Node>> {
        self.running()
            .into_iter()
            .map(|node| node as Arc<dyn Node>)
            .collect()
    }

    fn is_local(&self, _node: NodeId) -> bool {
        true
    }
}

/// The disks of one node, which survive it as far as they were synced.
#[derive(Clone, Debug)]
pub(crate) struct Disks {
    pub(crate) files: MemoryFiles,
    pub(crate) volumes: MemoryFiles,
    pub(crate) log: Memory,
    pub(crate) state: Memory,
    facts: MemoryDirectory,
    /// How much longer a sync of its log takes than it should, in milliseconds.
    slow_log: Arc<AtomicU64>,
    /// Where its volumes go, if anywhere.
    pub(crate) bucket: Option<Arc<dyn Objects>>,
}

impl Disks {
    pub(crate) fn new() -> Self {
        Self {
            files: MemoryFiles::new(),
            volumes: MemoryFiles::new(),
            log: Memory::new(&raft::FAMILIES),
            state: Memory::new(&Stores::state_families()),
            facts: MemoryDirectory::default(),
            slow_log: Arc::default(),
            bucket: None,
        }
    }

    fn stores(&self, syncs: &Arc<VolumeSyncs>) -> Stores {
        Stores {
            files: Arc::new(self.files.clone()),
            volumes: Arc::new(HookedFiles::new(
                Arc::new(self.volumes.clone()),
                Arc::clone(syncs) as Arc<dyn FileHooks>,
            )),
            log: Arc::new(SlowLog {
                log: self.log.clone(),
                millis: Arc::clone(&self.slow_log),
            }),
            state: Arc::new(self.state.clone()),
            metadata: MetadataPlace::Memory(self.facts.clone()),
            cold: self.bucket.clone(),
        }
    }

    /// What a power failure leaves.
    pub(crate) fn crashed(&self, survives: Survives) -> Self {
        Self {
            files: self.files.crash(survives),
            volumes: self.volumes.crash(survives),
            log: self.log.crash(survives),
            state: self.state.crash(survives),
            facts: self.facts.crash(),
            slow_log: Arc::clone(&self.slow_log),
            bucket: self.bucket.clone(),
        }
    }
}

/// A cluster of nodes on twins.
#[derive(Debug)]
pub(crate) struct World {
    pub(crate) runtime: Runtime,
    pub(crate) links: Arc<Local>,
    network: Arc<RaftNetwork>,
    pub(crate) disks: BTreeMap<NodeId, Disks>,
    first: Option<ClusterMap>,
    volume_syncs: Arc<VolumeSyncs>,
    place: fn(NodeId) -> Place,
    bucket: Option<Arc<dyn Objects>>,
    change: fn(&mut Config),
}

/// Where a node is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) zone: String,
    pub(crate) region: String,
}

/// All in one place.
fn together(_: NodeId) -> Place {
    Place {
        zone: "default".into(),
        region: "default".into(),
    }
}

/// Syncs that may be told to wait, or to do nothing: the fault that a test must see.
#[derive(Debug, Default)]
struct VolumeSyncs {
    lie: AtomicBool,
    stalls: Arc<()>,
}

impl FileHooks for VolumeSyncs {
    fn sync_data(&self, file: &dyn File) -> io::Result<()> {
        while Arc::strong_count(&self.stalls) > 1 {
            std::thread::sleep(Duration::from_millis(5));
        }
        if self.lie.load(Ordering::SeqCst) {
            return Ok(());
        }
        file.sync_data()
    }
}

fn config(place: Place, change: fn(&mut Config)) -> Config {
    let mut config = Config {
        zone: place.zone,
        region: place.region,
        groups: 2,
        reserve_bytes: 0,
        // Cycles are ordered by tests that want them.
        collect_interval_seconds: 0,
        collect_wait_seconds: 0,
        volume_bytes: 8 << 20,
        cold: cold::Config {
            local_bytes: 0,
            after_seconds: 0,
            bytes_per_second: u64::MAX,
            cache_bytes: 4 << 20,
            ..cold::Config::default()
        },
        raft: raft::Config {
            snapshot_entries: WHOLE_LOG,
            ..raft::Config::for_testing()
        },
        ..Config::default()
    };
    change(&mut config);
    config
}

fn addresses(id: NodeId) -> Addresses {
    Addresses {
        control: format!("control-{id}"),
        bulk: format!("bulk-{id}"),
    }
}

impl World {
    /// As many nodes, all voters of all groups.
    pub(crate) async fn of(count: u64) -> Self {
        Self::spread(count, together).await
    }

    /// As many nodes that put every sealed volume into this bucket at once.
    pub(crate) async fn cold(count: u64, bucket: Arc<dyn Objects>) -> Self {
        Self::begin(count, together, |_| {}, Some(bucket)).await
    }

    /// As many nodes, each at a place of its own.
    pub(crate) async fn spread(count: u64, place: fn(NodeId) -> Place) -> Self {
        Self::begin(count, place, |_| {}, None).await
    }

    /// As many nodes that cut their logs soon: what one of them loses is not in its log any more.
    pub(crate) async fn with_short_logs(count: u64) -> Self {
        Self::configured(count, |config| config.raft.snapshot_entries = 50).await
    }

    /// As many nodes with a changed configuration.
    pub(crate) async fn configured(count: u64, change: fn(&mut Config)) -> Self {
        Self::begin(count, together, change, None).await
    }

    async fn begin(
        count: u64,
        place: fn(NodeId) -> Place,
        change: fn(&mut Config),
        bucket: Option<Arc<dyn Objects>>,
    ) -> Self {
        let mut world = Self::empty(place, change, bucket);
        world.launch(NodeId(1)).await;
        for _ in 1..count {
            world.join().await;
        }
        world
            .wait_until("all nodes vote everywhere", |world| world.all_vote(count))
            .await;
        world
    }

    /// A cluster of three nodes at an earlier machine version, of which only the first runs.
    pub(crate) async fn at_version(machine_version: u32) -> Self {
        let mut world = Self::empty(together, |_| {}, None);
        let node = |id| MapNode {
            id,
            control: addresses(id).control,
            bulk: addresses(id).bulk,
            zone: "default".into(),
            region: "default".into(),
            capacity: 1,
            incarnation: Incarnation(0),
            draining: false,
        };
        let mut map = ClusterMap {
            cluster: ClusterId([1; 16]),
            epoch: MapEpoch(1),
            generation: storage_node_api::Generation(1),
            machine_version,
            policies: Default::default(),
            nodes: (1..=3).map(NodeId).map(node).collect(),
            groups: ClusterMap::divide_slots(2),
            members: Box::default(),
            moves: Box::default(),
        };
        map.members.next_node = 4;
        for node in &map.nodes {
            world.add_disks(node.id);
        }
        world.first = Some(map.clone());
        world.launch(NodeId(1)).await;
        let raft = Arc::clone(world.links.running()[0].raft());
        for id in raft.groups_open() {
            let address = addresses(NodeId(1)).control;
            let voters = [(raft::NodeId(1), raft::Peer { address })];
            raft.group(id)
                .unwrap()
                .initialize(voters.into())
                .await
                .unwrap();
        }
        assert_eq!(world.order(Command::Found(map)).await, Reply::Done);
        world
    }

    /// A first node whose log fails for good after so many calls, and what a power failure then leaves.
    /// It runs if that was never reached.
    pub(crate) async fn interrupted(calls: u64, survives: Survives) -> Self {
        let mut world = Self::empty(together, |_| {}, None);
        let disks = world.disks[&NodeId(1)].clone();
        disks.log.faults().fail_all_after(calls);
        if world.try_launch(NodeId(1)).await.is_err() {
            world.disks.insert(NodeId(1), disks.crashed(survives));
        }
        world
    }

    /// A cluster whose first node has not started.
    pub(crate) fn unstarted() -> Self {
        Self::empty(together, |_| {}, None)
    }

    /// The disks of a first node, and nobody yet.
    fn empty(
        place: fn(NodeId) -> Place,
        change: fn(&mut Config),
        bucket: Option<Arc<dyn Objects>>,
    ) -> Self {
        let mut world = Self {
            runtime: Runtime::real(),
            links: Arc::default(),
            network: Arc::new(RaftNetwork::new(1)),
            disks: BTreeMap::new(),
            first: None,
            volume_syncs: Arc::default(),
            place,
            bucket,
            change,
        };
        let disks = world.new_disks();
        world.disks.insert(NodeId(1), disks);
        world
    }

    fn new_disks(&self) -> Disks {
        Disks {
            bucket: self.bucket.clone(),
            ..Disks::new()
        }
    }

    /// The tier as a client sees it.
    pub(crate) fn storage(&self) -> Arc<dyn Storage> {
        let links = Arc::clone(&self.links) as Arc<dyn Links>;
        Arc::new(Client::new(
            links,
            self.runtime.clone(),
            ClientConfig::default().validate().unwrap(),
        ))
    }

    /// From now on the volumes' syncs do nothing.
    pub(crate) fn forget_volume_syncs(&self) {
        self.volume_syncs.lie.store(true, Ordering::SeqCst);
    }

    /// Syncs of volumes wait for as long as what is returned is kept.
    pub(crate) fn stall_volume_syncs(&self) -> impl Sized + use<> {
        Arc::clone(&self.volume_syncs.stalls)
    }

    /// From now on each sync of a node's log takes so much longer.
    pub(crate) fn slow_log(&self, id: NodeId, by: Duration) {
        let millis = u64::try_from(by.as_millis()).unwrap();
        self.disks[&id].slow_log.store(millis, Ordering::SeqCst);
    }

    /// Ends a node as a power failure does.
    pub(crate) async fn crash(&mut self, id: NodeId, survives: Survives) {
        let node = self.links.nodes.lock().unwrap().get(&id).cloned().unwrap();
        self.network.disconnect(raft::NodeId(id.0));
        self.links.set(id, None);
        let disks = self.disks[&id].crashed(survives);
        self.disks.insert(id, disks);
        node.shutdown().await;
    }

    /// Lets the replicas of two nodes not hear each other. All else reaches them.
    pub(crate) fn part(&self, one: NodeId, other: NodeId) {
        let (one, other) = (raft::NodeId(one.0), raft::NodeId(other.0));
        self.network.cut(one, other);
        self.network.cut(other, one);
    }

    /// All replicas hear each other again.
    pub(crate) fn heal(&self) {
        self.network.heal();
    }

    /// Starts a node on what is left of its disks.
    pub(crate) async fn launch(&mut self, id: NodeId) {
        let started = self.try_launch(id).await;
        started.unwrap_or_else(|error| panic!("start node {id}: {error:?}"));
    }

    /// A founder is started as the first node again.
    pub(crate) fn forget_map(&mut self) {
        self.first = None;
    }

    /// The stores on the disks of a node that does not run.
    pub(crate) fn stores(&self, id: NodeId) -> Stores {
        self.disks[&id].stores(&self.volume_syncs)
    }

    /// The same, unless it does not start.
    pub(crate) async fn try_launch(&mut self, id: NodeId) -> Result<(), StartError> {
        self.try_launch_on(id, self.stores(id)).await
    }

    /// Starts a node on these stores instead of its disks.
    pub(crate) async fn try_launch_on(
        &mut self,
        id: NodeId,
        stores: Stores,
    ) -> Result<(), StartError> {
        let newest = self.links.running();
        let newest = newest.iter().filter_map(|node| node.current_map());
        let newest = newest.max_by_key(|map| map.epoch).map(|map| (*map).clone());
        let membership = match newest.as_ref().or(self.first.as_ref()) {
            None => Membership::Founder {
                cluster: Some(ClusterId([1; 16])),
            },
            Some(map) => Membership::Joined {
                map: Box::new(map.clone()),
            },
        };
        let network = Network {
            peers: self.network.peers(raft::NodeId(id.0)),
            links: Arc::clone(&self.links) as Arc<dyn Links>,
            background: self.runtime.clone(),
        };
        let node = start(
            stores,
            membership,
            network,
            addresses(id),
            &config((self.place)(id), self.change).validate().unwrap(),
            self.runtime.clone(),
            &mut Registry::default(),
        )
        .await?;
        self.network.connect(node.raft());
        if self.first.is_none() {
            self.first = node.current_map().map(|map| (*map).clone());
        }
        self.links.set(id, Some(node));
        Ok(())
    }

    /// A new node joins and starts.
    pub(crate) async fn join(&mut self) -> NodeId {
        let id = self.admit().await;
        self.launch(id).await;
        id
    }

    /// Gives a new node its id and disks, without starting it.
    pub(crate) async fn admit(&mut self) -> NodeId {
        let place = (self.place)(NodeId(self.disks.len() as u64 + 1));
        let request = Request {
            id: RequestId::random(&*self.runtime.random),
            time: self.runtime.clock.now(),
            command: Command::Join(Join {
                control: "control-new".into(),
                bulk: "bulk-new".into(),
                zone: place.zone,
                region: place.region,
                capacity: 1,
            }),
        };
        let joined = self.ask(request).await;
        let Reply::Joined(id) = joined else {
            panic!("{joined:?}")
        };
        self.add_disks(id);
        id
    }

    /// Gives a node that has its id new disks.
    fn add_disks(&mut self, id: NodeId) {
        let disks = self.new_disks();
        let record = NodeRecord {
            cluster: ClusterId([1; 16]),
            node: Some(id),
            incarnation: Incarnation(0),
            join: RequestId([0; 16]),
        };
        record.save(&disks.files).unwrap();
        self.disks.insert(id, disks);
    }

    /// Proposes to whoever leads the cluster group.
    async fn ask(&self, request: Request) -> Reply {
        let began = self.runtime.clock.monotonic();
        loop {
            for node in self.links.running() {
                if let Ok(done) = node.propose(CLUSTER_GROUP, request.clone()).await {
                    return done.reply;
                }
            }
            let waited = self.runtime.clock.monotonic() - began;
            assert!(waited < PATIENCE, "nobody takes {request:?}");
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Changes the members, for the map that was seen.
    pub(crate) async fn change_seen(&self, map: &ClusterMap, change: &MembersChange) -> Reply {
        let (seen, change) = (map.epoch, change.clone());
        self.order(Command::ChangeMembers { seen, change }).await
    }

    pub(crate) async fn order(&self, command: Command) -> Reply {
        let id = RequestId::random(&*self.runtime.random);
        let time = self.runtime.clock.now();
        self.ask(Request { id, time, command }).await
    }

    /// Changes the members, again while others change the map in between.
    pub(crate) async fn change(&self, change: MembersChange) -> Reply {
        self.order_for_map(|seen| Command::ChangeMembers {
            seen,
            change: change.clone(),
        })
        .await
    }

    /// Changes the slots, again while others change the map in between.
    pub(crate) async fn divide(&self, change: SlotsChange) -> Reply {
        self.order_for_map(|seen| Command::ChangeSlots {
            seen,
            change: change.clone(),
        })
        .await
    }

    async fn order_for_map(&self, command: impl Fn(MapEpoch) -> Command) -> Reply {
        for _ in 0..200 {
            match self.order(command(self.map().epoch)).await {
                Reply::Refused(Refusal::MapChanged { .. }) => {
                    self.runtime.clock.sleep(Duration::from_millis(20)).await;
                }
                reply => return reply,
            }
        }
        panic!("the map never rests");
    }

    /// The newest map that a running node has.
    pub(crate) fn map(&self) -> Arc<ClusterMap> {
        let maps = self.links.running().into_iter();
        let maps = maps.filter_map(|node| node.current_map());
        maps.max_by_key(|map| map.epoch).unwrap()
    }

    /// Waits until a node stands so by the newest map.
    pub(crate) async fn stands(&self, id: NodeId, standing: Standing) {
        self.wait_until("the node's standing", |world| {
            world.map().standing(id) == standing
        })
        .await;
    }

    /// Waits until each of these nodes lacks nothing by the newest map.
    pub(crate) async fn whole(&self, ids: &[NodeId]) {
        let began = self.runtime.clock.monotonic();
        loop {
            let mut whole = 0;
            for node in self.links.running() {
                let report = node.members().await.unwrap();
                let is_whole = report.whole_at >= Some(self.map().epoch);
                whole += usize::from(is_whole && ids.contains(&node.id()));
            }
            if whole == ids.len() {
                return;
            }
            let waited = self.runtime.clock.monotonic() - began;
            assert!(waited < PATIENCE, "nodes lack chunks");
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until exactly these nodes vote in every group, as each of them knows.
    pub(crate) async fn voting(&self, ids: &[NodeId]) {
        self.wait_until("the voters", |world| {
            let nodes = world.links.running();
            let nodes = nodes.iter().filter(|node| ids.contains(&node.id()));
            nodes.clone().count() == ids.len()
                && nodes
                    .clone()
                    .all(|node| node.voters().iter().all(|voters| voters == ids))
        })
        .await;
    }

    fn all_vote(&self, count: u64) -> bool {
        self.links.running().iter().all(|node| {
            node.is_ready()
                && node
                    .voters()
                    .iter()
                    .all(|voters| voters.len() as u64 == count)
        })
    }

    /// Waits for something that comes about by itself.
    pub(crate) async fn wait_until(&self, what: &str, holds: impl Fn(&Self) -> bool) {
        let began = self.runtime.clock.monotonic();
        while !holds(self) {
            let waited = self.runtime.clock.monotonic() - began;
            assert!(
                waited < PATIENCE,
                "{what}: not within {PATIENCE:?}\n{}",
                self.describe_replicas()
            );
            self.runtime.clock.sleep(Duration::from_millis(20)).await;
        }
    }

    fn describe_replicas(&self) -> String {
        let mut lines = Vec::new();
        for node in self.links.running() {
            lines.push(format!("node {}, ready: {}", node.id(), node.is_ready()));
            for id in node.raft().groups_open() {
                let state = node
                    .raft()
                    .group(id)
                    .map(|it| (it.has_quorum(), it.status(), it.progress()));
                lines.push(format!("  {id:?}: {state:?}"));
            }
        }
        lines.join("\n")
    }
}
