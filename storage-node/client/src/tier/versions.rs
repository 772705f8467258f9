//! Finds nodes of a release that cannot run beside this one.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{BoxFuture, Either, join_all, select};
use runtime::Clock;
use storage_node_api::NodeId;
use storage_node_api::map::{Node, OLDEST_PEER_VERSION};

use super::Links;

/// The time that a node has to report its version.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The refusal to work beside a node of a release before 1.1.0.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "node {node} at {address} runs a release before 1.1.0 (machine version {version}), which cannot run beside this one: stop all nodes and frontends, then start them with this release"
)]
pub struct OlderRelease {
    /// The node.
    pub node: NodeId,
    /// Its control address.
    pub address: String,
    /// The machine version of its release.
    pub version: u32,
}

/// Returns the machine version of each node that responds, or fails if one is too old. It skips the node `own`.
pub fn check_versions<'a>(
    nodes: &'a [Node],
    own: Option<NodeId>,
    links: &'a dyn Links,
    clock: &'a dyn Clock,
) -> BoxFuture<'a, Result<BTreeMap<NodeId, u32>, OlderRelease>> {
    let mut requests = Vec::new();
    for node in nodes.iter().filter(|node| Some(node.id) != own) {
        requests.push(async move {
            let link = links.node(node);
            let version = match select(link.machine_version(), clock.sleep(TIMEOUT)).await {
                Either::Left((version, _)) => version.ok(),
                Either::Right(_) => None,
            };
            version.map(|version| (node, version))
        });
    }
    Box::pin(async move {
        let responses = join_all(requests).await;
        let mut versions = BTreeMap::new();
        for (node, version) in responses.into_iter().flatten() {
            if version < OLDEST_PEER_VERSION {
                return Err(OlderRelease {
                    node: node.id,
                    address: node.control.clone(),
                    version,
                });
            }
            versions.insert(node.id, version);
        }
        Ok(versions)
    })
}
