//! What a cluster of many groups costs while nobody asks it anything.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Context;
use jepsen::harness::{Cluster, Layout};

use super::report::{Goal, Report, at, median};
use crate::processes::{processor_time, resident_mib};

/// The groups of the cluster that others are compared with.
const FEW: u16 = 4;
/// How long nothing happens before.
const QUIET: Duration = Duration::from_secs(30);
/// How long each round is.
const ROUND: Duration = Duration::from_secs(10);
/// How long all nodes may take to vote in all groups.
const PATIENCE: Duration = Duration::from_secs(900);
/// Nodes.
const NODES: usize = 3;

/// Processor time and memory of each node, with few groups and with many.
pub(super) fn measure(place: &Path, rounds: usize, many: u16) -> anyhow::Result<Report> {
    let mut report = Report::new("Idle groups", "devflow, a node", "");
    for groups in [FEW, many] {
        let own = place.join(groups.to_string());
        std::fs::create_dir(&own)?;
        let layout = Layout {
            patience: Some(PATIENCE),
            ..Layout::all_with("DEVFLOW_NODE__GROUPS", &groups.to_string())
        };
        let began = Instant::now();
        let cluster = Cluster::start_as(&own, NODES, 0, layout)?;
        let started = began.elapsed();
        thread::sleep(QUIET);
        let before = cluster_time(&cluster)?;
        let began = Instant::now();
        thread::sleep(ROUND * u32::try_from(rounds)?);
        let elapsed = began.elapsed().as_secs_f64();
        let spent = cluster_time(&cluster)?.into_iter().zip(before);
        let cores = spent.map(|(after, before)| (after - before).as_secs_f64() / elapsed);
        let (cores, mut memory): (Vec<f64>, _) = (cores.collect(), Vec::new());
        for node in &cluster.nodes {
            let bytes = resident_mib(node.id().context("the node runs")?)? << 20;
            memory.push(bytes as f64 / 1e6);
        }
        let goals = match groups {
            1000 => [Goal::Most(0.25), Goal::Most(250.0)],
            _ => [Goal::None, Goal::None],
        };
        let rows = [
            ("processor", "cores", cores),
            ("memory", "MB resident", memory),
        ];
        for ((what, unit, figures), goal) in rows.into_iter().zip(goals) {
            let row = format!("{groups} groups: {what}");
            report.alone(
                &format!("{row}, the node with most"),
                unit,
                at(&figures, 100),
                goal,
            );
            report.alone(
                &format!("{row}, the median node"),
                unit,
                median(&figures),
                Goal::None,
            );
        }
        report.note(format!(
            "{groups} groups: until all nodes voted in all of them, {} s.",
            started.as_secs()
        ));
    }
    report.note(format!(
        "Three nodes, {QUIET:?} after they settled, over {rounds} times {ROUND:?}."
    ));
    Ok(report)
}

fn cluster_time(cluster: &Cluster) -> anyhow::Result<Vec<Duration>> {
    let of = |node: &jepsen::harness::Process| processor_time(node.id().context("the node runs")?);
    cluster.nodes.iter().map(of).collect()
}
