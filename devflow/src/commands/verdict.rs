//! The one-line verdict of `devflow cluster status`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, METADATA_GROUP, Policies};
use storage_node_api::node::{GroupStatus, NodeStatus};
use storage_node_api::{GroupId, NodeId};

/// The health of a cluster.
#[derive(Debug)]
pub(super) struct Verdict {
    nodes_up: usize,
    nodes: usize,
    accepts_writes: bool,
    /// Current faults, each as a short phrase.
    pub(super) problems: Vec<String>,
    /// The running nodes whose loss would stop writes.
    pub(super) critical_nodes: Vec<NodeId>,
}

impl Verdict {
    /// Judges a cluster by the nodes that responded and the other problems that they reported.
    pub(super) fn new(map: &ClusterMap, statuses: &[&NodeStatus], reported: Vec<String>) -> Self {
        let up: BTreeSet<NodeId> = statuses.iter().map(|status| status.id).collect();
        let groups = newest_replicas(statuses);
        let blockers = write_blockers(map, &groups, &up);
        let is_critical = |node: &NodeId| {
            let others = up.iter().copied().filter(|id| id != node).collect();
            !write_blockers(map, &groups, &others).is_empty()
        };
        let accepts_writes = blockers.is_empty();
        let mut problems = blockers;
        let down = map.nodes.iter().filter(|node| !up.contains(&node.id));
        problems.extend(down.map(|node| format!("node {} is down", node.id)));
        let replicas = statuses.iter().flat_map(|status| &status.groups);
        let led: BTreeSet<GroupId> = replicas
            .filter(|replica| replica.leader.is_some())
            .map(|replica| replica.group)
            .collect();
        if accepts_writes && led.len() < groups.len() {
            let (leaderless, all) = (groups.len() - led.len(), groups.len());
            problems.push(format!("no leader in {leaderless} of {all} groups"));
        }
        for status in statuses {
            if let Some(chunks @ 1..) = status.missing_chunks {
                problems.push(format!("node {} lacks {chunks} chunks", status.id));
            }
        }
        problems.extend(reported);
        Self {
            nodes_up: up.len(),
            nodes: map.nodes.len(),
            accepts_writes,
            problems,
            critical_nodes: up.iter().copied().filter(is_critical).collect(),
        }
    }

    /// Reports whether writes would continue after the loss of any one running node.
    pub(super) fn survives_node_loss(&self) -> bool {
        self.accepts_writes && self.critical_nodes.is_empty()
    }

    /// Returns the verdict as one word, for JSON.
    pub(super) fn state(&self) -> &'static str {
        if !self.accepts_writes {
            "unavailable"
        } else if !self.problems.is_empty() {
            "degraded"
        } else if !self.survives_node_loss() {
            "at_risk"
        } else {
            "healthy"
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = self.state().replace('_', " ").to_uppercase();
        write!(f, "{state}: {} of {} nodes up", self.nodes_up, self.nodes)?;
        for problem in &self.problems {
            write!(f, "; {problem}")?;
        }
        if !self.accepts_writes {
            Ok(())
        } else if self.critical_nodes.is_empty() {
            write!(f, "; any one node may be lost")
        } else if self.critical_nodes.len() == self.nodes_up {
            write!(f, "; WARNING: no node may be lost")
        } else {
            let ids: Vec<String> = self
                .critical_nodes
                .iter()
                .map(ToString::to_string)
                .collect();
            write!(
                f,
                "; WARNING: writes stop if node {} is lost",
                ids.join(" or ")
            )
        }
    }
}

/// Returns, for each group, the replica with the highest commit index.
pub(super) fn newest_replicas<'a>(
    statuses: &[&'a NodeStatus],
) -> BTreeMap<GroupId, &'a GroupStatus> {
    let mut newest: BTreeMap<GroupId, &GroupStatus> = BTreeMap::new();
    for group in statuses.iter().flat_map(|status| &status.groups) {
        let known = newest.entry(group.group).or_insert(group);
        if known.committed < group.committed {
            *known = group;
        }
    }
    newest
}

/// Returns the reasons why writes fail when only these nodes are up.
fn write_blockers(
    map: &ClusterMap,
    replicas: &BTreeMap<GroupId, &GroupStatus>,
    up: &BTreeSet<NodeId>,
) -> Vec<String> {
    let has_quorum = |group: &&GroupId| {
        replicas.get(group).is_some_and(|replica| {
            let voting = replica.voters.iter().filter(|voter| up.contains(voter));
            voting.count() * 2 > replica.voters.len()
        })
    };
    let groups = [vec![CLUSTER_GROUP, METADATA_GROUP], map.data_groups()].concat();
    let stuck = groups.len() - groups.iter().filter(has_quorum).count();
    let mut blockers = Vec::new();
    if stuck > 0 {
        blockers.push(format!("no quorum in {stuck} of {} groups", groups.len()));
    }
    for (name, policy) in map.policies.all() {
        let is_assigned = map.policies.domains.iter().any(|one| one.policy == name);
        let usable = map
            .nodes
            .iter()
            .filter(|node| up.contains(&node.id) && policy.places_on(node));
        let domains: BTreeSet<_> = usable.map(|node| policy.survive.of(node)).collect();
        let needed = policy.durability(&map.nodes).needed;
        if (is_assigned || name == Policies::DEFAULT) && domains.len() < needed {
            blockers.push(format!("policy {name} needs {needed} {}s", policy.survive));
        }
    }
    blockers
}

#[cfg(test)]
mod tests {
    use storage_node_api::map::{
        CLUSTER_GROUP, ClusterMap, FailureDomain, METADATA_GROUP, Node, Policies,
    };
    use storage_node_api::node::{GroupStatus, NodeStatus};
    use storage_node_api::{ClusterId, Generation, Incarnation, MapEpoch, NodeId};

    use super::Verdict;

    /// Returns a map with one node for each letter, which is its zone.
    fn map(zones: &str) -> ClusterMap {
        let nodes = (1..).zip(zones.chars()).map(|(id, zone)| Node {
            id: NodeId(id),
            control: String::new(),
            bulk: String::new(),
            zone: zone.to_string(),
            region: String::new(),
            capacity: 1,
            incarnation: Incarnation(1),
            draining: false,
        });
        ClusterMap {
            cluster: ClusterId([1; 16]),
            epoch: MapEpoch(1),
            generation: Generation(1),
            machine_version: 1,
            policies: Policies::default(),
            nodes: nodes.collect(),
            groups: ClusterMap::divide_slots(1),
            members: Box::default(),
            moves: Box::default(),
        }
    }

    fn judge(map: &ClusterMap, voters: u64, up: u64) -> String {
        let groups = [CLUSTER_GROUP, METADATA_GROUP, map.data_groups()[0]];
        let replicas = groups.map(|group| GroupStatus {
            group,
            leader: Some(NodeId(1)),
            term: 1,
            applied: 1,
            committed: 1,
            voters: (1..=voters).map(NodeId).collect(),
            state_hash: [0; 32],
        });
        let status = |id| NodeStatus {
            id: NodeId(id),
            chunk_bytes: 0,
            chunks: 0,
            missing_chunks: Some(0),
            corrupt_chunks: 0,
            available_bytes: 0,
            groups: replicas.to_vec(),
        };
        let statuses: Vec<_> = (1..=up).map(status).collect();
        Verdict::new(map, &statuses.iter().collect::<Vec<_>>(), Vec::new()).to_string()
    }

    #[test]
    fn the_verdict_says_whether_a_node_may_be_lost() {
        for (zones, voters, up, expected) in [
            (
                "a",
                1,
                1,
                "AT RISK: 1 of 1 nodes up; WARNING: no node may be lost",
            ),
            (
                "aa",
                2,
                2,
                "AT RISK: 2 of 2 nodes up; WARNING: no node may be lost",
            ),
            (
                "aaa",
                3,
                3,
                "HEALTHY: 3 of 3 nodes up; any one node may be lost",
            ),
            (
                "aaa",
                1,
                3,
                "AT RISK: 3 of 3 nodes up; WARNING: writes stop if node 1 is lost",
            ),
            (
                "aaa",
                3,
                2,
                "DEGRADED: 2 of 3 nodes up; node 3 is down; WARNING: no node may be lost",
            ),
            (
                "aaaaa",
                5,
                4,
                "DEGRADED: 4 of 5 nodes up; node 5 is down; any one node may be lost",
            ),
        ] {
            assert_eq!(judge(&map(zones), voters, up), expected);
        }
        let stuck = judge(&map("aaa"), 3, 1);
        assert!(stuck.starts_with("UNAVAILABLE: 1 of 3 nodes up; no quorum in 3 of 3 groups"));
    }

    #[test]
    fn the_only_node_of_a_required_zone_is_critical() {
        let mut map = map("aab");
        map.policies.default.survive = FailureDomain::Zone;
        assert!(judge(&map, 3, 3).ends_with("writes stop if node 3 is lost"));
        assert!(
            judge(&map, 3, 2)
                .starts_with("UNAVAILABLE: 2 of 3 nodes up; policy default needs 2 zones")
        );
    }
}
