//! Connects to the control and bulk ports of every node.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Context;
use futures_util::future::join_all;
use runtime::RealFiles;
use storage_node_api::NodeId;
use storage_node_api::map::{self, ClusterMap};
use storage_node_client::identity::{Identity, Protocol};
use storage_node_client::tier::{Links, check_versions};
use storage_node_server::directory::NodeRecord;

use super::report::{Check, Report};
use super::{Role, Subject, clocks, location};
use crate::commands::{cluster, identity};

const FIX: &str = "start that node, and check its host name, firewall and certificate";

/// Checks all nodes and their clocks. Returns links to the cluster if any node responds.
pub(super) async fn check(
    subject: &Subject,
    identity: &Identity,
    report: &mut Report,
) -> Option<Arc<dyn Links>> {
    let links = match cluster::links(&subject.config.data, &subject.runtime) {
        Ok(links) => links,
        Err(error) => {
            report.fail(Check::Peers, error, "correct identity/place.json");
            return None;
        }
    };
    let (map, own) = (newest_map(subject, &*links).await, own_node(subject));
    location::check(
        subject,
        identity,
        own,
        map.as_ref().map(|it| (it, &*links)),
        report,
    )
    .await;
    let Some(map) = map else {
        check_known_addresses(subject, identity, report).await;
        return None;
    };
    let stopped = own.filter(|_| !subject.is_running);
    if let Err(older) = check_versions(&map.nodes, stopped, &*links, &*subject.runtime.clock).await
    {
        report.fail(Check::Peers, older, "follow the steps in docs/upgrading.md");
        return None;
    }
    let probes = map
        .nodes
        .iter()
        .map(|node| probe(subject, identity, &*links, node));
    for (node, [control, bulk]) in map.nodes.iter().zip(join_all(probes).await) {
        let id = node.id;
        if Some(id) == stopped {
            report.skip(
                Check::Peers,
                format!("node {id} is this node, and is stopped"),
            );
            continue;
        }
        let responds = control.is_ok();
        let faults = Vec::from_iter([control.err(), bulk.err()].into_iter().flatten());
        if faults.is_empty() {
            let message = format!("node {id} responds at {} and {}", node.control, node.bulk);
            report.pass(Check::Peers, message);
        }
        for fault in faults {
            report.fail(Check::Peers, format!("node {id}: {fault:#}"), FIX);
        }
        if responds {
            clocks::check_node(subject, id, &*links.node(node), report).await;
        }
    }
    Some(links)
}

async fn newest_map(subject: &Subject, links: &dyn Links) -> Option<ClusterMap> {
    let seeds = links.seeds();
    let maps = join_all(seeds.iter().map(|seed| subject.in_time(seed.map()))).await;
    maps.into_iter().flatten().max_by_key(|map| map.epoch)
}

/// Returns the id of the directory's own node.
fn own_node(subject: &Subject) -> Option<NodeId> {
    let files = RealFiles::open(&subject.config.data).ok()?;
    let record = NodeRecord::load(&files).ok()??;
    record.node
}

async fn probe(
    subject: &Subject,
    identity: &Identity,
    links: &dyn Links,
    node: &map::Node,
) -> [anyhow::Result<()>; 2] {
    let control = async {
        connect(subject, identity, Protocol::Control, &node.control).await?;
        // This also fails if another node has taken the address.
        let link = links.node(node);
        subject.in_time(link.status()).await.map(drop)
    };
    let bulk = connect(subject, identity, Protocol::Bulk, &node.bulk);
    tokio::join!(control, bulk).into()
}

/// Completes a TLS handshake, which only a node of this cluster can.
async fn connect(
    subject: &Subject,
    identity: &Identity,
    protocol: Protocol,
    address: &str,
) -> anyhow::Result<()> {
    let port = match protocol {
        Protocol::Control => "control",
        Protocol::Bulk => "bulk",
    };
    let connector = identity.connector(protocol, subject.runtime.clock.clone())?;
    let connected = subject.in_time(connector.connect(address)).await;
    connected
        .map(drop)
        .with_context(|| format!("connect to the {port} port {address}"))
}

/// Explains why no node has sent the cluster map.
async fn check_known_addresses(subject: &Subject, identity: &Identity, report: &mut Report) {
    let place = match identity::load(&subject.config.data) {
        Ok((_, place)) => place,
        Err(error) => return report.fail(Check::Peers, error, "correct identity/place.json"),
    };
    let mut addresses = BTreeSet::from_iter(place.known_nodes());
    if subject.role == Role::Node && !subject.is_running {
        addresses.retain(|address| Some(address) != place.control_address().as_ref());
    }
    if addresses.is_empty() {
        return report.skip(Check::Peers, "no other node is known");
    }
    let connects = addresses
        .iter()
        .map(|address| connect(subject, identity, Protocol::Control, address));
    for (address, connected) in addresses.iter().zip(join_all(connects).await) {
        match connected {
            Err(error) => report.fail(Check::Peers, error, FIX),
            Ok(()) => {
                let message = format!("{address} completes a handshake but sends no cluster map");
                let fix = "read that node's log, and compare its clock with this machine's";
                report.fail(Check::Peers, message, fix);
            }
        }
    }
}
