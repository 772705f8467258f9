//! A cluster that has lost its quorum for good, made anew from one survivor.
//!
//! It works on the stores of a node that does not run. Everything the survivor has stays; it
//! becomes the only voter of every group, and the first entry after that makes it the only node of
//! the map, of a later epoch than any that the others can have come to. The others' numbers are
//! gone: they are not listened to, do not start any more once they hear of it, and their machines
//! join anew with empty directories.
//!
//! What was acknowledged and did not reach the survivor is lost. Not here: whether the others are
//! really lost, which only the person who gives the order knows.

use std::sync::Arc;

use runtime::Runtime;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP, MembersChange, Node};
use storage_node_api::order::{Command, Request};
use storage_node_api::{ClusterId, GroupId, MapEpoch, NodeId, RequestId};
use storage_node_machine::encode_request;
use tokio::sync::watch;

use crate::directory::{Distrusted, DistrustedError, NodeRecord, RecordError, RefusedForever};
use crate::replica::{Machines, States, local_map};
use crate::start::{Stores, facts};

/// What a recovery has come to.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// Of which cluster.
    pub cluster: ClusterId,
    /// The survivor.
    pub node: NodeId,
    /// The nodes that are given up.
    pub lost: Vec<Node>,
    /// What there is of each group.
    pub groups: Vec<raft::rescue::Found>,
    /// Groups of which there is nothing, or nothing that can be trusted: they begin empty.
    pub missing: Vec<GroupId>,
}

/// Why nothing was recovered. The stores are as they were, unless it says otherwise.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The record could not be read.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// Which replicas are wrong could not be read.
    #[error(transparent)]
    Distrusted(#[from] DistrustedError),
    /// It never was in a cluster.
    #[error("recover: this directory does not belong to a node that has joined a cluster")]
    NoNode,
    /// It has no map that shows it.
    #[error("recover: this node has no cluster map that lists it; try another survivor")]
    NoMap,
    /// There is nothing to recover from.
    #[error("recover: node {0} is the only node of its cluster: start it")]
    Alone(NodeId),
    /// A replica that was found wrong is no base for the only copy.
    #[error(
        "recover: the replica of group {group} is marked as damaged ({reason}); try another survivor"
    )]
    Wrong {
        /// Of which group.
        group: GroupId,
        /// What is wrong.
        reason: String,
    },
    /// The facts do not open.
    #[error("recover: open the metadata; try another survivor")]
    Metadata(#[from] storage_node_metadata::Fault),
    /// How far a replica has come cannot be read.
    #[error("recover: read a replica; try another survivor")]
    Replica(#[from] raft::Fault),
    /// The log could not be read or written.
    #[error(transparent)]
    Log(#[from] raft::rescue::RescueError),
    /// The groups were recovered, and the node would not start yet.
    #[error("recover: clear the record that the cluster rejected this node; run the command again")]
    Refusal(#[source] std::io::Error),
    /// The entry is too large, which an entry of one number is not.
    #[error("recover: the entry cannot be encoded")]
    Entry,
}

/// The node of these stores, and the map as it knew it.
fn survivor(stores: &Stores) -> Result<(NodeId, ClusterMap), RecoverError> {
    let record = NodeRecord::load(&*stores.files)?.ok_or(RecoverError::NoNode)?;
    let id = record.node.ok_or(RecoverError::NoNode)?;
    let map = local_map(&*stores.state).ok().flatten();
    Ok((id, map.ok_or(RecoverError::NoMap)?))
}

/// The nodes that [`accept_loss`] would give up, all of which have to be stopped or lost before.
pub fn others(stores: &Stores) -> Result<Vec<Node>, RecoverError> {
    let (id, map) = survivor(stores)?;
    Ok(map.nodes.into_iter().filter(|node| node.id != id).collect())
}

/// A survivor from which the cluster can be recovered.
struct Candidate {
    own: Node,
    map: ClusterMap,
    groups: Vec<raft::rescue::Found>,
    rescues: Vec<raft::rescue::Rescue>,
}

fn candidate(stores: &Stores) -> Result<Candidate, RecoverError> {
    let (id, map) = survivor(stores)?;
    let own = map.node(id).ok_or(RecoverError::NoMap)?.clone();
    if map.nodes.len() == 1 {
        return Err(RecoverError::Alone(id));
    }
    if let Some(fault) = Distrusted::load(&*stores.files)?.0.into_iter().next() {
        let (group, reason) = (fault.group, fault.reason);
        return Err(RecoverError::Wrong { group, reason });
    }
    let machines = Machines {
        states: Arc::new(States::new(Arc::clone(&stores.state))),
        facts: facts(&stores.metadata)?,
        map: watch::channel(None).0,
        notify_feed: Arc::new(|| {}),
    };
    let (mut groups, mut rescues) = (Vec::new(), Vec::new());
    for group in all_groups(&map) {
        let applied = machines.of(group).applied()?;
        let group = raft::GroupId(group.0);
        groups.push(raft::rescue::kept(&*stores.log, group, applied.as_deref())?);
        rescues.push(raft::rescue::Rescue {
            group,
            applied,
            command: None,
        });
    }
    Ok(Candidate {
        own,
        map,
        groups,
        rescues,
    })
}

/// Returns what [`accept_loss`] would keep of each group, without recovering. Blocks.
pub fn preview(stores: &Stores) -> Result<Vec<raft::rescue::Found>, RecoverError> {
    Ok(candidate(stores)?.groups)
}

/// Makes the node of these stores the only one of its cluster, from its next start on. Blocks.
/// Repeated after a crash, it does the same again.
pub fn accept_loss(stores: &Stores, runtime: &Runtime) -> Result<Recovered, RecoverError> {
    let Candidate {
        own,
        map,
        groups,
        mut rescues,
    } = candidate(stores)?;
    let id = own.id;
    let change = MembersChange::Recovered(id);
    let after = map.changed(&change).map_err(|_| RecoverError::NoMap)?;
    let command = Command::ChangeMembers {
        seen: MapEpoch(0),
        change,
    };
    let request = Request {
        id: RequestId::random(&*runtime.random),
        time: runtime.clock.now(),
        command,
    };
    let entry = encode_request(&request).map_err(|_| RecoverError::Entry)?;
    for rescue in &mut rescues {
        rescue.command = (rescue.group.0 == CLUSTER_GROUP.0).then(|| entry.clone());
    }
    let fence = raft::Fence {
        next: after.members.next_node,
        members: [raft::NodeId(id.0)].into(),
    };
    let node = raft::NodeId(id.0);
    raft::rescue::rescue(&*stores.log, node, &own.control, &rescues, &fence)?;
    readmit(stores, &own)?;
    let missing = groups.iter().filter(|found| found.last.is_none());
    Ok(Recovered {
        cluster: map.cluster,
        node: id,
        lost: others(stores)?,
        missing: missing.map(|found| GroupId(found.group.0)).collect(),
        groups,
    })
}

/// Lets the survivor start although it was refused: a disk that was put back may be all there is, and it
/// owes nothing to those who are given up.
fn readmit(stores: &Stores, own: &Node) -> Result<(), RecoverError> {
    let files = &*stores.files;
    let mut record = NodeRecord::load(files)?.ok_or(RecoverError::NoNode)?;
    record.incarnation = record.incarnation.max(own.incarnation);
    record.save(files)?;
    RefusedForever::lift(files).map_err(RecoverError::Refusal)
}

fn all_groups(map: &ClusterMap) -> impl Iterator<Item = GroupId> {
    let slots = map.data_groups();
    [CLUSTER_GROUP, METADATA_GROUP].into_iter().chain(slots)
}
