use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use anyhow::{Context, ensure};

use super::bug::STALE_FOR;
use super::field::{Field, NODES, Needs};
use super::foreign::{self, Foreign};
use super::load::Load;
use super::modules::Modules;
use super::nemesis::{self, KINDS, Kind};
use super::schedule::{self, Hand};
use super::trial::Trial;
use super::workload::{Door, Stale};
use super::{Bug, Options, Report, monitor, page};
use crate::checkers::{Porcupine, Verdict, check_progress, check_survivors};
use crate::harness::{ADMINISTRATOR, Cluster, PASSWORD};

/// How many frontends a local cluster has.
const FRONTENDS: usize = 2;
/// A paced run writes at most this fraction of what a run at full speed does.
const PACED_SHARE: u32 = 4;
/// How long replicas, and then content, may take to be as they should.
/// Unoptimised frontends can need several minutes for the background jobs of a run's pushes.
const PATIENCE: Duration = Duration::from_secs(600);
/// The same where a fault could not be mended, so that this is hopeless.
const NO_PATIENCE: Duration = Duration::from_secs(5);
/// The fault after which writes must go on, and how long that may take: an election, and
/// clients that wait for an answer from the lost frontend.
const REGION: &str = "region";
const LONGEST_STOP: Duration = Duration::from_secs(10);

/// Runs it, prints the report, writes the page, and fails if a promise was broken.
pub fn run(options: &Options) -> anyhow::Result<()> {
    let report = judge(options)?;
    conclude(options, &report)
}

/// Prints the report, writes the page, and fails if a promise was broken.
pub(super) fn conclude(options: &Options, report: &Report) -> anyhow::Result<()> {
    report.print();
    if let Some(path) = &options.page {
        fs::write(path, page::render(report))?;
        println!("page: {}", fs::canonicalize(path)?.display());
    }
    if !report.events.is_empty() {
        println!("history: {}", fs::canonicalize(&options.history)?.display());
    }
    let kept = report
        .verdicts
        .iter()
        .filter(|v| v.kept == Some(true))
        .count();
    let other = report.verdicts.len() - kept;
    println!("{kept} passed, {other} failed");
    ensure!(
        report.is_kept(),
        "not every promise was kept; run it again with --seed {}",
        report.seed
    );
    Ok(())
}

/// Runs it and reports. Fails only if the run itself could not be made.
pub fn judge(options: &Options) -> anyhow::Result<Report> {
    // The network of a thread that entered another cannot be changed back, so it is one of its own.
    thread::scope(|scope| scope.spawn(|| judge_here(options)).join())
        .map_err(|_| anyhow::anyhow!("the run panicked"))?
}

fn judge_here(options: &Options) -> anyhow::Result<Report> {
    let mut place = tempfile::tempdir()?;
    if options.keep {
        place.disable_cleanup(true);
        println!("logs and data: {}", place.path().display());
    }
    if options.regions {
        return super::regions::judge(options, place.path());
    }
    if !options.cluster.is_empty() {
        return judge_foreign(options, place.path());
    }
    if options.bug == Some(Bug::SplitBrain) {
        return split_brain(options, place.path());
    }
    // Its build may download a module, which is impossible from inside the cluster's network.
    let porcupine = Porcupine::find()?;
    let kinds = choose(options)?;
    let needs = combine_needs(options, &kinds);
    let mut field = start_cluster(options, place.path(), needs)?;
    let mut doors = doors_of(&field.cluster, "frontend")?;
    if options.bug == Some(Bug::StaleReads)
        && let Some(door) = doors.last_mut()
    {
        door.stale = Some(Stale {
            keep: STALE_FOR,
            held: Arc::new(Mutex::default()),
        });
    }
    announce(&field, options.seed, &kinds);
    let clients = field.clients()?;
    let loses_regions = kinds.iter().any(|kind| kind.name == REGION);
    let connect = || connect_modules(options, &mut field, &doors, place.path());
    let modules = needs.modules.then(connect).transpose()?;
    let watched = doors.last().context("no frontend")?.clone();
    let mut hand = Hand::Field(&mut field, kinds);
    let run_trial = || {
        Trial::run(options, place.path(), doors, clients, |recorder| {
            if hand.lie(options.bug)? {
                // So that there is something to lose.
                thread::sleep(options.calm);
            }
            schedule::run(
                &mut hand,
                recorder,
                &watched.load,
                options.length,
                options.seed,
            )
        })
    };
    let (mut trial, levels) = monitor::watch(options, &watched, || match &modules {
        Some(modules) => modules.run_during(run_trial),
        None => run_trial(),
    })?;
    println!("checking the results");
    let report = &mut trial.report;
    // So far the only verdict is whether every fault was healed.
    let patience = match report.is_kept() && options.bug.is_none() {
        true => PATIENCE,
        false => NO_PATIENCE,
    };
    if loses_regions {
        judge_region_loss(report);
    }
    if let Some(modules) = modules {
        let operator = field.cluster.operator();
        report.verdicts.extend(modules.judge(&operator, patience));
    }
    judge_storage(&field, report, patience);
    report.verdicts.extend(levels);
    trial.finish(&porcupine)
}

/// Starts the run's cluster. A soak spares some processes, and adds a frontend so that two can still be killed.
fn start_cluster(options: &Options, place: &Path, needs: Needs) -> anyhow::Result<Field> {
    let frontends = FRONTENDS + usize::from(options.soak);
    let mut field = Field::start(place, NODES, frontends, needs)?;
    if options.soak {
        field.spare();
    }
    Ok(field)
}

/// Prepares the workloads above git, and hands their runners to the faults.
fn connect_modules(
    options: &Options,
    field: &mut Field,
    doors: &[Door],
    place: &Path,
) -> anyhow::Result<Modules> {
    let mut modules = Modules::connect(doors, field.client_address)?;
    if options.jobs {
        field.runners = Some(modules.add_jobs(place, None)?);
    }
    if options.soak {
        modules.add_github_and_search(place)?;
    }
    Ok(modules)
}

fn judge_storage(field: &Field, report: &mut Report, patience: Duration) {
    let settled = Verdict::of("replicas", field.settle(patience));
    report.verdicts.push(settled);
    let verified = field.cluster.wait_until_verified(patience);
    let verified = verified.map(|said| said.trim().replace('\n', "; "));
    report.verdicts.push(Verdict::of("content", verified));
}

fn judge_region_loss(report: &mut Report) {
    let progress = check_progress(&report.events, REGION, LONGEST_STOP);
    report.verdicts.push(Verdict::of("progress", progress));
    let survivors = check_survivors(&report.events, REGION, LONGEST_STOP);
    report.verdicts.push(Verdict::of("survivors", survivors));
}

/// Prints what the run consists of.
fn announce(field: &Field, seed: u64, kinds: &[Kind]) {
    let names: Vec<&str> = kinds.iter().map(|kind| kind.name).collect();
    println!(
        "{} nodes, {} frontends, {}; seed {seed}; faults: {}",
        field.cluster.nodes.len(),
        field.cluster.frontends.len(),
        field.postgres.as_ref().map_or("SQLite", |_| "PostgreSQL"),
        names.join(", ")
    );
}

/// Returns the requirements of the faults and of the modules' workloads.
fn combine_needs(options: &Options, kinds: &[Kind]) -> Needs {
    // A planted bug is aimed at the other checkers.
    let base = Needs {
        modules: options.bug.is_none(),
        postgres: options.postgres,
        length: options.length / options.pace.map_or(1, |_| PACED_SHARE),
        paced: options.pace.is_some(),
        ..Needs::default()
    };
    kinds.iter().fold(base, |all, kind| all.and(kind.needs))
}

/// A cluster that we did not start.
fn judge_foreign(options: &Options, place: &Path) -> anyhow::Result<Report> {
    let foreign = Foreign::of(options)?;
    let doors = foreign::doors(options)?;
    let mut hand = Hand::Foreign(foreign);
    let mut trial = Trial::run(options, place, doors, None, |recorder| {
        schedule::run(
            &mut hand,
            recorder,
            &Load::default(),
            options.length,
            options.seed,
        )
    })?;
    if let Hand::Foreign(foreign) = &hand {
        trial.report.verdicts.extend(foreign.verdicts());
    }
    trial.finish(&Porcupine::find()?)
}

/// Two clusters of one node each, taken for one.
fn split_brain(options: &Options, place: &Path) -> anyhow::Result<Report> {
    let mut doors = Vec::new();
    let mut fields = Vec::new();
    for half in ["left", "right"] {
        let directory = place.join(half);
        fs::create_dir(&directory)?;
        let field = Field::start(&directory, 1, 1, Needs::default())?;
        doors.extend(doors_of(&field.cluster, half)?);
        fields.push(field);
    }
    let trial = Trial::run(options, place, doors, None, |_| {
        thread::sleep(options.length);
        Ok(())
    })?;
    trial.finish(&Porcupine::find()?)
}

/// The frontends of a cluster of ours.
pub(super) fn doors_of(cluster: &Cluster, name: &str) -> anyhow::Result<Vec<Door>> {
    let frontends = 0..cluster.frontends.len();
    let load = Arc::default();
    let doors = frontends.map(|number| {
        Ok(Door {
            name: format!("{name}{}", number + 1),
            base: cluster.base(number)?,
            credentials: format!("{ADMINISTRATOR}:{PASSWORD}"),
            stale: None,
            load: Arc::clone(&load),
        })
    });
    doors.collect()
}

/// The faults that were asked for, or all; without those for which this machine
/// lacks what they need, which is said.
fn choose(options: &Options) -> anyhow::Result<Vec<Kind>> {
    let mut kinds = match options.faults.is_empty() {
        // Regions take more processes: only who asks for their loss pays for them.
        true => KINDS
            .iter()
            .copied()
            .filter(|kind| !kind.needs.regions && (options.postgres || !kind.needs.postgres))
            // The job of a killed runner delays the verdict by three minutes.
            .filter(|kind| !kind.needs.runners || (options.soak && options.jobs))
            .collect(),
        false => nemesis::find(&options.faults)?,
    };
    let lacks_runners = !options.jobs && kinds.iter().any(|kind| kind.needs.runners);
    ensure!(
        !lacks_runners,
        "the fault runner needs jobs: leave out --no-jobs"
    );
    if !crate::network::is_possible() {
        for kind in kinds.iter().filter(|kind| kind.needs.network) {
            println!(
                "skipped: {} ({}) needs root and /dev/net/tun",
                kind.name, kind.what
            );
        }
        kinds.retain(|kind| !kind.needs.network);
    }
    ensure!(!kinds.is_empty(), "no fault is left to inflict");
    Ok(kinds)
}
