//! Whether the cluster still takes this node, asked before any of its replicas takes part.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, join_all, select};
use raft::{Peer, Raft};
use runtime::{Files, Runtime};
use storage_node_api::NodeId;
use storage_node_api::map::{ClusterMap, Standing};
use storage_node_client::tier::Links;

use super::{StartError, Stores};
use crate::directory::{NodeRecord, RefusedForever, had_log};

/// How long the others are waited for. A cluster that starts as a whole finds nobody there; then
/// the node is told by the first that it meets.
const PATIENCE: Duration = Duration::from_secs(3);

/// Refuses a node that was removed, that has gone back in time, or whose log is gone. The refusal
/// is kept, so that a later start is refused even where nobody can be asked. Returns the newest map of another node.
pub(super) async fn check(
    stores: &Stores,
    record: &NodeRecord,
    id: NodeId,
    known: Option<&ClusterMap>,
    links: &Arc<dyn Links>,
    runtime: &Runtime,
) -> Result<Option<ClusterMap>, StartError> {
    let files = &*stores.files;
    if let Some(RefusedForever(reason)) = RefusedForever::load(files)? {
        return Err(StartError::Refused { node: id, reason });
    }
    let told = ask(id, known, links, runtime).await;
    let newest = told.as_ref().or(known);
    let announced = newest
        .and_then(|map| map.node(id))
        .map(|node| node.incarnation);
    let has_log = raft::rescue::owner(&*stores.log)?.is_some();
    let had_log = had_log(files)? || announced.is_some_and(|known| known.0 > 0);
    let refusal = if newest.is_some_and(|map| map.standing(id) == Standing::Gone) {
        RefusedForever::removed(id)
    } else if let Some(known) = announced.filter(|known| *known > record.incarnation) {
        RefusedForever::lost_starts(id, known, record.incarnation)
    } else if had_log && !has_log {
        RefusedForever::lost_log(id)
    } else {
        return Ok(told);
    };
    refuse(files, id, refusal)
}

fn refuse<T>(files: &dyn Files, node: NodeId, refusal: RefusedForever) -> Result<T, StartError> {
    refusal.save(files)?;
    let reason = refusal.0;
    Err(StartError::Refused { node, reason })
}

/// Refuses a node whose log is not as far as another has heard it to be: its disk was put back, be it
/// within one run, of which its number of starts tells nothing.
pub(super) async fn ask_witnesses(
    files: &dyn Files,
    raft: &Raft,
    map: &ClusterMap,
) -> Result<(), StartError> {
    let id = NodeId(raft.node().0);
    let peers = map.nodes.iter().filter(|node| node.id != id).map(|node| {
        let address = node.control.clone();
        (raft::NodeId(node.id.0), Peer { address })
    });
    let peers = peers.collect();
    raft.greet(&peers).await;
    let Some(proof) = raft.rolled_back() else {
        return Ok(());
    };
    raft.shutdown().await;
    refuse(files, id, RefusedForever::lost_syncs(id, proof))
}

/// The newest map that any other node tells, within bounds.
async fn ask(
    id: NodeId,
    known: Option<&ClusterMap>,
    links: &Arc<dyn Links>,
    runtime: &Runtime,
) -> Option<ClusterMap> {
    let nodes = known.iter().flat_map(|map| &map.nodes);
    let peers = nodes.filter(|node| node.id != id && !node.control.is_empty());
    let mut asked: Vec<_> = peers.map(|node| links.node(node)).collect();
    asked.extend(links.seeds());
    let asking = asked.iter().map(|node| async move {
        let patience = runtime.clock.sleep(PATIENCE);
        match select(node.map(), patience).await {
            Either::Left((map, _)) => map.ok(),
            Either::Right(_) => None,
        }
    });
    let maps = join_all(asking).await.into_iter().flatten();
    let ours = maps.filter(|map| known.is_none_or(|known| known.cluster == map.cluster));
    ours.max_by_key(|map| map.epoch)
}
