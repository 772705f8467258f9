//! What to do next, by the newest map.

use runtime::{Random, SeededRandom};
use storage_node_api::map::{
    CLUSTER_GROUP, ClusterMap, DomainOrder, METADATA_GROUP, MembersChange, Policies, Standing,
};
use storage_node_api::order::Command;
use storage_node_api::{DedupDomain, GroupId, NodeId};

use super::{change, join, join_like, policies};
use crate::places::Spread;

/// Nodes beyond which none is added.
const MOST_NODES: usize = 6;
/// So many stay: of three voters one may be lost.
const LEAST_NODES: usize = 3;

/// One order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// A node is added, at any place.
    Join,
    /// A node is added at the place of another.
    JoinLike(NodeId),
    /// A node is to be empty.
    Drain(NodeId),
    /// Or not after all.
    Undrain(NodeId),
    /// A node leaves, dead or empty.
    Remove(NodeId, bool),
    /// A node takes another share of the content.
    Weigh(NodeId),
    /// Content is to be elsewhere.
    Content,
    /// Voters are to be elsewhere.
    Voters,
    /// A group is to be led by this node.
    Lead(GroupId, NodeId),
}

/// What people do who see this map. Who is dead or empty goes first, though not always at once.
pub(super) fn choose(map: &ClusterMap, lost: Option<NodeId>, random: &SeededRandom) -> Choice {
    let of = |standing| {
        let nodes = map.nodes.iter().map(|node| node.id);
        let nodes = nodes.filter(|id| map.standing(*id) == standing && Some(*id) != lost);
        nodes.collect::<Vec<_>>()
    };
    let active = of(Standing::Active);
    let has_room = map.nodes.len() < MOST_NODES;
    if random.below(3) > 0 {
        if let Some(node) = of(Standing::Drained).first() {
            return Choice::Remove(*node, false);
        }
        if let Some(node) = lost.filter(|id| map.standing(*id) == Standing::Active) {
            let needs_another = active.len() < LEAST_NODES || is_alone(map, node);
            return match has_room && needs_another {
                true => Choice::JoinLike(node),
                false => Choice::Remove(node, true),
            };
        }
    }
    let any = |nodes: &[NodeId]| {
        let index = usize::try_from(random.below(nodes.len().max(1) as u64)).unwrap_or(0);
        nodes.get(index).copied()
    };
    let choice = match random.below(10) {
        0..3 if has_room => Some(Choice::Join),
        0..6 if active.len() > LEAST_NODES => any(&active).map(Choice::Drain),
        6 => any(&of(Standing::Draining)).map(Choice::Undrain),
        7 => any(&active).map(Choice::Weigh),
        8 => Some(Choice::Content),
        9 => Some(Choice::Voters),
        _ => None,
    };
    let mut groups = map.data_groups();
    groups.extend([CLUSTER_GROUP, METADATA_GROUP]);
    let group = usize::try_from(random.below(groups.len().max(1) as u64)).unwrap_or(0);
    let lead = || Some(Choice::Lead(*groups.get(group)?, any(&active)?));
    choice.or_else(lead).unwrap_or(Choice::Content)
}

/// Whether no other node of its region stays.
fn is_alone(map: &ClusterMap, id: NodeId) -> bool {
    let region = map.node(id).map(|node| &node.region);
    let stays = |id| matches!(map.standing(id), Standing::Active | Standing::Joining);
    let mut others = map.nodes.iter().filter(|node| node.id != id);
    !others.any(|node| Some(&node.region) == region && stays(node.id))
}

impl Choice {
    /// The order for whoever leads the cluster group. Leadership is handed on by the leader of the
    /// group instead.
    pub(super) fn command(
        self,
        map: &ClusterMap,
        spread: Spread,
        random: &SeededRandom,
    ) -> Command {
        match self {
            Self::Join | Self::Lead(..) => {
                let others = usize::try_from(random.below(3)).unwrap_or(0);
                let place = spread.place(others);
                join(place.region.to_owned(), place.zone.to_owned())
            }
            Self::JoinLike(node) => join_like(map, node),
            Self::Drain(node) => change(map, MembersChange::Drain(node)),
            Self::Undrain(node) => change(map, MembersChange::Undrain(node)),
            Self::Remove(node, dead) => change(map, MembersChange::Remove { node, dead }),
            Self::Weigh(node) => {
                let capacity = Some(1 + random.below(3));
                let (zone, region) = (None, None);
                let set = MembersChange::Set {
                    node,
                    zone,
                    region,
                    capacity,
                };
                change(map, set)
            }
            Self::Content => Command::SetPolicies {
                seen: map.epoch,
                policies: Policies {
                    default: policies::content(spread, random),
                    ..map.policies.clone()
                },
            },
            Self::Voters if random.below(2) == 0 => {
                let groups = map.owners().into_iter().take(1).collect();
                let order =
                    policies::voters(spread, random).map(|policy| DomainOrder { groups, policy });
                change(map, MembersChange::DomainOrder(DedupDomain(1), order))
            }
            Self::Voters => change(map, MembersChange::Order(policies::voters(spread, random))),
        }
    }
}
