//! The wait for the nodes after an upgrade from a release before 1.1.0.

use std::time::Duration;

use runtime::Runtime;
use storage_node_api::Storage;
use storage_node_api::map::OLDEST_PEER_VERSION;
use storage_node_client::tier::check_versions;

use super::{cluster, identity};
use crate::config::Config;

const PAUSE: Duration = Duration::from_millis(200);

/// Returns once the cluster's machine version is one that this release serves, and fails if a node is too old for that.
pub(super) async fn wait(
    config: &Config,
    tier: &dyn Storage,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    let mut map = tier.map().await?;
    if map.machine_version >= OLDEST_PEER_VERSION {
        return Ok(());
    }
    // A single server has no other nodes.
    let links = identity::load_place(&config.data)?.map(|_| cluster::links(&config.data, runtime));
    let (links, mut reported) = (links.transpose()?, Vec::new());
    while map.machine_version < OLDEST_PEER_VERSION {
        if let Some(links) = &links {
            let versions = check_versions(&map.nodes, None, &**links, &*runtime.clock).await?;
            let mut silent = Vec::from_iter(map.nodes.iter().map(|node| node.id));
            silent.retain(|id| !versions.contains_key(id));
            for id in silent.iter().filter(|id| !reported.contains(*id)) {
                tracing::warn!(
                    "the upgrade waits for node {id}: start it with this release, or if it is lost run `devflow cluster node remove {id} --dead`"
                );
            }
            reported = silent;
        }
        runtime.clock.sleep(PAUSE).await;
        map = tier.map().await?;
    }
    Ok(())
}
