//! Restores the owners' domains and the voter policies of a backup.

use anyhow::ensure;
use backup::Placement;
use runtime::Runtime;
use storage_node_api::Slot;
use storage_node_api::map::{ClusterMap, DomainOrder, Enforcement, MembersChange, Policies};
use storage_node_client::tier::Links;

use crate::commands::access::change_members;
use crate::commands::status::newest_map;

/// Refuses a restore that would spread confined content over several regions.
pub(super) fn check(
    map: &ClusterMap,
    backed_up: &Policies,
    restores_policies: bool,
) -> anyhow::Result<()> {
    let has_one_region = map.nodes.windows(2).all(|it| it[0].region == it[1].region);
    for domain in backed_up.confined_domains() {
        ensure!(
            restores_policies
                || has_one_region
                || map.policies.name_of(domain) != Policies::DEFAULT,
            "domain {domain} of the backup is confined to regions: use --policies, or first give it a policy with `devflow cluster policy assign`"
        );
    }
    Ok(())
}

pub(super) async fn apply(
    links: &dyn Links,
    placement: &Placement,
    restores_policies: bool,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    let rules = &placement.residency;
    if !rules.owners.is_empty() {
        change_members(links, runtime, &|mut members| {
            members.residency.owners.extend(rules.owners.clone());
            MembersChange::Residency(members.residency)
        })
        .await?;
    }
    if rules.has_routes() || rules.enforcement() == Enforcement::Strict {
        println!(
            "routes and certificates belong to the old cluster: run `devflow cluster residency route` and `enforce` again"
        );
    }
    let map = newest_map(links).await?;
    let whole = placement
        .voters
        .clone()
        .map(|it| ("the cluster".to_owned(), MembersChange::Order(Some(it))));
    let of_domains = placement.domain_voters.iter().map(|(domain, order)| {
        let slots = placement
            .slots
            .iter()
            .filter(|it| order.groups.contains(&it.group))
            .flat_map(|it| it.first.0..=it.last.0);
        let order = DomainOrder {
            groups: slots.map(|it| map.group_of(Slot(it))).collect(),
            policy: order.policy.clone(),
        };
        (
            format!("domain {domain}"),
            MembersChange::DomainOrder(*domain, Some(order)),
        )
    });
    for (subject, change) in whole.into_iter().chain(of_domains) {
        if !restores_policies {
            println!("the voter policy of {subject} is left out; --policies restores it");
        } else if let Err(error) = change_members(links, runtime, &|_| change.clone()).await {
            println!(
                "WARNING: the voter policy of {subject} does not fit this cluster ({error}): set it with `devflow cluster order set`"
            );
        }
    }
    Ok(())
}
