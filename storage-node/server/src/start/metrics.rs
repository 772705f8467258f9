use prometheus_client::registry::Registry;

use super::Checked;
use crate::node::health::{self, Health};
use crate::node::{MembersMetrics, collect, rebuild, scrub};
use crate::volumes;

/// What the parts of a node count.
#[derive(Default)]
pub(super) struct Metrics {
    pub(super) chunks: volumes::Metrics,
    pub(super) cold: volumes::cold::Metrics,
    pub(super) raft: raft::Metrics,
    pub(super) scrub: scrub::Metrics,
    pub(super) collect: collect::Metrics,
    pub(super) rebuild: rebuild::Metrics,
    pub(super) members: MembersMetrics,
    pub(super) health: health::Metrics,
}

impl Metrics {
    /// What finds out from the times of syncs whether the node is slow.
    pub(super) fn health(&self, config: &Checked) -> Health {
        let log = self.raft.recent_syncs.clone();
        let volumes = self.chunks.recent_commits.clone();
        Health::new(log, volumes, config, self.health.clone())
    }

    pub(super) fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        metrics
            .chunks
            .register(registry.sub_registry_with_prefix("devflow_chunks"));
        metrics
            .cold
            .register(registry.sub_registry_with_prefix("devflow_cold"));
        metrics
            .raft
            .register(registry.sub_registry_with_prefix("devflow_raft"));
        metrics
            .health
            .register(registry.sub_registry_with_prefix("devflow_health"));
        metrics
            .scrub
            .register(registry.sub_registry_with_prefix("devflow_scrub"));
        metrics
            .collect
            .register(registry.sub_registry_with_prefix("devflow_collect"));
        metrics
            .rebuild
            .register(registry.sub_registry_with_prefix("devflow_rebuild"));
        metrics
            .members
            .register(registry.sub_registry_with_prefix("devflow_members"));
        metrics
    }
}
