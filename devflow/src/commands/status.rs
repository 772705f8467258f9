//! `devflow cluster status`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::future::join_all;
use runtime::Runtime;
use serde_json::{Value, json};
use storage_node_api::collect::{Amount, CollectOrder, CollectReport};
use storage_node_api::freshness::MAX_LAG;
use storage_node_api::health::HealthReport;
use storage_node_api::map::{ClusterMap, METADATA_GROUP, Node};
use storage_node_api::node::NodeStatus;
use storage_node_api::rebuild::{RebuildOrder, RebuildReport};
use storage_node_api::scrub::{Faults, ScrubOrder, ScrubReport};
use storage_node_api::{GroupId, NodeId, Timestamp};
use storage_node_client::tier::Links;
use storage_node_server::start::{Contradiction, Location};

use super::collect::{self, Output};
use super::health;
use super::holds::Holds;
use super::progress::Progress;
use super::rebuild;
use super::scrub::{faults, progress};
use super::slots;
use super::verdict::{Verdict, newest_replicas};

/// Prints the status of every node in the cluster map.
pub(super) async fn show(
    links: &dyn Links,
    runtime: &Runtime,
    as_json: bool,
    out: Output<'_>,
) -> anyhow::Result<()> {
    let map = newest_map(links).await?;
    let now = runtime.clock.now();
    let requests = map.nodes.iter().map(|node| NodeReport::fetch(links, node));
    let (members, holds, mut nodes) = tokio::join!(
        Progress::ask(links, &map),
        Holds::ask(links, &map, now),
        join_all(requests)
    );
    let statuses: Vec<_> = nodes
        .iter()
        .filter_map(|node| node.status.as_ref())
        .collect();
    let stuck = without_quorum(&statuses);
    let problems = nodes.iter().flat_map(NodeReport::problems).collect();
    let verdict = Verdict::new(&map, &statuses, problems);
    if as_json {
        join_all(nodes.iter_mut().map(|node| node.add_sql_hash(links))).await;
        let nodes: Vec<Value> = nodes.iter().map(|report| report.json(&members)).collect();
        out.say(
            &json!({
                "verdict": verdict.state(),
                "summary": verdict.to_string(),
                "problems": verdict.problems,
                "survives_node_loss": verdict.survives_node_loss(),
                "critical_nodes": verdict.critical_nodes.iter().map(|id| id.0).collect::<Vec<_>>(),
                "cluster": map.cluster.to_string(),
                "epoch": map.epoch.0,
                "machine_version": map.machine_version,
                "nodes": nodes,
                "without_quorum": stuck.iter().map(|(group, _, _)| group.0).collect::<Vec<_>>(),
                "backups": holds.json(),
            })
            .to_string(),
        );
    } else {
        out.say(&verdict.to_string());
        out.say(&format!(
            "cluster {}, map epoch {}, machine version {}",
            map.cluster, map.epoch, map.machine_version
        ));
        let lines = [slots::moving(&map), holds.line(now)];
        lines.into_iter().flatten().for_each(|line| out.say(&line));
        for report in &nodes {
            report.print(&members, now, out);
        }
        for (group, answering, voters) in &stuck {
            out.say(&format!(
                "group {group}  NO QUORUM: {answering} of {voters} voters answer"
            ));
        }
    }
    ensure!(
        stuck.is_empty(),
        "{} groups have no quorum and accept no writes: start the nodes that are down",
        stuck.len()
    );
    Ok(())
}

/// Groups of whose voters no majority answers, with how many do and how many there are.
fn without_quorum(statuses: &[&NodeStatus]) -> Vec<(GroupId, usize, usize)> {
    let counted = newest_replicas(statuses).into_values().map(|group| {
        let answers = |voter: &&NodeId| statuses.iter().any(|status| status.id == **voter);
        let answering = group.voters.iter().filter(answers).count();
        (group.group, answering, group.voters.len())
    });
    counted
        .filter(|(_, answering, voters)| answering * 2 <= *voters)
        .collect()
}

/// The reports of one node; each is missing if the node did not respond.
pub(super) struct NodeReport<'a> {
    node: &'a Node,
    pub(super) status: Option<NodeStatus>,
    /// Whether `status` holds the hash of the SQL state.
    has_sql_hash: bool,
    scrub: Option<ScrubReport>,
    collected: Option<CollectReport>,
    health: Option<HealthReport>,
    rebuild: Option<RebuildReport>,
    lags: BTreeMap<GroupId, Duration>,
    contradiction: Option<Contradiction>,
}

impl<'a> NodeReport<'a> {
    pub(super) async fn fetch(links: &dyn Links, node: &'a Node) -> Self {
        let link = links.node(node);
        let (status, scrub, collected, health, rebuild, lags, contradiction) = futures_util::join!(
            link.status(),
            link.scrub(ScrubOrder::Look),
            link.collect(CollectOrder::Look),
            link.health(),
            link.rebuild(RebuildOrder::Look),
            link.lags(),
            check_region(links, node),
        );
        Self {
            node,
            status: status.ok(),
            has_sql_hash: false,
            scrub: scrub.ok(),
            collected: collected.ok(),
            health: health.ok(),
            rebuild: rebuild.ok(),
            lags: lags.into_iter().flatten().collect(),
            contradiction,
        }
    }

    /// Returns the greatest lag of its replicas, if it reports any.
    pub(super) fn lag(&self) -> Option<Duration> {
        self.lags.values().copied().max()
    }

    /// Waits as long as any call may take, because scripts compare these hashes. It stays `null` only
    /// if the call fails.
    async fn add_sql_hash(&mut self, links: &dyn Links) {
        if self.status.is_some()
            && let Ok(status) = links.node(self.node).status_with_sql_hash().await
        {
            (self.status, self.has_sql_hash) = (Some(status), true);
        }
    }

    /// Returns the faults that the node reports besides its status.
    pub(super) fn problems(&self) -> Vec<String> {
        let scrub = self.scrub.as_ref();
        let faults = [
            (scrub.is_some_and(|scrub| scrub.lost > 0), "has lost chunks"),
            (
                scrub.is_some_and(|scrub| !scrub.replicas.is_empty()),
                "has damaged replicas",
            ),
            (
                self.rebuild
                    .as_ref()
                    .is_some_and(|rebuild| !rebuild.pending.is_empty()),
                "is rebuilding replicas",
            ),
            (
                self.health
                    .as_ref()
                    .is_some_and(|health| health.slow.is_some()),
                "is slow",
            ),
        ];
        let lag = self.lag().filter(|lag| *lag >= MAX_LAG);
        let present = faults.into_iter().filter(|(is_present, _)| *is_present);
        present
            .map(|(_, fault)| format!("node {} {fault}", self.node.id))
            .chain(lag.map(|lag| format!("node {} lags by {} s", self.node.id, lag.as_secs())))
            .chain(self.contradiction.as_ref().map(|it| it.problem.clone()))
            .collect()
    }

    fn json(&self, members: &Progress) -> Value {
        fn or_null<T>(report: Option<&T>, json: impl FnOnce(&T) -> Value) -> Value {
            report.map_or(Value::Null, json)
        }
        let mut json = to_json(self);
        json["region"] = json!(self.node.region);
        json["zone"] = json!(self.node.zone);
        json["health"] = or_null(self.health.as_ref(), health::to_json);
        json["rebuild"] = or_null(self.rebuild.as_ref(), rebuild::to_json);
        json["members"] = members.json(self.node.id);
        json["scrub"] = or_null(self.scrub.as_ref(), scrub_to_json);
        json["collect"] = or_null(self.collected.as_ref(), collect_to_json);
        json
    }

    fn print(&self, members: &Progress, now: Timestamp, out: Output<'_>) {
        match &self.status {
            None => out.say(&format!(
                "node {}  {}  does not answer",
                self.node.id, self.node.control
            )),
            Some(status) => print(self, status, members.is_whole(self.node.id), out),
        }
        let Node { region, zone, .. } = self.node;
        out.say(&format!("  location   region {region}, zone {zone}"));
        if let Some(contradiction) = &self.contradiction {
            out.say(&format!("  location   {contradiction}"));
        }
        out.say(&format!("  members    {}", members.line(self.node.id)));
        if let Some(report) = &self.health {
            out.say(&format!("  health     {}", health::line(report)));
        }
        for line in self.rebuild.iter().flat_map(rebuild::lines) {
            out.say(&format!("  rebuild    {line}"));
        }
        if let Some(scrub) = &self.scrub {
            print_scrub(scrub, now, out);
        }
        if let Some(report) = &self.collected {
            out.say(&format!("  collect    {}", collect::line(report)));
        }
    }
}

/// Compares a running node's certificate with its region in the map.
pub(super) async fn check_region(links: &dyn Links, node: &Node) -> Option<Contradiction> {
    let certificates = links.node(node).certificates().await.ok()?;
    let location = Location {
        certified: certificates.into_iter().next()?.regions,
        ..Location::default()
    };
    location.check(node).err()
}

/// The newest map that any seed knows.
pub(super) async fn newest_map(links: &dyn Links) -> anyhow::Result<ClusterMap> {
    let maps = join_all(links.seeds().iter().map(|seed| seed.map())).await;
    let newest = maps
        .into_iter()
        .flatten()
        .max_by_key(|map| (map.epoch, map.generation));
    newest.context("no node of the cluster answered: check that the nodes are running and that their names resolve, and that this directory's certificate is not revoked")
}

fn print(report: &NodeReport<'_>, status: &NodeStatus, is_whole: bool, out: Output<'_>) {
    let address = &report.node.control;
    let missing = match status.missing_chunks {
        Some(0) if is_whole => "lacks none".to_owned(),
        None | Some(0) => "has yet to count what it lacks".to_owned(),
        Some(missing) => format!("lacks {missing}"),
    };
    out.say(&format!(
        "node {}  {address}  {} chunks, {} MiB, {missing}, {} corrupt; {} MiB free",
        status.id,
        status.chunks,
        status.chunk_bytes >> 20,
        status.corrupt_chunks,
        status.available_bytes >> 20,
    ));
    for group in &status.groups {
        let leader = group
            .leader
            .map_or("no leader".to_owned(), |id| format!("leader {id}"));
        let lag = report
            .lags
            .get(&group.group)
            .map_or("unknown".to_owned(), |lag| format!("{} s", lag.as_secs()));
        out.say(&format!(
            "  group {:<4} {leader}, term {}, applied {} of {}, {} voters, lag {lag}",
            group.group,
            group.term,
            group.applied,
            group.committed,
            group.voters.len()
        ));
    }
}

fn print_scrub(scrub: &ScrubReport, now: Timestamp, out: Output<'_>) {
    let last = match scrub.last_full_pass {
        Some(last) => format!("last full pass {} h ago", now.since(last).as_secs() / 3600),
        None => "no full pass yet".to_owned(),
    };
    let pass = if scrub.running {
        format!("under way, {}, {last}", progress(scrub))
    } else {
        last
    };
    out.say(&format!(
        "  scrub      {pass}; found {}; {} quarantined, being replaced, {} on no other node, {} replaced; {} chunks belong elsewhere",
        faults(&scrub.faults, &Faults::default()),
        scrub.quarantined.saturating_sub(scrub.lost),
        scrub.lost,
        scrub.repaired,
        scrub.surplus,
    ));
    for fault in &scrub.replicas {
        out.say(&format!("  group {:<4} {}", fault.group, fault.reason));
    }
}

fn collect_to_json(report: &CollectReport) -> Value {
    let amount = |amount: Amount| json!({"chunks": amount.chunks, "bytes": amount.bytes});
    json!({
        "generation": report.generation.0,
        "started_in": report.started_in.map(|generation| generation.0),
        "swept": report.swept.map(|generation| generation.0),
        "live": amount(report.live),
        "dead": amount(report.dead),
        "extra": amount(report.extra),
        "unconfirmed": amount(report.unconfirmed),
        "dropped": amount(report.dropped),
        "volumes_removed": report.volumes,
        "given_back_bytes": report.given_back,
    })
}

fn scrub_to_json(scrub: &ScrubReport) -> Value {
    let kinds = scrub.faults.by_kind();
    let faults = kinds.map(|(kind, found)| (kind.to_owned(), Value::from(found)));
    let replicas: Vec<Value> = scrub
        .replicas
        .iter()
        .map(|fault| json!({"group": fault.group.0, "reason": fault.reason}))
        .collect();
    json!({
        "running": scrub.running,
        "read_bytes": scrub.read_bytes,
        "total_bytes": scrub.total_bytes,
        "last_full_pass": scrub.last_full_pass.map(Timestamp::seconds),
        "faults": Value::Object(faults.into_iter().collect()),
        "quarantined": scrub.quarantined,
        "lost": scrub.lost,
        "repaired": scrub.repaired,
        "surplus": scrub.surplus,
        "unindexed": scrub.unindexed,
        "replicas": replicas,
    })
}

fn to_json(report: &NodeReport<'_>) -> Value {
    let (id, has_sql_hash) = (report.node.id.0, report.has_sql_hash);
    let Some(status) = &report.status else {
        return json!({"id": id, "reachable": false, "missing_chunks": null, "groups": []});
    };
    let groups: Vec<Value> = status
        .groups
        .iter()
        .map(|group| {
            let hash: String = group
                .state_hash
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect();
            json!({
                "group": group.group.0,
                "leader": group.leader.map(|leader| leader.0),
                "term": group.term,
                "applied": group.applied,
                "committed": group.committed,
                "lag_seconds": report.lags.get(&group.group).map(Duration::as_secs),
                "voters": group.voters.iter().map(|voter| voter.0).collect::<Vec<_>>(),
                "state_hash": (has_sql_hash || group.group != METADATA_GROUP).then_some(hash),
            })
        })
        .collect();
    json!({
        "id": id,
        "reachable": true,
        "chunks": status.chunks,
        "chunk_bytes": status.chunk_bytes,
        "missing_chunks": status.missing_chunks,
        "corrupt_chunks": status.corrupt_chunks,
        "available_bytes": status.available_bytes,
        "groups": groups,
    })
}
