//! The `[cluster]` settings, which all processes of a cluster share.

use std::collections::BTreeSet;
use std::net::UdpSocket;
use std::path::PathBuf;

use anyhow::{Context, anyhow, bail, ensure};
use platform_outbound::Password;
use serde::Deserialize;
use storage_node_api::limits::MAX_NODES;

use super::text::read_password;
use super::{Address, parse_host};

/// The control port of a node that is listed without one.
const DEFAULT_PORT: u16 = 7000;

/// The shortest join secret. Anyone who reaches a node can test guesses against its certificate.
const MIN_SECRET_CHARACTERS: usize = 32;

/// Fewer different characters than this are a placeholder, not a random secret.
const MIN_SECRET_VARIETY: usize = 8;

/// A cluster that forms without invitations.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ClusterConfig {
    /// The storage nodes' control addresses. The first one creates the cluster.
    nodes: Option<NodeList>,
    join_secret: Option<Password>,
    pub(crate) join_secret_file: Option<PathBuf>,
    /// This node's entry in `nodes`, if the machine's name or address does not select it.
    pub(crate) advertise: Option<String>,
    /// The host that a node listens on.
    listen: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "expected a list of HOST or HOST:PORT")]
enum NodeList {
    List(Vec<String>),
    Text(String),
}

impl ClusterConfig {
    /// Returns settings that have only a join secret.
    pub(crate) fn with_secret_file(file: PathBuf) -> Self {
        Self {
            join_secret_file: Some(file),
            ..Self::default()
        }
    }

    /// Reports whether any setting of the section is given.
    pub(crate) fn is_set(&self) -> bool {
        self.nodes.is_some()
            || self.join_secret.is_some()
            || self.join_secret_file.is_some()
            || self.advertise.is_some()
            || self.listen.is_some()
    }

    /// Returns the control addresses of the nodes, of which there is at least one.
    pub(crate) fn nodes(&self) -> anyhow::Result<Vec<Address>> {
        let entries: Vec<&str> = match &self.nodes {
            Some(NodeList::List(list)) => list.iter().map(|entry| entry.trim()).collect(),
            Some(NodeList::Text(text)) => text.split(',').map(str::trim).collect(),
            None => Vec::new(),
        };
        let (mut nodes, mut used) = (Vec::new(), BTreeSet::new());
        for entry in entries.into_iter().filter(|entry| !entry.is_empty()) {
            let node = parse_node(entry).map_err(|error| anyhow!("cluster.nodes: {error}"))?;
            for address in [node.clone(), bulk_address(&node)] {
                ensure!(
                    used.insert(address.to_string()),
                    "cluster.nodes uses {address} twice: each node takes its port and the next one"
                );
            }
            nodes.push(node);
        }
        ensure!(
            (1..=MAX_NODES).contains(&nodes.len()),
            "cluster.nodes must list 1 to {MAX_NODES} storage nodes, as HOST or HOST:PORT"
        );
        Ok(nodes)
    }

    /// Reads the join secret. Errors never contain it.
    pub(crate) fn read_secret(&self) -> anyhow::Result<Password> {
        const HINT: &str = "generate one with `openssl rand -hex 32`";
        let (value, file) = (self.join_secret.clone(), self.join_secret_file.as_deref());
        let Some(Password(text)) = read_password("cluster.join_secret", value, file)? else {
            bail!("set cluster.join_secret_file or DEVFLOW_CLUSTER__JOIN_SECRET; {HINT}");
        };
        let secret = text.trim();
        ensure!(
            secret.chars().count() >= MIN_SECRET_CHARACTERS,
            "the join secret is shorter than {MIN_SECRET_CHARACTERS} characters; {HINT}"
        );
        ensure!(
            BTreeSet::from_iter(secret.chars()).len() >= MIN_SECRET_VARIETY,
            "the join secret is not random; {HINT}"
        );
        Ok(Password(secret.to_owned()))
    }

    /// Returns this node's entry in `nodes`.
    pub(crate) fn own_address(&self, nodes: &[Address]) -> anyhow::Result<Address> {
        let name = self.advertise.clone().unwrap_or_else(|| {
            std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default()
        });
        let name = name.trim();
        let mut entries = entries_named(nodes, name);
        if entries.is_empty() && self.advertise.is_none() {
            let is_local = |node: &&Address| node.ip().is_some_and(is_local);
            entries = nodes.iter().filter(is_local).collect();
        }
        let problem = match entries[..] {
            [own] => return Ok(own.clone()),
            [] => "no entry",
            _ => "several entries",
        };
        bail!(
            "cluster.nodes has {problem} for {name:?}: name this node's entry with --advertise HOST[:PORT]"
        )
    }

    /// Returns the control address that the node with this entry listens on.
    pub(crate) fn listen_address(&self, own: &Address) -> anyhow::Result<Address> {
        Ok(match &self.listen {
            Some(host) => {
                let host = parse_host(host.trim()).map_err(anyhow::Error::msg);
                own.with_host(&host.context("cluster.listen")?)
            }
            // A name may not resolve yet, or on the machine itself to a loopback address.
            None if own.ip().is_none() && !own.is_localhost() => own.with_host("0.0.0.0"),
            None => own.clone(),
        })
    }
}

/// Returns the bulk address of a node with this control address.
pub(crate) fn bulk_address(control: &Address) -> Address {
    control.with_port(control.port().saturating_add(1))
}

fn is_local(ip: std::net::IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

fn parse_node(text: &str) -> Result<Address, String> {
    let node = match parse_host(text) {
        Ok(host) => format!("{host}:{DEFAULT_PORT}").parse()?,
        Err(_) => Address::parse_peer(text)?,
    };
    if node.is_unspecified() || !(1..u16::MAX).contains(&node.port()) {
        return Err(format!("other processes cannot reach {text:?}"));
    }
    Ok(node)
}

/// Returns the entries with this address or host, or else those that only add or omit a domain.
fn entries_named<'a>(nodes: &'a [Address], name: &str) -> Vec<&'a Address> {
    let Ok(host) = parse_host(name) else {
        let address = Address::parse_peer(name).ok();
        return Vec::from_iter(nodes.iter().find(|node| Some(*node) == address.as_ref()));
    };
    let exact = Vec::from_iter(nodes.iter().filter(|node| node.host() == host));
    if !exact.is_empty() {
        return exact;
    }
    let extends = |long: &str, short: &str| long.starts_with(&format!("{short}."));
    let names = nodes.iter().filter(|node| node.ip().is_none());
    Vec::from_iter(names.filter(|node| extends(node.host(), &host) || extends(&host, node.host())))
}

#[cfg(test)]
mod tests {
    use super::{ClusterConfig, NodeList};

    fn config(nodes: &str, advertise: Option<&str>) -> ClusterConfig {
        ClusterConfig {
            nodes: Some(NodeList::Text(nodes.to_owned())),
            advertise: advertise.map(str::to_owned),
            ..ClusterConfig::default()
        }
    }

    #[test]
    fn a_node_finds_its_entry_and_the_address_to_listen_on() {
        let nodes = "N1.example.org, n10.example.org:7100, n2, ::1, 127.0.0.1, 127.0.0.1:7002,";
        for (name, expected) in [
            ("n1", Ok("n1.example.org:7000 on 0.0.0.0:7000")),
            ("N10", Ok("n10.example.org:7100 on 0.0.0.0:7100")),
            ("n2.example.org", Ok("n2:7000 on 0.0.0.0:7000")),
            ("::1", Ok("[::1]:7000 on [::1]:7000")),
            ("127.0.0.1:7002", Ok("127.0.0.1:7002 on 127.0.0.1:7002")),
            ("127.0.0.1", Err("several entries")),
            ("n1.example.com", Err("no entry")),
            ("127", Err("no entry")),
        ] {
            let config = config(nodes, Some(name));
            match (config.own_address(&config.nodes().unwrap()), expected) {
                (Ok(own), Ok(expected)) => {
                    let listen = config.listen_address(&own).unwrap();
                    assert_eq!(format!("{own} on {listen}"), expected);
                }
                (Err(error), Err(expected)) => assert!(error.to_string().contains(expected)),
                (own, _) => panic!("{name}: {own:?}"),
            }
        }
        let config = config("a.invalid, 127.0.0.1", None);
        let own = config.own_address(&config.nodes().unwrap()).unwrap();
        assert_eq!(own.to_string(), "127.0.0.1:7000");
    }

    #[test]
    fn unusable_lists_are_refused() {
        for (nodes, expected) in [
            ("", "must list 1 to"),
            ("a, A:7000", "a:7000 twice"),
            ("a:7000, a:7001", "a:7001 twice"),
            ("a:0", "cannot reach"),
            ("a:65535", "cannot reach"),
            ("0.0.0.0", "cannot reach"),
            (":7000", "has no host"),
            ("http://a", "not an address"),
        ] {
            let error = config(nodes, None).nodes().unwrap_err().to_string();
            assert!(error.contains(expected), "{nodes}: {error}");
        }
    }
}
