//! Polls an erasure on every node.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{BoxFuture, Either, join_all, select};
use runtime::Clock;
use storage_node_api::erase::ErasureStep;
use storage_node_api::map::{ClusterMap, Node};
use storage_node_api::node::NodeError;
use storage_node_api::{NodeId, Timestamp};

use super::Links;

/// The time that a node has for one response.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The nodes that have not finished, each with its step. A node that is absent or of an earlier release has none.
pub type UnfinishedErasures = BTreeMap<NodeId, Option<ErasureStep>>;

/// Starts or continues the erasure with this key on every node of the newest map that the nodes of `known` have.
pub fn poll_erasure<'a>(
    links: &'a dyn Links,
    known: &'a ClusterMap,
    clock: &'a dyn Clock,
    key: Timestamp,
) -> BoxFuture<'a, UnfinishedErasures> {
    Box::pin(async move {
        let mut requests = Vec::new();
        for node in &known.nodes {
            requests.push(async move { in_time(clock, links.node(node).map()).await });
        }
        let maps = join_all(requests).await;
        let mut newest = known;
        for map in maps.iter().flatten() {
            if map.epoch > newest.epoch {
                newest = map;
            }
        }
        let mut requests = Vec::new();
        for node in &newest.nodes {
            requests.push(poll_node(links, node, clock, key));
        }
        let mut steps = UnfinishedErasures::from_iter(join_all(requests).await);
        steps.retain(|_, step| *step != Some(ErasureStep::Done));
        steps
    })
}

async fn poll_node(
    links: &dyn Links,
    node: &Node,
    clock: &dyn Clock,
    key: Timestamp,
) -> (NodeId, Option<ErasureStep>) {
    let link = links.node(node);
    (node.id, in_time(clock, link.erase(key)).await)
}

async fn in_time<T>(clock: &dyn Clock, call: BoxFuture<'_, Result<T, NodeError>>) -> Option<T> {
    match select(call, clock.sleep(TIMEOUT)).await {
        Either::Left((response, _)) => response.ok(),
        Either::Right(_) => None,
    }
}
