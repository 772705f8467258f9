//! Compares the regions in the settings, the certificates and the cluster map.

use futures_util::future::join_all;
use storage_node_api::NodeId;
use storage_node_api::map::ClusterMap;
use storage_node_client::identity::Identity;
use storage_node_client::tier::Links;

use super::report::{Check, Report};
use super::{Role, Subject};
use crate::commands::{location, status};

/// Checks this process, whose node is `own`, and the running nodes. Without a map it checks only the former's files.
pub(super) async fn check(
    subject: &Subject,
    identity: &Identity,
    own: Option<NodeId>,
    cluster: Option<(&ClusterMap, &dyn Links)>,
    report: &mut Report,
) {
    let stated = location::of_node(&subject.config, Some(identity));
    let local = match cluster.zip(own).and_then(|((map, _), id)| map.node(id)) {
        Some(node) => stated.check(node),
        None if subject.role == Role::Node => stated.check_certificate(),
        None => location::of_frontend(&subject.config, identity).map(drop),
    };
    let mut found = Vec::from_iter(local.err());
    if let Some((map, links)) = cluster {
        let others = map.nodes.iter().filter(|node| Some(node.id) != own);
        let checks = others.map(|node| {
            subject.in_time(async move { anyhow::Ok(status::check_region(links, node).await) })
        });
        found.extend(join_all(checks).await.into_iter().flatten().flatten());
        note_enforcement(map, report);
    }
    for contradiction in &found {
        report.fail(
            Check::Location,
            &contradiction.problem,
            &contradiction.remedy,
        );
    }
    match (found.is_empty(), cluster) {
        (true, Some(_)) => report.pass(
            Check::Location,
            "the settings, the certificates and the cluster map agree",
        ),
        (true, None) => report.skip(Check::Location, "no node has sent the cluster map"),
        (false, _) => {}
    }
}

/// Names the confined domains that 1.1.0 served to every region.
fn note_enforcement(map: &ClusterMap, report: &mut Report) {
    let domains = Vec::from_iter(map.policies.confined_domains().map(|it| it.to_string()));
    if map.members.residency.is_enforced_by_default() && !domains.is_empty() {
        report.notify(
            Check::Upgrade,
            format!("other regions are refused the content of these domains: {}", domains.join(", ")),
            "give their regions a route with `devflow cluster residency route`, and choose a level with `residency enforce`",
        );
    }
}
