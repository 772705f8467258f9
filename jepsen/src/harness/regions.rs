//! A cluster with a home region and a remote one, on a network of our own.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::ensure;
use rand::Rng;

use super::{ADMINISTRATOR, Cluster, Layout, PASSWORD, Postgres};
use crate::network::{Link, Network};

/// The round trip between two regions.
pub const ROUND_TRIP: Duration = Duration::from_millis(120);
/// The frontend at home.
pub const HOME: usize = 0;
/// The remote frontend with exact reads.
pub const EXACT: usize = 1;
/// The remote frontend with bounded reads, and on SQLite with offline reads.
pub const BOUNDED: usize = 2;
const SETTLE_TIMEOUT: Duration = Duration::from_secs(180);

/// The shape of a cluster. Its regions are `home`, `remote` and any others.
#[derive(Clone, Copy, Debug)]
pub struct Topology {
    /// The region of each node. The first three vote, and each has a copy of all content.
    pub nodes: &'static [&'static str],
    /// Whether there are the two remote frontends.
    pub has_remote_frontends: bool,
    /// Whether the metadata is in PostgreSQL, with a standby in the remote region.
    pub postgres: bool,
    /// The `local_reads_seconds` of each frontend.
    pub local_reads: [u64; 3],
    /// The `offline_reads_seconds` of the last. A read that a cut interrupts can take 10 seconds of it.
    pub offline_reads: u64,
    /// Whether a frontend sends a node its own copy when that node is slow to fetch one from a neighbour.
    pub resends_late_copies: bool,
}

impl Default for Topology {
    fn default() -> Self {
        Self {
            nodes: &["home", "home", "home", "remote"],
            has_remote_frontends: true,
            postgres: false,
            local_reads: [0, 0, 2],
            offline_reads: 18,
            resends_late_copies: true,
        }
    }
}

impl Topology {
    fn variables(
        &self,
        host: usize,
        region: &str,
        databases: &[Postgres],
    ) -> Vec<(String, String)> {
        let mut settings = vec![
            ("NODE__REGION", region.to_owned()),
            ("STORAGE__REGION", region.to_owned()),
            ("NODE__RAFT__PROFILE", "distant".to_owned()),
            ("CI__ACTIONS_UPSTREAM", String::new()),
        ];
        if let Some(frontend) = host.checked_sub(self.nodes.len()) {
            if !self.resends_late_copies {
                settings.push(("STORAGE__PATIENCE", "2m".to_owned()));
                settings.push(("STORAGE__DEADLINE", "4m".to_owned()));
            }
            let offline = if frontend == BOUNDED && !self.postgres {
                self.offline_reads
            } else {
                0
            };
            settings.push((
                "FRONTEND__LOCAL_READS_SECONDS",
                self.local_reads[frontend].to_string(),
            ));
            settings.push(("FRONTEND__OFFLINE_READS_SECONDS", offline.to_string()));
            settings.extend(databases.first().map(|it| ("DATABASE__URL", it.url())));
            let standby = databases.get(1).filter(|_| frontend != HOME);
            settings.extend(standby.map(|it| ("DATABASE__STANDBY_URL", it.url())));
        }
        settings
            .into_iter()
            .map(|(name, value)| (format!("DEVFLOW_{name}"), value))
            .collect()
    }
}

/// A running cluster. Its clients are near every frontend.
#[derive(Debug)]
pub struct Regions {
    /// Its processes.
    pub cluster: Cluster,
    /// The primary and the standby, on the hosts of the first two frontends; empty on SQLite.
    pub databases: Vec<Postgres>,
    /// The hosts of the nodes, then of the frontends, then of the clients.
    pub network: Network,
    hosts: Vec<&'static str>,
    directory: PathBuf,
}

impl Regions {
    /// Starts a cluster and runs `work` in its network.
    pub fn with<T: Send>(
        directory: &Path,
        topology: Topology,
        work: impl FnOnce(&mut Self) -> anyhow::Result<T> + Send,
    ) -> anyhow::Result<T> {
        let run = || work(&mut Self::start(directory, topology)?);
        thread::scope(|scope| scope.spawn(run).join())
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    fn start(directory: &Path, topology: Topology) -> anyhow::Result<Self> {
        let (nodes, hosts) = (
            topology.nodes.len(),
            [topology.nodes, &["home", "remote", "remote"]].concat(),
        );
        let network = Network::start(hosts.len() + 1)?;
        let mut databases: Vec<Postgres> = Vec::new();
        for frontend in
            (HOME..=usize::from(topology.has_remote_frontends)).filter(|_| topology.postgres)
        {
            let host = network.host(nodes + frontend)?;
            host.enter()?;
            let address = (host.address(), 5432).into();
            databases.push(match databases.first() {
                None => Postgres::start(address, directory)?,
                Some(primary) => primary.start_standby(address)?,
            });
        }
        network.host(hosts.len())?.enter()?;
        let mut layout = Layout::default();
        for (host, region) in hosts.iter().enumerate() {
            layout.hosts.push(Arc::clone(network.host(host)?));
            layout
                .variables
                .push(topology.variables(host, region, &databases));
        }
        let mut cluster = Cluster::start_as(directory, nodes, 0, layout)?;
        set_policies(&cluster, topology.nodes)?;
        for _ in 0..if topology.has_remote_frontends { 3 } else { 1 } {
            cluster.add_frontend()?;
        }
        let regions = Self {
            cluster,
            databases,
            network,
            hosts,
            directory: directory.to_owned(),
        };
        regions.set_round_trip(ROUND_TRIP);
        Ok(regions)
    }

    /// Restores all links between regions, with this round trip.
    pub fn set_round_trip(&self, round_trip: Duration) {
        self.set_links(
            Link {
                delay: round_trip / 2,
                ..Link::default()
            },
            |_| true,
        );
    }

    /// Cuts the remote region off.
    pub fn cut(&self) {
        self.set_links(Link::cut(), |host| self.hosts[host] == "remote");
    }

    /// Changes the links between the chosen hosts and other regions.
    pub fn set_links(&self, link: Link, is_chosen: impl Fn(usize) -> bool) {
        for (from, region) in self
            .hosts
            .iter()
            .enumerate()
            .filter(|(host, _)| is_chosen(*host))
        {
            for to in (0..self.hosts.len()).filter(|to| self.hosts[*to] != *region) {
                self.network.set(from, to, link);
                self.network.set(to, from, link);
            }
        }
    }

    /// Uploads a file through one frontend, and downloads it at once through another. Returns how often its bytes
    /// have crossed regions when every node has its copy.
    #[expect(clippy::cast_precision_loss, reason = "a ratio")]
    pub fn crossings_of_upload(
        &self,
        bytes: usize,
        uploader: usize,
        downloader: usize,
    ) -> anyhow::Result<f64> {
        let (mut content, file) = (vec![0; bytes], self.directory.join("upload"));
        rand::rng().fill_bytes(&mut content);
        fs::write(&file, &content)?;
        let path = format!(
            "/api/packages/{ADMINISTRATOR}/generic/data/{}/file",
            rand::random::<u32>()
        );
        let curl = |frontend, options: &[&str]| {
            let mut curl = Command::new("curl");
            curl.args([
                "-sSf",
                "-m300",
                "-u",
                &format!("{ADMINISTRATOR}:{PASSWORD}"),
            ])
            .args(options);
            let output = curl
                .current_dir(&self.directory)
                .arg(self.cluster.base(frontend)? + &path)
                .output()?;
            ensure!(
                output.status.success(),
                "{}",
                String::from_utf8_lossy(&output.stderr)
            );
            Ok(output.stdout)
        };
        let before = self.network.delayed_bytes();
        curl(uploader, &["-T", "upload"])?;
        ensure!(
            curl(downloader, &[])? == content,
            "the download differs from the upload"
        );
        self.cluster.wait_until_verified(SETTLE_TIMEOUT)?;
        Ok((self.network.delayed_bytes() - before) as f64 / bytes as f64)
    }
}

fn set_policies(cluster: &Cluster, nodes: &[&str]) -> anyhow::Result<()> {
    let survive = if nodes[0] == nodes[1] {
        "node"
    } else {
        "region"
    };
    for (policy, nodes) in [("policy", nodes), ("order", &nodes[..3])] {
        let shares = Vec::from_iter(
            nodes
                .chunk_by(PartialEq::eq)
                .map(|it| format!("--region={}={}", it[0], it.len())),
        );
        let mut words = vec![policy, "set", "--survive", survive, "--home", "home"];
        words.extend(shares.iter().map(String::as_str));
        cluster.operator().cluster(&words)?;
    }
    let at_home = nodes.iter().filter(|it| **it == "home").count();
    let settled = cluster.operator().wait_until(SETTLE_TIMEOUT, |status| {
        for group in status.nodes.iter().flat_map(|node| &node.groups) {
            let leader = group.leader.and_then(|id| cluster.position_of(id));
            ensure!(
                group.voters.len() == 3 && leader.is_some_and(|it| it < at_home),
                "group {} has not moved",
                group.group
            );
        }
        status.ensure_complete()
    });
    settled.map(drop)
}
