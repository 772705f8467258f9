//! The commands that decide who is in the cluster, and who gets confined content.

pub(super) mod authority;
pub(super) mod certificate;
pub(super) mod residency;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use futures_util::future::join_all;
use runtime::Runtime;
use storage_node_api::map::{ClusterMap, Members, MembersChange};
use storage_node_api::members::SeenCertificate;
use storage_node_api::order::{Command, Refusal, Reply, Request};
use storage_node_api::{NodeId, RequestId};
use storage_node_client::tier::Links;

use super::policy::propose;
use super::status::newest_map;
use crate::cli::Common;
use crate::config::Config;

const ATTEMPTS: u32 = 20;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Frontends fetch the map every 3 seconds.
const PROPAGATION: Duration = Duration::from_millis(3500);

/// Commits a change that is computed from the newest map, again if that map changes meanwhile.
pub(super) async fn change_members(
    links: &dyn Links,
    runtime: &Runtime,
    change: &(dyn Fn(Members) -> MembersChange + Sync),
) -> anyhow::Result<()> {
    for _ in 0..ATTEMPTS {
        let map = newest_map(links).await?;
        let command = Command::ChangeMembers {
            seen: map.epoch,
            change: change((*map.members).clone()),
        };
        let request = Request {
            id: RequestId::random(&*runtime.random),
            time: runtime.clock.now(),
            command,
        };
        match propose(links, &map, &request).await? {
            Reply::Refused(Refusal::MapChanged { .. }) => runtime.clock.sleep(RETRY_PAUSE).await,
            Reply::Refused(refusal) => bail!("nothing was changed: {refusal}"),
            _ => return Ok(()),
        }
    }
    bail!("the cluster map keeps changing: try again")
}

struct Cluster {
    config: Config,
    runtime: Runtime,
    links: Arc<dyn Links>,
    map: ClusterMap,
}

/// The certificate reports of the nodes.
#[derive(Default)]
struct Survey {
    /// The own certificate of each node that responded.
    nodes: BTreeMap<NodeId, SeenCertificate>,
    /// The nodes that did not.
    silent: Vec<NodeId>,
    /// The latest use of each name.
    seen: BTreeMap<String, SeenCertificate>,
}

impl Cluster {
    async fn connect(common: &Common) -> anyhow::Result<Self> {
        let (config, runtime) = (Config::load(common, None)?, Runtime::real());
        let links = super::cluster::links(&config.data, &runtime)?;
        let map = newest_map(&*links).await?;
        Ok(Self {
            config,
            runtime,
            links,
            map,
        })
    }

    /// Commits a change, waits until frontends have it, and names the nodes that do not.
    async fn change(
        &self,
        change: &(dyn Fn(Members) -> MembersChange + Sync),
    ) -> anyhow::Result<()> {
        change_members(&*self.links, &self.runtime, change).await?;
        self.runtime.clock.sleep(PROPAGATION).await;
        let maps = join_all(
            self.map
                .nodes
                .iter()
                .map(async |it| self.links.node(it).map().await),
        )
        .await;
        for (node, map) in self.map.nodes.iter().zip(maps) {
            if !map.is_ok_and(|it| it.epoch > self.map.epoch) {
                eprintln!(
                    "warning: node {} has not confirmed the change; it applies there when the node catches up",
                    node.id
                );
            }
        }
        Ok(())
    }

    async fn survey(&self) -> Survey {
        let reports = join_all(
            self.map
                .nodes
                .iter()
                .map(async |it| self.links.node(it).certificates().await),
        )
        .await;
        let (mut survey, mut all) = (Survey::default(), Vec::new());
        for (node, report) in self.map.nodes.iter().zip(reports) {
            let report = report.unwrap_or_default();
            match report.first() {
                Some(own) => drop(survey.nodes.insert(node.id, own.clone())),
                None => survey.silent.push(node.id),
            }
            all.extend(report);
        }
        all.sort_by_key(|it| (it.is_connected, it.connected));
        survey.seen = all.into_iter().map(|it| (it.name.clone(), it)).collect();
        survey
    }
}

impl Survey {
    /// Names the connected processes that meet a condition.
    fn connected(&self, condition: &dyn Fn(&SeenCertificate) -> bool) -> String {
        let found = self
            .seen
            .values()
            .filter(|it| it.is_connected && condition(it));
        Vec::from_iter(found.map(|it| format!("{} {} at {}", it.role, it.name, it.address)))
            .join(", ")
    }
}
