//! `devflow cluster node …`, `order …` and `transfer`: who is in the cluster, and who leads.

use anyhow::{Context, bail, ensure};
use runtime::Runtime;
use storage_node_api::map::{ClusterMap, DomainOrder, MembersChange, Standing};
use storage_node_api::node::NodeFailure;
use storage_node_api::order::{Command, Refusal, Reply, Request};
use storage_node_api::{DedupDomain, GroupId, MapEpoch, NodeId, RequestId};
use storage_node_client::tier::Links;

use super::policy::{connect, policy_of, propose};
use super::rebuild;
use super::status::newest_map;
use crate::cli::{ChangeMap, NodeCommand, OrderCommand, TransferArguments};

/// How often a change is sent again for a newer map.
const MAP_RETRIES: u32 = 10;

/// Runs one of the commands about nodes.
pub(super) async fn run(command: &NodeCommand) -> anyhow::Result<()> {
    let (arguments, change) = match command {
        NodeCommand::Drain(node) => (node, MembersChange::Drain(NodeId(node.id))),
        NodeCommand::Undrain(node) => (node, MembersChange::Undrain(NodeId(node.id))),
        NodeCommand::Remove(arguments) => {
            let (node, dead) = (NodeId(arguments.node.id), arguments.dead);
            (&arguments.node, MembersChange::Remove { node, dead })
        }
        NodeCommand::Replace(arguments) => {
            let (node, dead) = (NodeId(arguments.node.id), true);
            (&arguments.node, MembersChange::Remove { node, dead })
        }
        NodeCommand::Set(arguments) => {
            let change = MembersChange::Set {
                node: NodeId(arguments.node.id),
                zone: arguments.zone.clone(),
                region: arguments.region.clone(),
                capacity: arguments.capacity,
            };
            (&arguments.node, change)
        }
        NodeCommand::Rebuild(arguments) => return rebuild::run(arguments).await,
    };
    let by = match command {
        NodeCommand::Replace(arguments) => Some(NodeId(arguments.by)),
        _ => None,
    };
    make(&arguments.change, change, by).await
}

/// Runs one of the commands about voters.
pub(super) async fn order(command: &OrderCommand) -> anyhow::Result<()> {
    match command {
        OrderCommand::Set(arguments) => {
            let (voters, regions) = (arguments.voters, &arguments.region);
            let policy = policy_of(voters, regions, arguments.survive, arguments.home.clone());
            let groups = arguments.groups.iter().copied().map(GroupId).collect();
            let change = match arguments.domain.map(DedupDomain) {
                Some(domain) => {
                    MembersChange::DomainOrder(domain, Some(DomainOrder { groups, policy }))
                }
                None => MembersChange::Order(Some(policy)),
            };
            make(&arguments.change, change, None).await
        }
        OrderCommand::Clear(arguments) => {
            let change = match arguments.domain.map(DedupDomain) {
                Some(domain) => MembersChange::DomainOrder(domain, None),
                None => MembersChange::Order(None),
            };
            make(&arguments.change, change, None).await
        }
    }
}

/// Makes a change for the map as it is, or as it was seen.
async fn make(
    arguments: &ChangeMap,
    change: MembersChange,
    by: Option<NodeId>,
) -> anyhow::Result<()> {
    let runtime = Runtime::real();
    let links = connect(&arguments.common, &runtime)?;
    let map = newest_map(&*links).await?;
    if let Some(by) = by {
        let standing = map.standing(by);
        ensure!(
            standing == Standing::Active,
            "node {by} is {standing}: start the new node, and wait until `devflow cluster status` shows it as active"
        );
    }
    if let MembersChange::Remove { node, dead: true } = change
        && let Some(known) = map.node(node)
        && links.node(known).status().await.is_ok()
    {
        bail!("node {node} is responding, so it is not dead: drain it, then remove it");
    }
    if let MembersChange::Set {
        node,
        region: Some(region),
        ..
    } = &change
        && let Some(known) = map.node(*node)
        && let Some(own) = links
            .node(known)
            .certificates()
            .await
            .unwrap_or_default()
            .first()
        && !own.regions.is_empty()
        && !own.regions.contains(region)
    {
        eprintln!(
            "warning: the certificate of node {node} names another region, so it gets no content that is confined to {region}, and will not start again: set node.region, or renew its invitation with --region {region}, and restart it"
        );
    }
    let command = |seen| Command::ChangeMembers {
        seen,
        change: change.clone(),
    };
    order_at_epoch(&*links, &map, &runtime, arguments.epoch, command).await
}

/// Makes a change that the cluster validates itself. Without an `epoch`, it follows a map that has
/// changed meanwhile, which the cluster also causes by itself.
pub(super) async fn order_at_epoch(
    links: &dyn Links,
    map: &ClusterMap,
    runtime: &Runtime,
    epoch: Option<u64>,
    command: impl Fn(MapEpoch) -> Command,
) -> anyhow::Result<()> {
    let mut seen = epoch.map_or(map.epoch, MapEpoch);
    let mut retries = if epoch.is_none() { MAP_RETRIES } else { 0 };
    while let Err(error) = order_change(links, map, runtime, command(seen)).await {
        match error.downcast_ref() {
            Some(Refusal::MapChanged { actual, .. }) if retries > 0 => seen = *actual,
            _ => return Err(error),
        }
        retries -= 1;
    }
    Ok(())
}

/// Has the cluster group change the map.
pub(super) async fn order_change(
    links: &dyn Links,
    map: &ClusterMap,
    runtime: &Runtime,
    command: Command,
) -> anyhow::Result<()> {
    let request = Request {
        id: RequestId::random(&*runtime.random),
        time: runtime.clock.now(),
        command,
    };
    match propose(links, map, &request).await? {
        Reply::Done => {}
        Reply::Refused(refusal) => return Err(refusal).context("nothing was changed"),
        other => bail!("unexpected response from the cluster: {other:?}"),
    }
    println!(
        "changed; the cluster applies the change in the background: see `devflow cluster status --watch`"
    );
    Ok(())
}

/// Hands the leadership of a group on.
pub(super) async fn transfer(arguments: &TransferArguments) -> anyhow::Result<()> {
    let runtime = Runtime::real();
    let links = connect(&arguments.common, &runtime)?;
    let map = newest_map(&*links).await?;
    let (group, to) = (GroupId(arguments.group), NodeId(arguments.node));
    ensure!(map.node(to).is_some(), "node {to} is not in the cluster");
    let began = runtime.clock.monotonic();
    for node in &map.nodes {
        match links.node(node).transfer(group, to).await {
            Ok(()) => {
                let took = runtime.clock.monotonic() - began;
                println!(
                    "node {to} leads group {group}, after {} ms",
                    took.as_millis()
                );
                return Ok(());
            }
            Err(NodeFailure::Failed(error)) => return Err(error.into()),
            Err(NodeFailure::NotLeader { .. } | NodeFailure::Node(_)) => {}
        }
    }
    bail!("no node leads group {group} at the moment: try again")
}
