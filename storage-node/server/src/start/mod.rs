//! From stores to a running node.

mod addressed;
mod alone;
mod config;
mod error;
mod location;
mod metrics;
mod open;
mod standing;
mod stores;

use std::io;
use std::sync::Arc;

use prometheus_client::registry::Registry;
use raft::{Peers, Raft};
use runtime::{Files, Runtime};
use storage_node_api::limits::{MAX_DUMPS, MAX_REPLICA_COPIES};
use storage_node_api::map::{
    CLUSTER_GROUP, Enforcement, MembersChange, OLDEST_PEER_VERSION, ResidencyRules,
};
use storage_node_api::map::{ClusterMap, MACHINE_VERSION, Members, Node, Policies};
use storage_node_api::scrub::ReplicaFault;
use storage_node_api::{ClusterId, Generation, GroupId, Incarnation, MapEpoch, NodeId, RequestId};
use storage_node_client::tier::{Links, check_versions};
use tokio::sync::watch;

pub use crate::remedy::NoCopy;
use addressed::Addressed;
pub use alone::Alone;
pub use config::{Checked, Config, ConfigError};
pub use error::StartError;
pub use location::{Contradiction, Location};
use metrics::Metrics;
pub(crate) use open::facts;
use open::open_facts;
pub use stores::{MetadataPlace, Stores, StoresError};

use crate::directory::{Distrusted, NodeRecord, SetAside, had_log, has_log, raise_format};
use crate::node::collect::Collecting;
use crate::node::rebuild::{Copies, Rebuilds, others_have, states_of};
use crate::node::scrub::Scrubbing;
use crate::node::{Dumps, Erasures, Parts, Space, StorageNode};
use crate::replica::{Machines, States, local_map};
use crate::volumes::{self, ChunkStore, ColdStore};

/// The id of the node that founds a cluster.
const FOUNDER: NodeId = NodeId(1);

/// Where a node is reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    /// Host and port for control and Raft; empty if nobody else needs it.
    pub control: String,
    /// Host and port for bulk.
    pub bulk: String,
}

/// How a node comes to be part of a cluster.
#[derive(Clone, Debug)]
pub enum Membership {
    /// It is the first, or the only one, of this cluster.
    Founder {
        /// The cluster, if a certificate authority has named it already.
        cluster: Option<ClusterId>,
    },
    /// The cluster has given it its id and told it the map.
    Joined {
        /// The map as of its joining, which says what groups there are.
        map: Box<ClusterMap>,
    },
}

/// How a node speaks to the others.
#[derive(Clone, Debug)]
pub struct Network {
    /// For Raft.
    pub peers: Arc<dyn Peers>,
    /// For chunks.
    pub links: Arc<dyn Links>,
    /// Where the chunks that they send are hashed: see [`Runtime::in_background`]. May be the node's own.
    pub background: Runtime,
}

/// A cluster that has risen beyond this release is none that it can be in: it would apply
/// entries to what it does not understand.
fn check_version(known: Option<&ClusterMap>, membership: &Membership) -> Result<(), StartError> {
    let joined = match membership {
        Membership::Joined { map } => Some(&**map),
        Membership::Founder { .. } => None,
    };
    let found = known.into_iter().chain(joined);
    match found.map(|map| map.machine_version).max() {
        Some(found) if found > MACHINE_VERSION => Err(StartError::Newer { found }),
        _ => Ok(()),
    }
}

async fn open_chunks(
    stores: &Stores,
    record: &NodeRecord,
    node: NodeId,
    config: &Checked,
    runtime: &Runtime,
    metrics: &Metrics,
) -> Result<ChunkStore, StartError> {
    let cold = stores.cold.as_ref().map(|objects| ColdStore {
        objects: Arc::clone(objects),
        config: config.cold.clone(),
        metrics: metrics.cold.clone(),
    });
    let owner = volumes::Identity {
        cluster: record.cluster,
        node,
    };
    let opened = ChunkStore::open(
        Arc::clone(&stores.volumes),
        Arc::clone(&stores.state),
        owner,
        config.volumes,
        cold,
        runtime.clone(),
        metrics.chunks.clone(),
    );
    Ok(opened.await?)
}

/// Starts a node on its stores. When it returns, its replicas are open and it
/// does by itself what a node does; groups may still be electing their leaders.
///
/// If the files of its state are damaged and others say to have what is in them, it fails with
/// [`StartError::Damaged`], and the next start sets them aside.
#[boxed::future]
pub async fn start(
    stores: Stores,
    membership: Membership,
    network: Network,
    addresses: Addresses,
    config: &Checked,
    runtime: Runtime,
    registry: &mut Registry,
) -> Result<Arc<StorageNode>, StartError> {
    let (state, files) = (Arc::clone(&stores.state), Arc::clone(&stores.files));
    let log = Arc::clone(&stores.log);
    let map = match &membership {
        Membership::Joined { map } => Some((**map).clone()),
        Membership::Founder { .. } => local_map(&*state).ok().flatten(),
    };
    let (links, clock) = (Arc::clone(&network.links), Arc::clone(&runtime.clock));
    let started = start_on(
        stores, membership, network, addresses, config, runtime, registry,
    );
    let error = match started.await {
        Err(error) if state.is_damaged() => error,
        other => return other,
    };
    let own = NodeRecord::load(&*files)?.and_then(|record| record.node);
    let begins = |group: GroupId| raft::rescue::begins(&*log, raft::GroupId(group.0));
    if let (Some(map), Some(own)) = (map, own)
        && others_have(&states_of(&map), &begins, own, &map, &*links, &*clock).await
    {
        SetAside::State.order(&*files)?;
        return Err(StartError::Damaged(Box::new(error)));
    }
    Err(NoCopy::because(CLUSTER_GROUP, error).into())
}

/// The cluster map as this node knew it, if it knew one.
fn known_map(stores: &Stores, membership: &Membership) -> Result<Option<ClusterMap>, StartError> {
    match (local_map(&*stores.state), membership) {
        (Ok(known), _) => Ok(known),
        // The others know the map, and what cannot be read is rebuilt from theirs.
        (Err(fault), Membership::Joined { .. }) => {
            let error = &fault as &dyn std::error::Error;
            tracing::error!(error, "the cluster map of this node cannot be read");
            Ok(None)
        }
        (Err(fault), Membership::Founder { .. }) => Err(StartError::State(fault)),
    }
}

/// Whether there is no other node from which anything could be rebuilt.
fn is_alone(map: &ClusterMap) -> bool {
    map.nodes.len() <= 1
}

/// Opens the replicas, and orders those rebuilt that cannot be trusted.
async fn open_replicas(
    raft: &Raft,
    machines: &Machines,
    map: &ClusterMap,
    distrusted: &[ReplicaFault],
    rebuilds: &Rebuilds,
) -> Result<(), StartError> {
    for fault in open::groups(raft, machines, map, distrusted, is_alone(map)).await? {
        tracing::warn!(
            group.id = fault.group.0,
            reason = fault.reason,
            "a replica needs to be rebuilt"
        );
        rebuilds.add(fault.group, fault.reason);
    }
    Ok(())
}

/// As what a node starts.
struct Admitted {
    record: NodeRecord,
    id: NodeId,
    /// The cluster map as far as it is known.
    map: ClusterMap,
    /// Whether it has yet to make that map the cluster's.
    founds: bool,
    /// The change of its location that a single server has yet to commit.
    relocation: Option<MembersChange>,
}

/// Finds out who the node is and whether it may take part, and counts the start.
async fn admit(
    stores: &Stores,
    membership: Membership,
    network: &Network,
    addresses: &Addresses,
    config: &Checked,
    runtime: &Runtime,
) -> Result<Admitted, StartError> {
    let mut record = enter(stores, &membership, runtime)?;
    let id = record.node.ok_or(StartError::NotJoined)?;
    let known = known_map(stores, &membership)?;
    check_version(known.as_ref(), &membership)?;
    let links = &network.links;
    let told = standing::check(stores, &record, id, known.as_ref(), links, runtime).await?;
    let founds = known.is_none() && matches!(membership, Membership::Founder { .. });
    if founds && had_log(&*stores.files)? {
        return Err(StartError::StateLost(id));
    }
    let mut map = known.unwrap_or_else(|| match &membership {
        Membership::Joined { map } => (**map).clone(),
        Membership::Founder { .. } => first_map(&record, id, addresses, config),
    });
    let newest = told
        .as_ref()
        .filter(|it| it.epoch > map.epoch)
        .unwrap_or(&map);
    if newest.machine_version < OLDEST_PEER_VERSION {
        check_versions(&newest.nodes, Some(id), &**links, &*runtime.clock).await?;
    }
    let relocation = match newest.node(id) {
        Some(own) => config.location.admit(newest, own)?,
        None => None,
    };
    // Up to here, the release that wrote the directory can still use it.
    raise_format(&*stores.files, OLDEST_PEER_VERSION)?;
    record.count_start(&*stores.files)?;
    if founds {
        map = first_map(&record, id, addresses, config);
    }
    Ok(Admitted {
        record,
        id,
        map,
        founds,
        relocation,
    })
}

async fn start_on(
    stores: Stores,
    membership: Membership,
    network: Network,
    addresses: Addresses,
    config: &Checked,
    runtime: Runtime,
    registry: &mut Registry,
) -> Result<Arc<StorageNode>, StartError> {
    let admitted = admit(&stores, membership, &network, &addresses, config, &runtime);
    let admitted = admitted.await?;
    let (record, id, map, founds) = (admitted.record, admitted.id, admitted.map, admitted.founds);
    let metrics = Metrics::register(registry);
    let health = metrics.health(config);
    let chunks = open_chunks(&stores, &record, id, config, &runtime, &metrics).await?;
    let (map_sender, newest) = watch::channel(None);
    let peers = Arc::new(Addressed::new(network.peers, newest));
    let raft = start_raft(&stores, config, id, peers, &runtime, metrics.raft).await?;
    standing::ask_witnesses(&*stores.files, &raft, &map).await?;
    if !founds {
        remember_log(&*stores.files)?;
    }
    let distrusted = Distrusted::load(&*stores.files)?.0;
    let facts = open_facts(&stores.metadata, &raft, id, &map, &*network.links, &runtime).await?;
    let feed = storage_node_api::feed_signal::FeedSignal::default();
    let (signal, clock) = (feed.clone(), Arc::clone(&runtime.clock));
    let machines = Machines {
        states: Arc::new(States::new(Arc::clone(&stores.state))),
        facts: facts.clone(),
        map: map_sender.clone(),
        notify_feed: Arc::new(move || signal.notify(clock.now())),
    };
    let rebuilds = Arc::new(Rebuilds::new(metrics.rebuild));
    open_replicas(&raft, &machines, &map, &distrusted, &rebuilds).await?;

    let scrubbing = Scrubbing::new(config.scrub_bytes_per_second, metrics.scrub, distrusted);
    let collecting = Collecting::new(config, metrics.collect);
    let (clock, files) = (Arc::clone(&runtime.clock), Arc::clone(&stores.files));
    let node = StorageNode::new(Parts {
        id,
        incarnation: record.incarnation,
        addresses,
        certified_regions: config.location.certified.clone(),
        space: Space::new(Arc::clone(&stores.files), clock, config.reserve_bytes),
        runtime,
        background: network.background,
        raft,
        log: stores.log,
        state: stores.state,
        machines,
        feed,
        facts,
        dumps: Arc::new(Dumps::new(MAX_DUMPS)),
        copies: Copies::new(MAX_REPLICA_COPIES),
        rebuilds,
        chunks: Arc::new(chunks),
        map: map_sender,
        peers: network.links,
        scrubbing: Arc::new(scrubbing),
        collecting: Arc::new(collecting),
        erasures: Arc::new(Erasures::new(config)),
        files: stores.files,
        members: metrics.members,
        health,
        fill_requests: config.fill_requests,
        fill_bytes_per_second: config.fill_bytes_per_second,
    });
    node.learn(&map);
    if founds {
        node.found(map).await?;
        // Not before: who is interrupted until here has promised nothing to anybody, and founds again.
        remember_log(&*files)?;
    }
    if let Some(change) = &admitted.relocation {
        node.relocate(change).await?;
    }
    node.run();
    Ok(node)
}

/// Remembers that there has been a log from now on.
fn remember_log(files: &dyn Files) -> io::Result<()> {
    if had_log(files)? {
        return Ok(());
    }
    has_log(files)
}

async fn start_raft(
    stores: &Stores,
    config: &Checked,
    id: NodeId,
    peers: Arc<dyn Peers>,
    runtime: &Runtime,
    metrics: raft::Metrics,
) -> Result<Arc<Raft>, StartError> {
    let (node, log) = (raft::NodeId(id.0), Arc::clone(&stores.log));
    let config = config.raft.clone();
    let raft = Raft::start(config, node, log, peers, runtime.clone(), metrics).await?;
    raft.allow_hibernation();
    raft.allow_quorum_reads();
    raft.allow_stamps();
    Ok(raft)
}

/// Reads or makes the node's record.
fn enter(
    stores: &Stores,
    membership: &Membership,
    runtime: &Runtime,
) -> Result<NodeRecord, StartError> {
    let found = NodeRecord::load(&*stores.files)?;
    let record = match (found, membership) {
        (
            Some(record),
            Membership::Founder {
                cluster: Some(expected),
            },
        ) if record.cluster != *expected => {
            return Err(StartError::OtherCluster {
                found: record.cluster,
                expected: *expected,
            });
        }
        (Some(record), Membership::Joined { map }) if record.cluster != map.cluster => {
            return Err(StartError::OtherCluster {
                found: record.cluster,
                expected: map.cluster,
            });
        }
        (Some(record), _) => record,
        (None, Membership::Founder { cluster }) => NodeRecord {
            cluster: cluster.unwrap_or_else(|| ClusterId::random(&*runtime.random)),
            node: Some(FOUNDER),
            incarnation: Incarnation(0),
            join: RequestId::random(&*runtime.random),
        },
        (None, Membership::Joined { .. }) => return Err(StartError::NotJoined),
    };
    Ok(record)
}

fn first_map(
    record: &NodeRecord,
    id: NodeId,
    addresses: &Addresses,
    config: &Checked,
) -> ClusterMap {
    let mut residency = ResidencyRules::default();
    residency.set_enforcement(Enforcement::NamedRegions);
    ClusterMap {
        cluster: record.cluster,
        epoch: MapEpoch(1),
        generation: Generation(1),
        machine_version: MACHINE_VERSION,
        policies: Policies::default(),
        nodes: vec![Node {
            id,
            control: addresses.control.clone(),
            bulk: addresses.bulk.clone(),
            zone: config.zone.clone(),
            region: config.region.clone(),
            capacity: config.capacity,
            incarnation: record.incarnation,
            draining: false,
        }],
        groups: ClusterMap::divide_slots(config.groups),
        members: Box::new(Members {
            next_node: id.0 + 1,
            residency,
            ..Members::default()
        }),
        moves: Box::default(),
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Addresses, ClusterId, Config, Incarnation, MACHINE_VERSION, Membership, NodeId, NodeRecord,
        RequestId, StartError, check_version, first_map,
    };

    #[test]
    fn a_node_does_not_start_in_a_cluster_of_a_later_machine_version() {
        let record = NodeRecord {
            cluster: ClusterId([1; 16]),
            node: Some(NodeId(1)),
            incarnation: Incarnation(1),
            join: RequestId([0; 16]),
        };
        let addresses = Addresses {
            control: String::new(),
            bulk: String::new(),
        };
        let config = Config::default().validate().unwrap();
        let now = first_map(&record, NodeId(1), &addresses, &config);
        let mut later = now.clone();
        later.machine_version = MACHINE_VERSION + 1;
        let founder = Membership::Founder { cluster: None };
        let joined = |map| Membership::Joined { map: Box::new(map) };
        check_version(None, &founder).unwrap();
        check_version(Some(&now), &joined(now.clone())).unwrap();
        for (known, membership) in [
            (Some(&later), founder),
            (Some(&later), joined(now.clone())),
            (None, joined(later.clone())),
        ] {
            let error = check_version(known, &membership).unwrap_err();
            assert!(matches!(error, StartError::Newer { found } if found > MACHINE_VERSION));
            assert!(error.to_string().contains("use the release"), "{error}");
        }
    }
}
