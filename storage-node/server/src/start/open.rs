//! The replicas of a node that starts: opened, or left to be rebuilt.

use std::fs;
use std::path::{Path, PathBuf};

use raft::{OpenError, Raft};
use runtime::Runtime;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP};
use storage_node_api::scrub::ReplicaFault;
use storage_node_api::{GroupId, NodeId};
use storage_node_client::tier::Links;
use storage_node_metadata::{Fault, Reader, SqliteMachine};

use super::{MetadataPlace, NoCopy, StartError};
use crate::node::rebuild::others_have;
use crate::replica::Machines;

/// Opens the facts.
pub(crate) fn facts(place: &MetadataPlace) -> Result<Reader, Fault> {
    let machine = match place {
        MetadataPlace::Memory(twin) => SqliteMachine::open_twin(twin),
        MetadataPlace::Directory(path) => SqliteMachine::open(path),
    };
    Ok(machine?.reader())
}

/// Opens the metadata database, or starts an empty one if it is damaged and peers have a copy.
pub(super) async fn open_facts(
    place: &MetadataPlace,
    raft: &Raft,
    id: NodeId,
    map: &ClusterMap,
    links: &dyn Links,
    runtime: &Runtime,
) -> Result<Reader, StartError> {
    let damage = match facts(place) {
        Err(fault) if fault.is_damage() => fault,
        opened => return Ok(opened?),
    };
    let begins = |group: GroupId| raft.begins(raft::GroupId(group.0));
    let groups = [METADATA_GROUP];
    if !others_have(&groups, &begins, id, map, links, &*runtime.clock).await {
        return Err(NoCopy::because(METADATA_GROUP, damage).into());
    }
    Ok(facts_anew(place, &damage)?)
}

/// Sets a damaged database aside and begins with an empty one: others have what is in it.
fn facts_anew(place: &MetadataPlace, damage: &Fault) -> Result<Reader, Fault> {
    let error = damage as &dyn std::error::Error;
    tracing::error!(
        error,
        "the metadata database is damaged: moving it aside and rebuilding it"
    );
    if let MetadataPlace::Directory(path) = place {
        set_aside(path)?;
    }
    facts(place)
}

fn set_aside(path: &Path) -> Result<(), Fault> {
    let mut aside = PathBuf::from(path).into_os_string();
    aside.push(".damaged");
    let aside = PathBuf::from(aside);
    let failed = |doing, source| Fault::File {
        doing,
        path: path.to_owned(),
        source,
    };
    if aside.exists() {
        fs::remove_dir_all(&aside)
            .map_err(|error| failed("remove the previous damaged copy of", error))?;
    }
    fs::rename(path, &aside).map_err(|error| failed("set aside", error))
}

/// Opens all replicas but those that are distrusted. Returns those, and those whose state is behind
/// its log or cannot be read, which another node can mend if there is one.
pub(super) async fn groups(
    raft: &Raft,
    machines: &Machines,
    map: &ClusterMap,
    distrusted: &[ReplicaFault],
    is_alone: bool,
) -> Result<Vec<ReplicaFault>, StartError> {
    let own = NodeId(raft.node().0);
    if let Some(fault) = distrusted.first()
        && is_alone
        && map.node(own).is_some()
    {
        return Err(NoCopy::of(fault.group).into());
    }
    let mut left = distrusted.to_vec();
    let data = map.data_groups();
    for group in [CLUSTER_GROUP, METADATA_GROUP].into_iter().chain(data) {
        if distrusted.iter().any(|fault| fault.group == group) {
            continue;
        }
        match raft.open(raft::GroupId(group.0), machines.of(group)).await {
            Ok(_) => {}
            Err(error) if !is_alone && is_of_the_state(&error) => left.push(ReplicaFault {
                group,
                reason: error.to_string(),
            }),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(left)
}

fn is_of_the_state(error: &OpenError) -> bool {
    matches!(
        error,
        OpenError::StateBehindLog { .. } | OpenError::Machine { .. }
    )
}
