//! Nodes in one process, on disks and a network that are simulated.

mod members;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use prometheus_client::registry::Registry;
use runtime::{Random, Runtime, SeededRandom, Survives};
use storage_node_api::map::{ClusterMap, Standing};
use storage_node_api::{ClusterId, NodeId, Storage};
use storage_node_client::tier::{Client, Config as ClientConfig};
use storage_node_server::StorageNode;
use storage_node_server::start::{self, Addresses, Config, Membership, StartError, start};

use crate::clock::SimulatedClock;
use crate::disks::Disks;
use crate::mutation::Mutation;
use crate::network::{Endpoint, Network, SimulatedLinks, SimulatedPeers};
use crate::observer::Observer;
use crate::operator::Lost;
use crate::orders::newest;
use crate::places::Spread;
use crate::tasks::{Slowness, simulated};

const CLUSTER: ClusterId = ClusterId([1; 16]);

/// How long anything may take to come about while nothing is wrong.
pub const PATIENCE: Duration = Duration::from_secs(30);
/// How often it is looked whether something has come about.
const LOOK: Duration = Duration::from_millis(20);

/// Where a node runs: what outlives its process.
#[derive(Debug)]
pub struct Machine {
    /// What it keeps.
    pub disks: Disks,
    /// Its time.
    pub clock: SimulatedClock,
    /// How slow it is.
    pub slowness: Slowness,
    /// Its removal had been ordered when it lost power. If all did, nobody can be asked that when it starts.
    was_let_go: bool,
}

/// A cluster.
#[derive(Debug)]
pub struct World {
    /// Between all processes.
    pub network: Network,
    /// Who watches.
    pub observer: Observer,
    /// What the nodes run on.
    pub machines: BTreeMap<NodeId, Machine>,
    /// Machines that were taken away, with what was on them.
    pub retired: BTreeMap<NodeId, Machine>,
    /// The one node that has lost bits, or everything, if any has: with two, all copies of a
    /// chunk could be gone.
    pub rotten: Option<NodeId>,
    /// The node that is lost for good, as people know it.
    pub lost: Lost,
    spread: Spread,
    random: SeededRandom,
    config: start::Checked,
    first: Option<ClusterMap>,
    broken: Option<Mutation>,
}

/// How a world is made.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// What all chance follows.
    pub seed: u64,
    /// How many nodes, all of them voters of all groups.
    pub nodes: u64,
    /// Where they are.
    pub spread: Spread,
    /// Applied entries after which a group's log is cut.
    pub snapshot_entries: u64,
    /// How long nothing must be asked of a group before it sleeps.
    pub hibernate_after: Duration,
    /// A rule that is broken.
    pub broken: Option<Mutation>,
    /// When leaders count as lost: as in production, or soon.
    pub timing: Option<raft::Profile>,
}

fn config(shape: &Shape) -> anyhow::Result<start::Checked> {
    let timing = match shape.timing {
        None => raft::Config::for_testing(),
        Some(profile) => raft::Config {
            profile,
            ..raft::Config::default()
        },
    };
    let place = shape.spread.place(0);
    let config = Config {
        region: place.region.to_owned(),
        zone: place.zone.to_owned(),
        groups: 2,
        reserve_bytes: 0,
        // Cycles are begun by the nemesis.
        collect_interval_seconds: 0,
        collect_wait_seconds: 0,
        volume_bytes: 8 << 20,
        raft: raft::Config {
            snapshot_entries: shape.snapshot_entries,
            hibernate_after: shape.hibernate_after,
            ..timing
        },
        ..Config::default()
    };
    Ok(config.validate()?)
}

fn addresses(id: NodeId) -> Addresses {
    Addresses {
        control: format!("control-{id}"),
        bulk: format!("bulk-{id}"),
    }
}

impl World {
    /// A cluster whose nodes all vote.
    pub async fn new(shape: &Shape, observer: Observer) -> anyhow::Result<Self> {
        let random = SeededRandom::new(shape.seed);
        let trace = observer.trace().clone();
        let mut world = Self {
            network: Network::new(random.u64(), shape.spread.apart(), trace),
            observer,
            machines: BTreeMap::new(),
            retired: BTreeMap::new(),
            rotten: None,
            lost: Lost::default(),
            spread: shape.spread,
            random,
            config: config(shape)?,
            first: None,
            broken: shape.broken,
        };
        world.machines.insert(NodeId(1), Machine::new());
        world.launch(NodeId(1)).await?;
        for _ in 1..shape.nodes {
            world.join().await?;
        }
        world
            .wait_until("all nodes vote everywhere", |world| {
                world.all_vote(shape.nodes)
            })
            .await?;
        Ok(world)
    }

    /// All nodes.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.machines.keys().copied().collect()
    }

    /// The nodes that run.
    pub fn running(&self) -> Vec<NodeId> {
        self.network
            .running()
            .iter()
            .map(|node| node.id())
            .collect()
    }

    /// The runtime of a process that is no node, and the tier as it sees it.
    pub fn client(
        &self,
        number: u64,
        near: Option<NodeId>,
    ) -> anyhow::Result<(Runtime, Arc<dyn Storage>)> {
        let (runtime, client) = self.tier_client(number, near)?;
        Ok((runtime, client))
    }

    /// Like [`client`](Self::client), with the concrete type.
    pub fn tier_client(
        &self,
        number: u64,
        near: Option<NodeId>,
    ) -> anyhow::Result<(Runtime, Arc<Client>)> {
        let runtime = simulated(
            self.random.u64(),
            &SimulatedClock::right(),
            &Slowness::default(),
        );
        let from = self.network.begin(Endpoint::Client(number));
        let place = self.region_of(near);
        self.network.place(Endpoint::Client(number), place);
        let map = self
            .network
            .running()
            .first()
            .and_then(|node| node.current_map());
        let links = SimulatedLinks::new(self.network.clone(), from, map.as_deref());
        let config = ClientConfig {
            deadline: Duration::from_secs(5),
            patience: Duration::from_secs(1),
            near,
            ..ClientConfig::default()
        };
        let client = Client::new(Arc::new(links), runtime.clone(), config.validate()?);
        Ok((runtime, Arc::new(client)))
    }

    /// Ends a node as a power failure does.
    pub fn crash(&mut self, id: NodeId, survives: Survives) {
        let standing = self.standing(id);
        let Some(node) = self.network.disconnect(id) else {
            return;
        };
        self.observer
            .trace()
            .event(format_args!("node {id} loses power, {survives:?} survives"));
        if let Some(machine) = self.machines.get_mut(&id) {
            machine.disks = machine.disks.crashed(survives);
            machine.was_let_go = matches!(standing, Some(Standing::Leaving | Standing::Gone));
        }
        // What is left of the process can reach neither disks nor network.
        tokio::spawn(async move { node.shutdown().await });
    }

    /// Starts a node on what is left of its disks. One that the cluster has let go meanwhile is
    /// taken away instead.
    pub async fn launch(&mut self, id: NodeId) -> anyhow::Result<()> {
        self.observer
            .trace()
            .event(format_args!("node {id} starts"));
        let machine = self.machines.get(&id).context("no such node")?;
        let started = self.start(id, machine).await?;
        match started {
            Err(StartError::Refused { .. })
                if machine.was_let_go || self.standing(id) == Some(Standing::Gone) =>
            {
                self.retire(id, Survives::Everything);
                Ok(())
            }
            Err(error) => Err(error).with_context(|| format!("start node {id}")),
            Ok(node) => {
                if self.first.is_none() {
                    self.first = node.current_map().map(|map| (*map).clone());
                }
                self.network.connect(&node);
                Ok(())
            }
        }
    }

    /// Fails if a disk is damaged; whether the node starts on them is its own answer.
    async fn start(
        &self,
        id: NodeId,
        machine: &Machine,
    ) -> anyhow::Result<Result<Arc<StorageNode>, StartError>> {
        let stores = machine.disks.stores(id, &self.observer, self.broken);
        let stores = stores.with_context(|| format!("open the disks of node {id}"))?;
        let newest = newest(&self.network.running());
        let membership = match newest.as_deref().or(self.first.as_ref()) {
            None => Membership::Founder {
                cluster: Some(CLUSTER),
            },
            Some(map) => Membership::Joined {
                map: Box::new(map.clone()),
            },
        };
        let from = self.network.begin(Endpoint::Node(id));
        let place = self.region_of(Some(id));
        self.network.place(Endpoint::Node(id), place);
        let links = SimulatedLinks::new(self.network.clone(), from, newest.as_deref());
        let runtime = simulated(self.random.u64(), &machine.clock, &machine.slowness);
        let network = start::Network {
            peers: Arc::new(SimulatedPeers::new(self.network.clone(), from)),
            links: Arc::new(links),
            background: runtime.clone(),
        };
        let mut registry = Registry::default();
        let starting = start(
            stores,
            membership,
            network,
            addresses(id),
            &self.config,
            runtime,
            &mut registry,
        );
        Ok(Box::pin(starting).await)
    }

    fn all_vote(&self, count: u64) -> bool {
        self.network.running().iter().all(|node| {
            let voters = node.voters();
            node.is_ready() && voters.iter().all(|voters| voters.len() as u64 == count)
        })
    }

    /// Waits for something that comes about by itself.
    pub async fn wait_until(
        &self,
        what: &str,
        holds: impl Fn(&Self) -> bool,
    ) -> anyhow::Result<()> {
        let began = tokio::time::Instant::now();
        while !holds(self) {
            ensure!(
                began.elapsed() < PATIENCE,
                "{what}: not within {PATIENCE:?}"
            );
            tokio::time::sleep(LOOK).await;
        }
        Ok(())
    }
}

impl Machine {
    fn new() -> Self {
        Self {
            disks: Disks::new(),
            clock: SimulatedClock::right(),
            slowness: Slowness::default(),
            was_let_go: false,
        }
    }
}
