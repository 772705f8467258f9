//! The CPU time of a team's work: signed in, in a private repository, on varied pages, with one write in ten.

mod forge;

use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use jepsen::harness::{Cluster, serve};

use self::forge::{Forge, OPERATIONS, Source};
use crate::gitea;
use crate::processes::{of_cluster, total_time, wait_until_quiet};
use crate::report::{median, millis};

const SETTLING: Duration = Duration::from_secs(20);
/// A whole minute, so that it includes each job that runs every minute.
const IDLE_SECONDS: u32 = 60;

/// The content and the length of a run.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// A repository with at least 100 commits, whose HEAD is pushed.
    #[arg(long, default_value = ".")]
    repository: PathBuf,
    /// Gitea's program.
    #[arg(long)]
    gitea: PathBuf,
    /// The rounds of the mix, each with 200 operations.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The number of times that each kind of operation runs alone.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u16).range(1..))]
    count: u16,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let (directory, source) = (tempfile::tempdir()?, Source::read(&options.repository)?);
    let (cluster, server) = (
        Cluster::start(directory.path(), 3, 2)?,
        serve("one", directory.path())?,
    );
    let (gitea, address) = gitea::start(&options.gitea, directory.path())?;
    let mut forges = [
        Forge::devflow(
            &source,
            &[&cluster.base(0)?, &cluster.base(1)?],
            of_cluster(&cluster),
        )?,
        Forge::devflow(
            &source,
            &[server.listener("http")?],
            vec![server.id().context("the server has ended")?],
        )?,
        Forge::gitea(&source, &address, gitea.id())?,
    ];
    println!(
        "| CPU time, ms | cluster | one server | Gitea | cluster ÷ Gitea | one server ÷ Gitea |\n|---|---|---|---|---|---|"
    );
    let slots = Vec::from_iter(
        OPERATIONS
            .iter()
            .enumerate()
            .flat_map(|(kind, it)| std::iter::repeat_n(kind, it.percent)),
    );
    let mix = Vec::from_iter((0..200).map(|number| slots[number * 37 % slots.len()]));
    let mut rounds = [const { Vec::new() }; 3];
    for _ in 0..options.rounds {
        for (forge, rounds) in forges.iter_mut().zip(&mut rounds) {
            rounds.push(measure(forge, &mix)?);
        }
    }
    print_row("an operation of the mix", rounds.map(|it| median(&it)));
    for (kind, operation) in OPERATIONS.iter().enumerate() {
        let [cluster, one, gitea] = forges
            .each_mut()
            .map(|it| measure(it, &vec![kind; options.count.into()]));
        print_row(operation.name, [cluster?, one?, gitea?]);
    }
    print_row(
        "a second while the runs wait for a runner",
        measure_idle(&forges)?,
    );
    forges[..2].iter().try_for_each(Forge::cancel_runs)?;
    print_row("an idle second", measure_idle(&forges)?);
    Ok(())
}

/// Returns the milliseconds of CPU that each forge takes in a second without requests.
fn measure_idle(forges: &[Forge<'_>; 3]) -> Result<[f64; 3]> {
    let times = || {
        forges
            .iter()
            .map(|it| total_time(&it.processes))
            .collect::<Result<Vec<_>>>()
    };
    sleep(SETTLING);
    let before = times()?;
    sleep(Duration::from_secs(IDLE_SECONDS.into()));
    let after = times()?;
    Ok([0, 1, 2].map(|at| millis(after[at].saturating_sub(before[at]) / IDLE_SECONDS)))
}

/// Runs operations one after another, and returns the milliseconds of CPU for each, with the background work of writes.
fn measure(forge: &mut Forge<'_>, kinds: &[usize]) -> Result<f64> {
    let before = total_time(&forge.processes)?;
    for operation in kinds.iter().map(|kind| &OPERATIONS[*kind]) {
        forge.number += 1;
        (operation.run)(forge).context(operation.name)?;
    }
    if kinds.iter().any(|kind| OPERATIONS[*kind].is_write) {
        wait_until_quiet(&forge.processes)?;
    }
    Ok(millis(total_time(&forge.processes)?.saturating_sub(before)) / kinds.len() as f64)
}

fn print_row(name: &str, [cluster, one, gitea]: [f64; 3]) {
    println!(
        "| {name} | {cluster:.1} | {one:.1} | {gitea:.1} | {:.3} | {:.3} |",
        cluster / gitea,
        one / gitea
    );
}
