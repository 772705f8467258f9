//! Thousands of users on several frontends, at fixed rates.
//!
//! Operations are due at even intervals, whether or not earlier ones have ended, and their latency counts
//! from that time.

mod operations;
mod peer;
mod population;
mod server;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use clap::Args;
use jepsen::harness::Process;
use platform_db::sql;

use self::operations::{MIX, Mix, Operation};
use self::peer::Peer;
use self::population::{MEMBERS, Population};
use super::site::Site;
use crate::clients::concurrently;
use crate::packages::site::Package;
use crate::processes::{processor_time, proportional_mib};
use crate::report::{at, millis};

/// The most operations at once.
const CLIENTS: usize = 64;
/// The delay after which an operation that has not started counts as failed.
const MAX_DELAY: Duration = Duration::from_secs(5);

/// The size of the site and the intensity of the load.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The users, rounded down to organisations of 50. Each has 5 repositories, 500 issues and 500
    /// package versions.
    #[arg(long, default_value_t = 5000, value_parser = clap::value_parser!(u16).range(50..=25_000))]
    users: u16,
    /// The shares of the operations.
    #[arg(long, value_enum, default_value_t = Mix::Team)]
    mix: Mix,
    /// The number of frontends.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..))]
    frontends: u8,
    /// The number of storage nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    nodes: u8,
    /// Keep the metadata in a PostgreSQL server that the run starts, instead of SQLite.
    #[arg(long)]
    postgres: bool,
    /// Move the filled site to one `devflow serve` through a backup, and measure that.
    #[arg(long, conflicts_with = "postgres")]
    one_server: bool,
    /// The operations per second of each phase.
    #[arg(long, value_delimiter = ',', default_value = "100,200,300", value_parser = clap::value_parser!(u16).range(1..))]
    rates: Vec<u16>,
    /// The duration of each phase.
    #[arg(long, default_value_t = 24, value_parser = clap::value_parser!(u16).range(1..))]
    seconds: u16,
    /// Gitea's program. It runs the same mix afterwards, at a tenth of each rate.
    #[arg(long)]
    gitea: Option<PathBuf>,
}

/// One operation's outcome.
struct Sample {
    kind: usize,
    user: usize,
    /// The latency in milliseconds.
    result: Result<f64>,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let (directory, start) = (tempfile::tempdir()?, Instant::now());
    let (nodes, frontends) = (options.nodes.into(), options.frontends.into());
    let mut site = Site::create(directory.path(), nodes, frontends, options.postgres)?;
    let population = Population {
        organizations: usize::from(options.users) / MEMBERS,
    };
    population.create(&mut site)?;
    let server = options.one_server.then(|| server::take_over(&mut site));
    let server = server.transpose()?;
    let (addresses, mut processes) = match &server {
        Some(server) => (vec![server::address(server)?], ids([server])?),
        None => (site.addresses()?, processes(&site)?),
    };
    processes.push(("all, with the clients".to_owned(), std::process::id()));
    println!("set up in {:.0?}", start.elapsed());
    let (mut first, mut users) = (0, BTreeSet::new());
    for &rate in &options.rates {
        let numbers = first..first + usize::from(rate) * usize::from(options.seconds);
        first = numbers.end;
        let (before, start) = (cpu_times(&processes)?, Instant::now());
        let samples = drive(&addresses, None, (population, options.mix), numbers, rate)?;
        let (after, elapsed) = (cpu_times(&processes)?, start.elapsed());
        users.extend(samples.iter().map(|sample| sample.user));
        println!("\n### {rate} operations per second, which took {elapsed:.1?}\n");
        print_latencies(&samples);
        println!("\n| process | CPU, % of a core | memory (PSS) |\n|---|---|---|");
        for (((name, id), before), after) in processes.iter().zip(before).zip(after) {
            let share = 100.0 * after.saturating_sub(before).div_duration_f64(elapsed);
            let memory = match *id == std::process::id() {
                true => String::new(),
                false => format!("{} MiB", proportional_mib(*id)?),
            };
            println!("| {name} | {share:.0} | {memory} |");
        }
        if server.is_none() {
            let due = "SELECT count(*) FROM jobs WHERE state = 'queued' AND run_at <= $1";
            let due = site.db.fetch_one::<u64>(sql!(due, site.db.now()));
            let due = site.runtime.block_on(due)?;
            println!("\n{due} background jobs were waiting.");
        }
    }
    let (active, all) = (users.len(), population.users());
    println!("\n{active} of {all} users took part.");
    drop((server, site));
    options.gitea.as_ref().map_or(Ok(()), |program| {
        run_peer(options, program, directory.path())
    })
}

fn run_peer(options: &Options, program: &Path, directory: &Path) -> Result<()> {
    let (peer, mut first) = (Peer::start(program, directory)?, 0);
    for rate in options.rates.iter().map(|it| it.div_ceil(10)) {
        let numbers = first..first + usize::from(rate) * usize::from(options.seconds);
        first = numbers.end;
        let before = processor_time(peer.server.id())?;
        let samples = drive(
            std::slice::from_ref(&peer.target.address),
            Some(&peer),
            (peer::POPULATION, options.mix),
            numbers,
            rate,
        )?;
        let spent = millis(processor_time(peer.server.id())?.saturating_sub(before));
        let done = samples.iter().filter(|it| it.result.is_ok()).count();
        println!(
            "\n### Gitea at {rate} operations per second, with {:.1} ms of CPU each\n",
            spent / done as f64
        );
        print_latencies(&samples);
    }
    Ok(())
}

fn ids<'a>(processes: impl IntoIterator<Item = &'a Process>) -> Result<Vec<(String, u32)>> {
    let named = |it: &Process| {
        Ok((
            it.name().to_owned(),
            it.id().context("a process has ended")?,
        ))
    };
    processes.into_iter().map(named).collect()
}

/// Returns the names and ids of a cluster's processes.
fn processes(site: &Site) -> Result<Vec<(String, u32)>> {
    let mut processes = ids(site.cluster.frontends.iter().chain(&site.cluster.nodes))?;
    if let Some(server) = &site.postgres {
        let id = server.id().context("PostgreSQL has ended")?;
        processes.push(("PostgreSQL".to_owned(), id));
    }
    Ok(processes)
}

fn cpu_times(processes: &[(String, u32)]) -> Result<Vec<Duration>> {
    processes
        .iter()
        .map(|(_, id)| processor_time(*id))
        .collect()
}

/// Runs the operations with these numbers.
fn drive(
    frontends: &[String],
    peer: Option<&Peer>,
    load: (Population, Mix),
    numbers: Range<usize>,
    rate: u16,
) -> Result<Vec<Sample>> {
    let package = Package::new(0, 0, 0..0)?;
    let (next, start) = (AtomicUsize::new(0), Instant::now());
    let samples = concurrently(CLIENTS, || {
        let mut samples = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= numbers.len() {
                return Ok(samples);
            }
            let operation = Operation::new(numbers.start + index, load, frontends, &package);
            let operation = peer.into_iter().fold(operation, Operation::on_peer);
            let due = start + Duration::from_secs(index as u64) / u32::from(rate);
            sleep(due.saturating_duration_since(Instant::now()));
            let result = match due.elapsed() < MAX_DELAY {
                true => (MIX[operation.kind].run)(&operation).map(|()| millis(due.elapsed())),
                false => Err(anyhow!("all clients were busy for {MAX_DELAY:?}")),
            };
            let (kind, user) = (operation.kind, operation.user);
            samples.push(Sample { kind, user, result });
        }
    })?;
    Ok(samples.into_iter().flatten().collect())
}

fn print_latencies(samples: &[Sample]) {
    println!("| operation | done | failed | p50 | p95 | first error |\n|---|---|---|---|---|---|");
    let has_samples = |index| samples.iter().any(|it| it.kind == index);
    for (index, kind) in MIX.iter().enumerate().filter(|it| has_samples(it.0)) {
        print_row(kind.name, samples.iter().filter(|it| it.kind == index));
    }
    print_row("all", samples.iter());
}

/// Prints the percentiles of the successful operations.
fn print_row<'a>(name: &str, samples: impl Iterator<Item = &'a Sample>) {
    let (mut latencies, mut errors) = (Vec::new(), Vec::new());
    for sample in samples {
        match &sample.result {
            Ok(latency) => latencies.push(*latency),
            Err(error) => errors.push(error),
        }
    }
    let error = errors.first().map(|error| format!("{error:#}"));
    let error = String::from_iter(error.unwrap_or_default().chars().take(120));
    let (done, failed) = (latencies.len(), errors.len());
    let (p50, p95) = (at(&latencies, 50), at(&latencies, 95));
    let error = error.replace(['|', '\n'], " ");
    println!("| {name} | {done} | {failed} | {p50:.0} ms | {p95:.0} ms | {error} |");
}
