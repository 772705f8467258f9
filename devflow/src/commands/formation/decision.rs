//! The rule by which a process without a cluster joins one, creates one or waits.

use std::collections::BTreeMap;

use storage_node_api::ClusterId;

use super::probe::NodeState;
use crate::config::Address;

/// The next step of a process that belongs to no cluster.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Join(ClusterId),
    Create,
    /// Probe again. The text is the reason.
    Wait(String),
    /// This node runs in a cluster with another secret, and none runs with ours.
    WrongSecret(Address),
}

/// Decides from the states of all listed nodes but the caller's own.
///
/// Only the first node creates a cluster, and only if every other has proved to be empty. A node that
/// is down may hold the cluster, so a majority is not enough.
pub(super) fn decide(is_first: bool, others: &[(Address, NodeState)]) -> Decision {
    let clusters = count_members(others);
    let largest = clusters.iter().max_by_key(|(_, count)| **count);
    match largest {
        Some((cluster, count)) if clusters.len() == 1 || count * 2 > others.len() => {
            return Decision::Join(*cluster);
        }
        Some(_) => return Decision::Wait("the nodes belong to different clusters".to_owned()),
        None => {}
    }
    let mut reasons = Vec::new();
    for (node, state) in others {
        reasons.push(match state {
            NodeState::Member(_) | NodeState::Waiting => continue,
            NodeState::OtherSecret { is_member: true } => {
                return Decision::WrongSecret(node.clone());
            }
            NodeState::OtherSecret { .. } => format!("{node} has a different join secret"),
            NodeState::OtherList => {
                format!("{node} has a different cluster.nodes, or advertises another entry")
            }
            NodeState::Unreachable(reason) => format!("{node} is unreachable: {reason}"),
        });
    }
    match (reasons.is_empty(), is_first) {
        (true, true) => Decision::Create,
        (true, false) => Decision::Wait("the first node has not created it yet".to_owned()),
        (false, _) => Decision::Wait(reasons.join("; ")),
    }
}

/// Returns the number of nodes in each cluster.
pub(super) fn count_members(nodes: &[(Address, NodeState)]) -> BTreeMap<ClusterId, usize> {
    let mut clusters = BTreeMap::new();
    for (_, state) in nodes {
        if let NodeState::Member(cluster) = state {
            *clusters.entry(*cluster).or_default() += 1;
        }
    }
    clusters
}

#[cfg(test)]
mod tests {
    use super::NodeState::{Member, OtherList, OtherSecret, Unreachable, Waiting};
    use super::{Address, ClusterId, Decision, NodeState};

    const A: ClusterId = ClusterId([1; 16]);
    const B: ClusterId = ClusterId([2; 16]);

    fn decide(is_first: bool, states: &[NodeState]) -> Decision {
        let nodes = (1..).map(Address::loopback).zip(states.iter().cloned());
        super::decide(is_first, &Vec::from_iter(nodes))
    }

    #[test]
    fn only_the_first_node_creates_and_only_if_all_others_are_empty() {
        let states = [
            Waiting,
            Member(A),
            OtherList,
            OtherSecret { is_member: false },
            OtherSecret { is_member: true },
            Unreachable(String::new()),
        ];
        for second in &states {
            for third in &states {
                let others = [second.clone(), third.clone()];
                let creates = decide(true, &others) == Decision::Create;
                assert_eq!(creates, others == [Waiting, Waiting], "{others:?}");
                assert_ne!(decide(false, &others), Decision::Create);
                let joins = decide(true, &others) == Decision::Join(A);
                assert_eq!(joins, others.contains(&Member(A)), "{others:?}");
            }
        }
        assert_eq!(decide(true, &[]), Decision::Create);
    }

    #[test]
    fn of_two_clusters_only_that_of_a_majority_is_joined() {
        let tie = decide(false, &[Member(A), Member(B)]);
        assert!(matches!(tie, Decision::Wait(_)), "{tie:?}");
        let majority = decide(false, &[Member(A), Member(B), Member(A)]);
        assert_eq!(majority, Decision::Join(A));
    }
}
