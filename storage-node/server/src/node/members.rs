//! Nodes on their way out, as the leader of the cluster group sees to them, and what every node
//! tells about itself.
//!
//! A node is drained when it votes nowhere and every other node has found, under the map in force,
//! that it lacks nothing. Each of them looked after its replicas had adopted that map; from the
//! adoption on, receipts of the node that is drained do not count. So whatever was committed, before
//! or after, is where the new placement wants it, and writes need reach a quorum of the new
//! placement only.

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use storage_node_api::map::{
    CLUSTER_GROUP, ClusterMap, METADATA_GROUP, MembersChange, Standing, Step,
};
use storage_node_api::members::{GroupMembers, MembersReport, TransferError};
use storage_node_api::node::NodeFailure;
use storage_node_api::order::{Answer, Command, Query, Reply};
use storage_node_api::{GroupId, MapEpoch, NodeId};
use storage_node_machine::query;

use super::StorageNode;
use super::lack::Lack;

/// What changes of members come to. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics {
    steps: Family<StepLabel, Counter>,
    missing_chunks: Gauge,
    missing_bytes: Gauge,
    epoch: Gauge,
    whole_at: Gauge,
    slots_to_move: Gauge,
}

/// A kind of step.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct StepLabel {
    step: &'static str,
}

impl Metrics {
    /// Names the metrics in a registry, whose prefix says whose they are.
    pub(crate) fn register(&self, registry: &mut Registry) {
        let steps = "Membership changes of the groups that this node leads, by kind";
        registry.register("steps", steps, self.steps.clone());
        let gauges = [
            (
                "missing_chunks",
                "Chunks assigned to this node that it does not have; 0 is reliable only once whole_at equals map_epoch",
                &self.missing_chunks,
            ),
            (
                "missing_bytes",
                "Size of the missing chunks",
                &self.missing_bytes,
            ),
            ("map_epoch", "Epoch of this node's cluster map", &self.epoch),
            (
                "whole_at",
                "Last map epoch at which no chunk was missing",
                &self.whole_at,
            ),
            (
                "slots_to_move",
                "Slots that have yet to move to their target group",
                &self.slots_to_move,
            ),
        ];
        for (name, help, gauge) in gauges {
            registry.register(name, help, gauge.clone());
        }
    }

    pub(super) fn stepped(&self, step: Step) {
        let step = match step {
            Step::Settle => "settle",
            Step::Learn(_) => "learn",
            Step::Promote(_) => "promote",
            Step::Demote(_) => "demote",
            Step::Remove(_) => "remove",
            Step::Lead(_) => "lead",
        };
        self.steps.get_or_create(&StepLabel { step }).inc();
    }

    pub(super) fn set_map(&self, map: &ClusterMap) {
        self.epoch.set(number(map.epoch.0));
        self.slots_to_move.set(number(map.slots_to_move() as u64));
    }

    pub(super) fn set_lack(&self, lack: &Lack) {
        self.missing_chunks.set(number(lack.missing.chunks));
        self.missing_bytes.set(number(lack.missing.bytes));
        self.whole_at
            .set(lack.whole_at.map_or(0, |at| number(at.0)));
    }
}

fn number(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

impl StorageNode {
    /// Called where the cluster group is led: moves a node that leaves to its next standing. One
    /// change at a time, each for the map that it was judged by.
    pub(super) async fn keep_members(&self, map: &ClusterMap) {
        for node in &map.nodes {
            let change = match map.standing(node.id) {
                Standing::Draining if self.is_drained(node.id, map).await => {
                    MembersChange::Drained(node.id)
                }
                Standing::Leaving if self.is_out(node.id, map, false).await => {
                    MembersChange::Removed(node.id)
                }
                _ => continue,
            };
            let seen = map.epoch;
            let change = Command::ChangeMembers { seen, change };
            match self.commit(CLUSTER_GROUP, change.clone()).await {
                Some(Reply::Done) => tracing::info!(?change, "changed the cluster membership"),
                // It is judged again at the next look.
                other => tracing::debug!(
                    ?change,
                    ?other,
                    "cannot change the cluster membership, retrying later"
                ),
            }
            return;
        }
    }

    async fn is_drained(&self, id: NodeId, map: &ClusterMap) -> bool {
        if !self.is_out(id, map, true).await {
            return false;
        }
        for node in map.nodes.iter().filter(|node| !node.draining) {
            let whole_at = if node.id == self.id() {
                self.lack().whole_at
            } else {
                let report = self.parts.peers.node(node).members().await;
                report.ok().and_then(|report| report.whole_at)
            };
            if whole_at.is_none_or(|whole| whole < map.epoch) {
                return false;
            }
        }
        true
    }

    /// Whether no group has the node, or none has it as a voter if it may still follow: each read
    /// at a linearizable point.
    async fn is_out(&self, id: NodeId, map: &ClusterMap, may_follow: bool) -> bool {
        let id = raft::NodeId(id.0);
        for group in group_ids(map) {
            let Some(group) = self.group(group) else {
                return false;
            };
            if group.read_index().await.is_err() {
                return false;
            }
            let status = group.status();
            let follows = status.learners.contains_key(&id) && !may_follow;
            if status.joint || status.voters.contains_key(&id) || follows {
                return false;
            }
        }
        true
    }

    /// The epoch that all replicas of this node have adopted; nothing if one has not adopted any,
    /// or is not open.
    pub(super) fn adopted(&self, map: &ClusterMap) -> Option<MapEpoch> {
        let mut least = map.epoch;
        for id in map.data_groups() {
            self.group(id)?;
            let view = self.view(id).ok()?;
            let Ok(Answer::Map(Some(adopted))) = query(&view, &Query::Map) else {
                return None;
            };
            least = least.min(adopted.epoch);
        }
        Some(least)
    }

    pub(super) fn members_report(&self) -> MembersReport {
        let map = self.current_map();
        let ids = map.iter().flat_map(|map| group_ids(map));
        let groups = ids.filter_map(|id| {
            let status = self.group(id)?.status();
            let ids = |members: &std::collections::BTreeMap<raft::NodeId, raft::Peer>| {
                members.keys().map(|id| NodeId(id.0)).collect()
            };
            Some(GroupMembers {
                group: id,
                leader: status.leader.map(|id| NodeId(id.0)),
                voters: ids(&status.voters),
                learners: ids(&status.learners),
                joint: status.joint,
            })
        });
        let lack = self.lack();
        MembersReport {
            groups: groups.collect(),
            epoch: map.as_ref().map_or(MapEpoch(0), |map| map.epoch),
            whole_at: lack.whole_at,
            missing_chunks: map.as_ref().and_then(|map| lack.chunks(map)),
            missing_bytes: lack.missing.bytes,
        }
    }

    pub(super) async fn hand_over(
        &self,
        group: GroupId,
        to: NodeId,
    ) -> Result<(), NodeFailure<TransferError>> {
        let replica = self.group(group);
        let replica = replica.ok_or(NodeFailure::Failed(TransferError::NoGroup(group)))?;
        let handed = replica.transfer(raft::NodeId(to.0)).await;
        handed.map_err(|error| match error {
            raft::TransferError::NotLeader { leader, .. } => NodeFailure::NotLeader {
                leader: leader.map(|leader| NodeId(leader.node.0)),
            },
            raft::TransferError::NotAVoter { .. } => {
                NodeFailure::Failed(TransferError::NotAVoter { group, to })
            }
            raft::TransferError::Behind { .. } => {
                NodeFailure::Failed(TransferError::Behind { group, to })
            }
            raft::TransferError::Timeout { .. } | raft::TransferError::Stopped { .. } => {
                NodeFailure::Failed(TransferError::NotTaken { group, to })
            }
        })
    }
}

/// All groups of a map: the cluster's, the facts', and those with slots.
pub(super) fn group_ids(map: &ClusterMap) -> impl Iterator<Item = GroupId> {
    let slots = map.data_groups();
    [CLUSTER_GROUP, METADATA_GROUP].into_iter().chain(slots)
}
