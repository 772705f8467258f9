use std::time::Duration;

use futures_util::future::{Either, join_all, select};
use runtime::Clock;
use storage_node_api::map::{CLUSTER_GROUP, ClusterMap};
use storage_node_api::node::GroupStatus;
use storage_node_api::{GroupId, NodeId};
use storage_node_client::tier::Links;

use crate::node::keeper::is_peer;

/// How long another node may take to say what it has.
const ANSWER: Duration = Duration::from_secs(3);

/// The groups whose states are in the store of states.
pub(crate) fn states_of(map: &ClusterMap) -> Vec<GroupId> {
    let data = map.data_groups();
    std::iter::once(CLUSTER_GROUP).chain(data).collect()
}

/// Whether each of these groups has another member that answers, votes, which it does only after it had all
/// of the state, and has come so far that this node's log goes on from it. Only then may a node give up its
/// own: that others are in the map says nothing, as they may have come a moment ago. `begins` says where the
/// log of a group begins.
pub(crate) async fn others_have(
    groups: &[GroupId],
    begins: &(dyn Fn(GroupId) -> u64 + Sync),
    own: NodeId,
    map: &ClusterMap,
    links: &dyn Links,
    clock: &dyn Clock,
) -> bool {
    let peers = map.nodes.iter().filter(|node| is_peer(own, node));
    let asked = peers.map(async |peer| {
        let link = links.node(peer);
        let groups = match select(link.status(), clock.sleep(ANSWER)).await {
            Either::Left((Ok(status), _)) => status.groups,
            _ => Vec::new(),
        };
        let has = |group: &GroupStatus| {
            let reached = group.committed.max(group.applied);
            group.voters.contains(&peer.id) && reached + 1 >= begins(group.group)
        };
        let groups = groups.into_iter().filter(has);
        groups.map(|group| group.group).collect::<Vec<_>>()
    });
    let voting = join_all(asked).await.concat();
    groups.iter().all(|group| voting.contains(group))
}
