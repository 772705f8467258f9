//! Nodes in one process, joined by a network in memory.

mod commands;
mod disks;
mod links;
mod waits;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use objects::Objects;
use prometheus_client::registry::Registry;
use raft::memory::Network as RaftNetwork;
use runtime::{Runtime, Survives};
use storage_node_api::map::{ClusterMap, Node as MapNode};
use storage_node_api::order::{Command, Join, Reply, Request};
use storage_node_api::{ClusterId, Incarnation, MapEpoch, NodeId, RequestId, Storage};
use storage_node_client::tier::{Client, Config as ClientConfig, Links};
use storage_node_server::directory::NodeRecord;
use storage_node_server::start::{
    Addresses, Config, Membership, Network, StartError, Stores, start,
};
use storage_node_server::volumes::cold;

pub(crate) use self::disks::Disks;
use self::disks::VolumeSyncs;
use self::links::Local;

/// The limit of every wait. Nine nodes can need more than 30 s to form a cluster on two busy cores.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Entries before a log is cut: more than any test makes.
const WHOLE_LOG: u64 = 1_000_000;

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
        let node = self.links.get(id);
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

    /// The newest map that a running node has.
    pub(crate) fn map(&self) -> Arc<ClusterMap> {
        let maps = self.links.running().into_iter();
        let maps = maps.filter_map(|node| node.current_map());
        maps.max_by_key(|map| map.epoch).unwrap()
    }
}
