//! Two clusters that differ in environment variables only, in turns.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use jepsen::harness::{Cluster, Layout};
use storage_node_api::Slot;

use super::clients;
use super::small_writes::pushes;
use super::tier::{Branch, Tier};
use crate::processes::{processor_time, resident_mib, thread_switches};
use crate::report::{Goal, Report, median, millis};

/// Nodes of each.
const NODES: usize = 3;
/// Writes of one client in a round.
const WRITES: usize = 300;
/// Writers at a time.
const WRITERS: usize = 64;

/// How long all nodes may take to vote in all groups.
const PATIENCE: Duration = Duration::from_secs(600);

/// One of the clusters and who writes to it.
struct Side {
    cluster: Cluster,
    tier: Arc<Tier>,
    branches: Vec<Branch>,
}

/// What a round gave: of one client the median in milliseconds, of many the writes a second, the
/// processor's microseconds and the switches of threads for each.
type Round = [f64; 4];

/// The first side has these variables, the other has none of them.
pub(super) fn measure(
    place: &Path,
    rounds: usize,
    variables: &[(String, String)],
) -> anyhow::Result<Report> {
    let clients = clients()?;
    let mut sides = Vec::new();
    for (name, variables) in [("with", variables), ("without", &[])] {
        let own = place.join(name);
        std::fs::create_dir(&own)?;
        let layout = Layout {
            variables: vec![variables.to_vec(); NODES],
            patience: Some(PATIENCE),
            ..Layout::default()
        };
        let cluster = Cluster::start_as(&own, NODES, 0, layout)?;
        sides.push(clients.block_on(Side::new(cluster))?);
    }
    let mut figures = vec![Vec::new(); sides.len()];
    for round in 0..=rounds {
        let alone = clients.block_on(one(&mut sides))?;
        for ((side, figures), alone) in sides.iter_mut().zip(&mut figures).zip(alone) {
            let [speed, processor, switches] = clients.block_on(side.many())?;
            if round > 0 {
                figures.push([alone, speed, processor, switches]);
            }
        }
    }
    let mut report = Report::new("Settings", "with", "without");
    let rows = [
        ("one client: p50", "ms"),
        ("64 writers: writes a second", ""),
        ("64 writers: processor of all nodes for each", "us"),
        ("64 writers: switches of threads for each", ""),
    ];
    for (number, (row, unit)) in rows.into_iter().enumerate() {
        let pairs = figures[0].iter().zip(&figures[1]);
        let pairs: Vec<_> = pairs
            .map(|(with, without): (&Round, &Round)| (with[number], without[number]))
            .collect();
        report.pairs(row, unit, &pairs, Goal::None);
    }
    let memory = [sides[0].memory()?, sides[1].memory()?];
    report.pairs("memory of a node", "MiB", &[memory.into()], Goal::None);
    report.note(format!("With {variables:?} for each node."));
    Ok(report)
}

/// The median of one client on each side, write by write in turns.
async fn one(sides: &mut [Side]) -> anyhow::Result<Vec<f64>> {
    let mut took = vec![Vec::new(); sides.len()];
    for _ in 0..WRITES {
        for (side, took) in sides.iter_mut().zip(&mut took) {
            let began = Instant::now();
            side.branches[0].push(&side.tier).await?;
            took.push(millis(began.elapsed()));
        }
    }
    Ok(took.iter().map(|took| median(took)).collect())
}

impl Side {
    async fn new(cluster: Cluster) -> anyhow::Result<Self> {
        let tier = Arc::new(Tier::enter(&cluster)?);
        let mut branches = Vec::new();
        for number in 0..WRITERS {
            let slot = Slot(u16::try_from(number * 1024 / WRITERS)?);
            branches.push(Branch::new(tier.repository(slot).await?, "main")?);
        }
        Ok(Self {
            cluster,
            tier,
            branches,
        })
    }

    /// Of many: writes a second, the processor's microseconds and the switches of threads for each.
    async fn many(&mut self) -> anyhow::Result<[f64; 3]> {
        let (processor, switches) = self.spent()?;
        let began = Instant::now();
        let branches = std::mem::take(&mut self.branches);
        let (speed, branches) = pushes(&self.tier, branches).await?;
        self.branches = branches;
        let writes = speed * began.elapsed().as_secs_f64();
        let (processor_after, switches_after) = self.spent()?;
        let processor = (processor_after - processor).as_secs_f64() * 1e6;
        let switches = (switches_after - switches) as f64;
        Ok([speed, processor / writes, switches / writes])
    }

    fn nodes(&self) -> anyhow::Result<Vec<u32>> {
        let ids = self.cluster.nodes.iter().map(|node| node.id());
        ids.map(|id| id.context("the node runs")).collect()
    }

    fn spent(&self) -> anyhow::Result<(Duration, u64)> {
        let (mut processor, mut switches) = (Duration::ZERO, 0);
        for node in self.nodes()? {
            processor += processor_time(node)?;
            switches += thread_switches(node)?;
        }
        Ok((processor, switches))
    }

    /// Of the node that takes most.
    fn memory(&self) -> anyhow::Result<f64> {
        let memory = self.nodes()?.into_iter().map(resident_mib);
        let memory: anyhow::Result<Vec<u64>> = memory.collect();
        Ok(memory?.into_iter().max().unwrap_or(0) as f64)
    }
}
