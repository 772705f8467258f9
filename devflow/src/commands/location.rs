//! The place that a process's settings and its certificate state.

use storage_node_client::identity::Identity;
use storage_node_server::start::{Contradiction, Location};

use crate::config::Config;

/// Returns what the given settings say about a node's place, and its certificate if it has one.
pub(super) fn of_node(config: &Config, identity: Option<&Identity>) -> Location {
    let (node, is_given) = (&config.node, |key: &str| config.given.get(key).is_some());
    Location {
        region: is_given("node.region").then(|| node.region.clone()),
        zone: is_given("node.zone").then(|| node.zone.clone()),
        capacity: is_given("node.capacity").then_some(node.capacity),
        certified: identity.map_or_else(Vec::new, |it| it.peer().regions.clone()),
    }
}

/// Returns the region for a node's new certificate, unless it has only the default one.
pub(super) fn node_regions(config: &Config) -> Vec<String> {
    Vec::from_iter(of_node(config, None).region)
}

/// Returns a frontend's region: that of `storage.region`, which its certificate must allow, or else the certificate's.
pub(super) fn of_frontend(
    config: &Config,
    identity: &Identity,
) -> Result<Option<String>, Contradiction> {
    let certified = &identity.peer().regions;
    match &config.storage.region {
        None => Ok(certified.first().cloned()),
        Some(region) if certified.is_empty() || certified.contains(region) => Ok(Some(region.clone())),
        Some(region) => Err(Contradiction {
            problem: format!(
                "storage.region is {region}, but this frontend's certificate names {}",
                certified.join(", ")
            ),
            remedy: match config.cluster.is_set() {
                true => "correct the setting, or move the frontend by starting it with an empty data directory".to_owned(),
                false => format!(
                    "correct the setting, or renew the certificate with `devflow cluster invite frontend --region {region}` and `devflow cluster join --renew`"
                ),
            },
        }),
    }
}
