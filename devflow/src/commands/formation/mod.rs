//! Forms a cluster from a shared list of nodes and a join secret.
//!
//! The key of the cluster's authority derives from the secret and the cluster's random id, so every
//! process issues its own certificate, and the usual mutual TLS proves that both ends have the secret.
//! A new process learns the id from the certificate of any running node.

mod decision;
mod probe;
mod rotation;
mod secret;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures_util::future::join_all;
use runtime::{RealFiles, Runtime};
use storage_node_api::ClusterId;
use storage_node_client::identity::{Authority, Role};
use storage_node_server::directory::had_log;
use storage_node_server::member::Part;

use super::cluster::party_name;
use super::identity::{self, Formation, Place};
use crate::config::{Address, Config, bulk_address};
use decision::{Decision, count_members, decide};
use probe::NodeState;
pub(super) use rotation::next_authority;
use secret::JoinSecret;

/// The pause between rounds of probes.
const PAUSE: Duration = Duration::from_millis(500);

/// The rounds after which an unchanged reason for waiting is logged again.
const ROUNDS_PER_LOG: u32 = 60;

/// A process with its `[cluster]` settings.
struct Joiner<'a> {
    data: &'a Path,
    nodes: Vec<Address>,
    secret: JoinSecret,
    /// `None` for a frontend.
    node: Option<OwnNode>,
    runtime: &'a Runtime,
    /// The region for its certificate, if one is configured.
    regions: Vec<String>,
}

struct OwnNode {
    entry: Address,
    listen: Address,
}

/// Gives a storage node's locked data directory its identity, waiting for the other nodes if needed.
pub(super) async fn prepare_node(config: &Config, runtime: &Runtime) -> anyhow::Result<Part> {
    let mut joiner = Joiner::new(config, runtime)?;
    let entry = config.cluster.own_address(&joiner.nodes)?;
    let listen = config.cluster.listen_address(&entry)?;
    joiner.regions = super::location::node_regions(config);
    joiner.node = Some(OwnNode { entry, listen });
    let creates = joiner.prepare().await?;
    let mut part = identity::node_part(&config.data)?;
    if creates {
        // With seeds, a founder that was interrupted would ask them for a cluster that none has.
        part.seeds.clear();
    }
    Ok(part)
}

/// Gives a frontend's locked data directory its identity, waiting for a node if needed.
pub(super) async fn prepare_frontend(config: &Config, runtime: &Runtime) -> anyhow::Result<()> {
    let mut joiner = Joiner::new(config, runtime)?;
    // The frontend issues its own certificate, so only the previous one binds it to a region.
    if let Ok((previous, place)) = identity::load(&config.data)
        && place.formation.is_some()
        && place.listen.is_none()
    {
        joiner.regions = Vec::from_iter(super::location::of_frontend(config, &previous)?);
    }
    joiner.prepare().await.map(drop)
}

/// Returns the authority of a cluster that formed from the configured secret.
pub(super) fn authority(
    config: &Config,
    formation: &Formation,
    runtime: &Runtime,
) -> anyhow::Result<Authority> {
    let secret = JoinSecret::read(&config.cluster)?;
    let cluster = check_secret(&secret, formation, &config.data)?;
    secret.authority(cluster, runtime.clock.now())
}

/// Returns the cluster of a data directory that joined with this secret.
fn check_secret(
    secret: &JoinSecret,
    formation: &Formation,
    data: &Path,
) -> anyhow::Result<ClusterId> {
    let cluster = formation.cluster.parse().ok();
    let cluster = cluster.context("identity/place.json has an invalid cluster id")?;
    ensure!(
        secret.fingerprint(cluster) == formation.secret_fingerprint,
        "the join secret is not the one with which {} joined cluster {cluster}; to change it, see `devflow cluster authority`",
        data.display()
    );
    Ok(cluster)
}

impl<'a> Joiner<'a> {
    fn new(config: &'a Config, runtime: &'a Runtime) -> anyhow::Result<Self> {
        Ok(Self {
            data: &config.data,
            nodes: config.cluster.nodes()?,
            secret: JoinSecret::read(&config.cluster)?,
            node: None,
            regions: config.storage.region.iter().cloned().collect(),
            runtime,
        })
    }

    /// Writes the identity, and reports whether this node is about to create the cluster.
    async fn prepare(&self) -> anyhow::Result<bool> {
        let data = self.data.display();
        let stored = self.stored_cluster().await?;
        let has_started = had_log(&RealFiles::open(self.data)?)?;
        let (cluster, founder, creates) = match stored {
            // An interrupted founder checks the others again: its data may have been lost instead.
            Some((cluster, founder)) if has_started || !founder => {
                self.check_majority(cluster).await?;
                (cluster, founder, false)
            }
            _ => match (self.wait().await?, stored) {
                (Some(running), Some((cluster, _))) if running != cluster => {
                    bail!("{data} belongs to cluster {cluster}, but the nodes run {running}")
                }
                (Some(running), _) => (running, false, false),
                (None, Some((cluster, _))) => (cluster, true, true),
                (None, None) => (ClusterId::random(&*self.runtime.random), true, true),
            },
        };
        self.save(cluster, founder)?;
        self.save_keys(founder).await?;
        if creates {
            tracing::info!(%cluster, "creating the cluster");
        } else if stored.is_none() {
            tracing::info!(%cluster, "joining the cluster");
        }
        Ok(creates)
    }

    /// Returns the directory's cluster and whether it is the founder's, or `None` if it is new.
    async fn stored_cluster(&self) -> anyhow::Result<Option<(ClusterId, bool)>> {
        let data = self.data.display();
        let Some(place) = identity::load_place(self.data)? else {
            ensure!(
                !self.data.join("node").exists(),
                "{data} holds a standalone forge, or a node without its identity/: use an empty directory"
            );
            return Ok(None);
        };
        let Some(formation) = &place.formation else {
            bail!(
                "{data} was set up by `devflow cluster init` or `join`: remove [cluster] from its configuration"
            );
        };
        ensure!(
            place.role == self.role().1,
            "{data} belongs to a {}: use an empty directory",
            place.role
        );
        let cluster = match (
            check_secret(&self.secret, formation, self.data),
            formation.cluster.parse(),
        ) {
            (Err(_), Ok(cluster)) if self.has_next_secret(cluster).await? => cluster,
            (checked, _) => checked?,
        };
        Ok(Some((cluster, place.founder)))
    }

    /// Refuses a directory that is left over from an earlier cluster on the same hosts.
    async fn check_majority(&self, own: ClusterId) -> anyhow::Result<()> {
        for (cluster, count) in count_members(&self.probe_others().await) {
            ensure!(
                cluster == own || count * 2 <= self.nodes.len(),
                "{} belongs to cluster {own}, but most nodes run {cluster}: use an empty directory",
                self.data.display()
            );
        }
        Ok(())
    }

    /// Returns the cluster to join, or `None` if this node is to create one.
    async fn wait(&self) -> anyhow::Result<Option<ClusterId>> {
        let Some(own) = &self.node else {
            return self.poll(false).await;
        };
        let listener = own.listen.bind("control").await?;
        let (nodes, secret) = (&self.nodes, &self.secret);
        tokio::select! {
            cluster = self.poll(nodes.first() == Some(&own.entry)) => cluster,
            ended = probe::respond(listener, &own.entry, nodes, secret, self.runtime) => {
                ended?;
                bail!("the control listener ended")
            }
        }
    }

    async fn poll(&self, is_first: bool) -> anyhow::Result<Option<ClusterId>> {
        let (mut logged, mut rounds) = (String::new(), 0);
        loop {
            let reason = match decide(is_first, &self.probe_others().await) {
                Decision::Join(cluster) => return Ok(Some(cluster)),
                Decision::Create => return Ok(None),
                Decision::WrongSecret(node) => bail!(
                    "the join secret is wrong: {node} runs in a cluster with another secret, or in one made by `devflow cluster init`"
                ),
                Decision::Wait(reason) => reason,
            };
            rounds += 1;
            if reason != logged || rounds == ROUNDS_PER_LOG {
                tracing::warn!("waiting for the cluster: {reason}");
                (logged, rounds) = (reason, 0);
            }
            self.runtime.clock.sleep(PAUSE).await;
        }
    }

    async fn probe_others(&self) -> Vec<(Address, NodeState)> {
        let own = self.node.as_ref().map(|own| &own.entry);
        let others = self.nodes.iter().filter(|node| Some(*node) != own);
        join_all(others.map(|node| async move {
            let state = probe::probe(node, &self.nodes, &self.secret, self.runtime).await;
            (node.clone(), state)
        }))
        .await
    }

    fn role(&self) -> (Role, &'static str) {
        match self.node {
            Some(_) => (Role::Node, "node"),
            None => (Role::Frontend, "frontend"),
        }
    }

    /// Writes a new certificate, and then the record that makes the directory a member.
    fn save(&self, cluster: ClusterId, founder: bool) -> anyhow::Result<()> {
        let (now, (role, role_name)) = (self.runtime.clock.now(), self.role());
        let authority = self.secret.authority(cluster, now)?;
        // The name stays, so that a revocation outlasts a restart.
        let name = identity::load(self.data)
            .map_or_else(|_| party_name(self.runtime), |it| it.0.peer().name.clone());
        let identity = authority.issue_in(role, &name, &self.regions, now)?;
        identity.save(&identity::directory(self.data))?;

        let node = self.node.as_ref();
        let others = self.nodes.iter();
        let others = others.filter(|entry| node.is_none_or(|own| own.entry != **entry));
        let place = Place {
            founder,
            role: role_name.to_owned(),
            seeds: others.map(ToString::to_string).collect(),
            listen: node.map(|own| own.listen.to_string()),
            bulk: node.map(|own| bulk_address(&own.listen).to_string()),
            advertise: node.map(|own| own.entry.host().to_owned()),
            formation: Some(Formation {
                cluster: cluster.to_string(),
                secret_fingerprint: self.secret.fingerprint(cluster),
            }),
        };
        identity::save_place(self.data, &place)
    }
}
