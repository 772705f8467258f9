//! The cluster's state for the administration pages, judged as `devflow cluster status` judges it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use frontend::AppState;
use frontend_core::cluster::{
    ClusterError, ClusterReport, ClusterSource, Erasure, Group, Health, Node, NodeUsage,
};
use futures_util::future::join_all;
use runtime::Runtime;
use storage_node_api::map::{self, CLUSTER_GROUP, ClusterMap, Copies, METADATA_GROUP};
use storage_node_api::node::NodeStatus;
use storage_node_api::{Storage, Timestamp};
use storage_node_client::tier::{Links, poll_erasure};

use super::collect;
use super::status::NodeReport;
use super::verdict::{Verdict, newest_replicas};

/// How long a page waits for one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the nodes with a frontend's own links and credentials.
#[derive(Debug)]
pub(super) struct LinkedCluster {
    links: Arc<dyn Links>,
    storage: Arc<dyn Storage>,
    runtime: Runtime,
}

impl LinkedCluster {
    pub(super) fn new(state: &AppState, links: Arc<dyn Links>) -> Self {
        Self {
            links,
            storage: Arc::clone(&state.storage),
            runtime: state.runtime.clone(),
        }
    }

    async fn in_time<T>(&self, request: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            response = request => Some(response),
            () = self.runtime.clock.sleep(NODE_TIMEOUT) => None,
        }
    }

    /// Returns a node's report, and the newest machine version that it supports.
    async fn ask<'a>(&self, node: &'a map::Node) -> (Option<NodeReport<'a>>, Option<u32>) {
        let link = self.links.node(node);
        let (report, version) = tokio::join!(
            self.in_time(NodeReport::fetch(&*self.links, node)),
            self.in_time(link.machine_version()),
        );
        (report, version.and_then(Result::ok))
    }
}

/// Writes the progress of a collection to the log.
struct Logged;

impl backup::Progress for Logged {
    fn say(&self, line: &str) {
        tracing::info!("garbage collection: {line}");
    }
}

#[async_trait]
impl ClusterSource for LinkedCluster {
    async fn collect_garbage(&self) -> Result<(), ClusterError> {
        Ok(collect::execute(
            &*self.links,
            collect::Order::Cycle { fast: true },
            &self.runtime,
            &Logged,
        )
        .await?)
    }

    async fn erase(&self, since: Timestamp) -> Result<Erasure, ClusterError> {
        let map = self.storage.map().await?;
        let unfinished = poll_erasure(&*self.links, &map, &*self.runtime.clock, since).await;
        Ok(Erasure {
            is_done: unfinished.is_empty(),
            waiting_for: unfinished.into_keys().map(|node| node.0).collect(),
        })
    }

    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        let map = self.storage.map().await?;
        let responses = join_all(map.nodes.iter().map(|node| self.ask(node))).await;
        let reports = || responses.iter().filter_map(|(report, _)| report.as_ref());
        let statuses: Vec<_> = reports()
            .filter_map(|report| report.status.as_ref())
            .collect();
        if statuses.is_empty() {
            return Err("no node responded, or they refuse this frontend's certificate".into());
        }
        let verdict = Verdict::new(
            &map,
            &statuses,
            reports().flat_map(NodeReport::problems).collect(),
        );
        let nodes = map
            .nodes
            .iter()
            .zip(&responses)
            .map(|(node, (report, version))| Node {
                id: node.id.0,
                address: node.control.clone(),
                location: format!("{} / {}", node.region, node.zone),
                is_draining: node.draining,
                is_critical: verdict.critical_nodes.contains(&node.id),
                usage: statuses
                    .iter()
                    .find(|status| status.id == node.id)
                    .map(|status| NodeUsage {
                        stored_bytes: status.chunk_bytes,
                        available_bytes: status.available_bytes,
                    }),
                lag_seconds: report
                    .as_ref()
                    .and_then(NodeReport::lag)
                    .map(|lag| lag.as_secs()),
                machine_version: *version,
            });
        Ok(ClusterReport {
            health: match verdict.state() {
                "healthy" => Health::Healthy,
                "at_risk" => Health::AtRisk,
                "degraded" => Health::Degraded,
                _ => Health::Unavailable,
            },
            id: map.cluster.to_string(),
            machine_version: map.machine_version,
            copies: copies(&map),
            nodes: nodes.collect(),
            groups: groups(&statuses),
            problems: verdict.problems,
        })
    }
}

/// Counts the copies of a chunk that the default policy keeps on the present nodes.
fn copies(map: &ClusterMap) -> u64 {
    let available = |wanted: u8, region: Option<&str>| {
        let nodes = map
            .nodes
            .iter()
            .filter(|node| region.is_none_or(|name| node.region == name));
        nodes.take(wanted.into()).count() as u64
    };
    match &map.policies.default.copies {
        Copies::Anywhere(copies) => available(*copies, None),
        Copies::Regions(shares) => shares
            .iter()
            .map(|share| available(share.copies, Some(&share.region)))
            .sum(),
    }
}

fn groups(statuses: &[&NodeStatus]) -> Vec<Group> {
    let groups = newest_replicas(statuses).into_values().map(|newest| {
        let replicas = statuses.iter().flat_map(|status| &status.groups);
        let applied = replicas
            .filter(|replica| replica.group == newest.group)
            .map(|replica| replica.applied);
        Group {
            id: newest.group.0,
            purpose: match newest.group {
                CLUSTER_GROUP => "cluster map",
                METADATA_GROUP => "metadata",
                _ => "repositories",
            },
            leader: newest.leader.map(|leader| leader.0),
            voters: newest.voters.iter().map(|voter| voter.0).collect(),
            term: newest.term,
            committed: newest.committed,
            lag: newest.committed.saturating_sub(applied.min().unwrap_or(0)),
        }
    });
    groups.collect()
}
