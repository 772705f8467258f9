//! `devflow cluster policy …`: where copies are, and what a success survives.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use runtime::Runtime;
use serde_json::{Value, json};
use storage_node_api::map::{
    Assigned, CLUSTER_GROUP, ClusterMap, Copies, FailureDomain, NamedPolicy, Policies, Policy,
    RegionShare,
};
use storage_node_api::node::NodeFailure;
use storage_node_api::order::{Command, Reply, Request};
use storage_node_api::{DedupDomain, MapEpoch, NodeId};
use storage_node_client::tier::Links;

use super::block_on;
use super::cluster::links;
use super::node::order_change;
use super::status::newest_map;
use crate::cli::{ChangeMap, Common, PolicyCommand, ShowPolicyArguments, Survive};
use crate::config::Config;

/// How long a command waits for the cluster group to elect a leader, and the pause between attempts.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(20);
const ELECTION_PAUSE: Duration = Duration::from_millis(300);

/// Runs one of the commands.
pub(super) fn run(command: &PolicyCommand) -> anyhow::Result<()> {
    match command {
        PolicyCommand::Show(arguments) => block_on(show(arguments)),
        PolicyCommand::Set(arguments) => {
            let (copies, regions) = (arguments.copies, &arguments.region);
            let policy = policy_of(copies, regions, arguments.survive, arguments.home.clone());
            let set = |policies: &mut Policies| {
                put(policies, &arguments.name, policy);
                Ok(())
            };
            block_on(change(&arguments.change, set))
        }
        PolicyCommand::Remove(arguments) => {
            let remove = |policies: &mut Policies| remove(policies, &arguments.name);
            block_on(change(&arguments.change, remove))
        }
        PolicyCommand::Assign(arguments) => {
            let domain = DedupDomain(arguments.domain);
            let assign = |policies: &mut Policies| {
                assign(policies, domain, &arguments.name);
                Ok(())
            };
            block_on(change(&arguments.change, assign))
        }
    }
}

/// So many copies, or voters, on all nodes or else in each of these regions.
pub(super) fn policy_of(
    anywhere: Option<u8>,
    regions: &[(String, u8)],
    survive: Survive,
    home: Option<String>,
) -> Policy {
    let shares = regions.iter().map(|(region, copies)| RegionShare {
        region: region.clone(),
        copies: *copies,
    });
    Policy {
        copies: match anywhere {
            Some(copies) => Copies::Anywhere(copies),
            None => Copies::Regions(shares.collect()),
        },
        survive: match survive {
            Survive::Node => FailureDomain::Node,
            Survive::Zone => FailureDomain::Zone,
            Survive::Region => FailureDomain::Region,
        },
        home,
    }
}

fn put(policies: &mut Policies, name: &str, policy: Policy) {
    if name == Policies::DEFAULT {
        policies.default = policy;
        return;
    }
    match policies.named.iter_mut().find(|named| named.name == name) {
        Some(named) => named.policy = policy,
        None => policies.named.push(NamedPolicy {
            name: name.to_owned(),
            policy,
        }),
    }
}

fn remove(policies: &mut Policies, name: &str) -> anyhow::Result<()> {
    let before = policies.named.len();
    policies.named.retain(|named| named.name != name);
    ensure!(
        policies.named.len() < before,
        "there is no policy {name:?} that could be removed"
    );
    Ok(())
}

fn assign(policies: &mut Policies, domain: DedupDomain, name: &str) {
    policies.domains.retain(|one| one.domain != domain);
    if name != Policies::DEFAULT {
        policies.domains.push(Assigned {
            domain,
            policy: name.to_owned(),
        });
    }
}

/// Changes the policies of the map as it is, unless somebody else does so first.
async fn change(
    arguments: &ChangeMap,
    change: impl FnOnce(&mut Policies) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let runtime = Runtime::real();
    let links = connect(&arguments.common, &runtime)?;
    let map = newest_map(&*links).await?;
    let seen = arguments.epoch.map_or(map.epoch, MapEpoch);
    let mut policies = map.policies.clone();
    change(&mut policies)?;
    let command = Command::SetPolicies { seen, policies };
    order_change(&*links, &map, &runtime, command).await
}

/// Sends a request to the leader of the cluster group, waiting for an election if needed.
pub(super) async fn propose(
    links: &dyn Links,
    map: &ClusterMap,
    request: &Request,
) -> anyhow::Result<Reply> {
    let clock = Runtime::real().clock;
    let deadline = clock.monotonic() + ELECTION_TIMEOUT;
    loop {
        if let Some(reply) = propose_once(links, map, request).await? {
            return Ok(reply);
        }
        ensure!(
            clock.monotonic() < deadline,
            "no node leads the cluster group at the moment: try again"
        );
        clock.sleep(ELECTION_PAUSE).await;
    }
}

/// Tries each node once. Returns `None` if none is the leader.
async fn propose_once(
    links: &dyn Links,
    map: &ClusterMap,
    request: &Request,
) -> anyhow::Result<Option<Reply>> {
    let mut untried: Vec<NodeId> = map.nodes.iter().map(|node| node.id).collect();
    let mut next = untried.first().copied();
    while let Some(id) = next {
        untried.retain(|other| *other != id);
        next = untried.first().copied();
        let Some(node) = map.node(id) else { continue };
        let node = links.node(node);
        match node.propose(CLUSTER_GROUP, request.clone()).await {
            Ok(committed) => return Ok(Some(committed.reply)),
            Err(NodeFailure::NotLeader {
                leader: Some(leader),
            }) if untried.contains(&leader) => next = Some(leader),
            Err(NodeFailure::NotLeader { .. } | NodeFailure::Node(_)) => {}
            Err(NodeFailure::Failed(error)) => return Err(error).context("change the cluster map"),
        }
    }
    Ok(None)
}

pub(super) fn connect(common: &Common, runtime: &Runtime) -> anyhow::Result<Arc<dyn Links>> {
    let data = Config::load(common, None)?.data;
    links(&data, runtime)
}

async fn show(arguments: &ShowPolicyArguments) -> anyhow::Result<()> {
    let runtime = Runtime::real();
    let links = connect(&arguments.common, &runtime)?;
    let map = newest_map(&*links).await?;
    if arguments.json {
        println!("{}", to_json(&map));
        return Ok(());
    }
    println!(
        "map epoch {}, machine version {}",
        map.epoch, map.machine_version
    );
    for (name, policy) in map.policies.all() {
        print(name, policy, &map);
    }
    for assigned in &map.policies.domains {
        println!("domain {}: policy {}", assigned.domain, assigned.policy);
    }
    match &map.members.order {
        Some(policy) => println!("order: {}", describe(policy, "voters")),
        None => println!("order: all nodes vote"),
    }
    for (domain, order) in &map.members.domains {
        let groups: Vec<String> = order.groups.iter().map(ToString::to_string).collect();
        let (groups, voters) = (groups.join(","), describe(&order.policy, "voters"));
        println!("order of domain {domain} (groups {groups}): {voters}");
    }
    for node in &map.nodes {
        let state = if node.draining { ", draining" } else { "" };
        println!(
            "node {}: region {}, zone {}, capacity {}{state}",
            node.id, node.region, node.zone, node.capacity
        );
    }
    Ok(())
}

/// A policy in words, where it places "copies" or "voters".
fn describe(policy: &Policy, what: &str) -> String {
    let copies = match &policy.copies {
        Copies::Anywhere(copies) => format!("{copies} {what} anywhere"),
        Copies::Regions(shares) => {
            let shares = shares.iter();
            let texts = shares.map(|share| format!("{} in {}", share.copies, share.region));
            format!("{what}: {}", texts.collect::<Vec<_>>().join(", "))
        }
    };
    let home = match &policy.home {
        Some(home) => format!(", home {home}"),
        None => String::new(),
    };
    format!("{copies}, survives the loss of a {}{home}", policy.survive)
}

fn print(name: &str, policy: &Policy, map: &ClusterMap) {
    let survive = policy.survive;
    println!("policy {name}: {}", describe(policy, "copies"));
    let durability = policy.durability(&map.nodes);
    if durability.is_degraded() {
        println!(
            "  NOT KEPT: the policy needs copies in {} {survive}s, but only {} can be used",
            durability.wanted, durability.needed
        );
    } else {
        println!(
            "  a write is acknowledged once it is stored in {} {survive}s",
            durability.needed
        );
    }
}

fn to_json(map: &ClusterMap) -> Value {
    let policies: Vec<Value> = map
        .policies
        .all()
        .map(|(name, policy)| policy_json(name, policy, map))
        .collect();
    let domains: Vec<Value> = map
        .policies
        .domains
        .iter()
        .map(|one| json!({"domain": one.domain.0, "policy": one.policy}))
        .collect();
    let nodes: Vec<Value> = map
        .nodes
        .iter()
        .map(|node| {
            json!({
                "id": node.id.0,
                "region": node.region,
                "zone": node.zone,
                "capacity": node.capacity,
                "draining": node.draining,
            })
        })
        .collect();
    let order = |policy| policy_json("order", policy, map);
    let orders = map.members.domains.iter().map(|(domain, own)| {
        json!({"domain": domain.0, "groups": own.groups, "order": order(&own.policy)})
    });
    json!({
        "order": map.members.order.as_ref().map(order),
        "domain_orders": orders.collect::<Vec<_>>(),
        "epoch": map.epoch.0,
        "machine_version": map.machine_version,
        "policies": policies,
        "domains": domains,
        "nodes": nodes,
    })
}

fn policy_json(name: &str, policy: &Policy, map: &ClusterMap) -> Value {
    let durability = policy.durability(&map.nodes);
    let (anywhere, regions) = match &policy.copies {
        Copies::Anywhere(copies) => (Some(copies), None),
        Copies::Regions(shares) => {
            let shares = shares.iter();
            let pairs = shares.map(|share| (share.region.clone(), json!(share.copies)));
            (None, Some(pairs.collect::<serde_json::Map<_, _>>()))
        }
    };
    json!({
        "name": name,
        "copies": anywhere,
        "regions": regions,
        "survive": policy.survive.to_string(),
        "home": policy.home,
        "needed": durability.needed,
        "wanted": durability.wanted,
    })
}
