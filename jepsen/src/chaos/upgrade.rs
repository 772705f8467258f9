//! An upgrade under load. From 1.1.0 on, the processes are replaced one at a time. Beside an older release, new
//! processes must refuse to start, and everything is stopped before it is replaced.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use clap::Args;
use serde_json::json;

use super::field::{Needs, variables};
use super::images::FRONTEND_SETTINGS;
use super::modules::{Modules, allow_webhooks};
use super::run::{conclude, doors_of};
use super::trial::Trial;
use super::{Options as Chaos, Report};
use crate::checkers::{Porcupine, Verdict, check_progress};
use crate::harness::{ADMINISTRATOR, Cluster, Git, Http, Layout, Process, Status};
use crate::history::{Event, Recorder};

/// The machine version of 1.1.0, the oldest release that runs beside this one.
const OLDEST_PEER_VERSION: u32 = 17;

/// The cluster.
const NODES: usize = 3;
const FRONTENDS: usize = 2;
/// The order of replacement, by place: nodes first, then frontends. Old frontends with
/// new nodes and new frontends with old nodes both occur.
const ORDER: [usize; NODES + FRONTENDS] = [3, 0, 1, 4, 2];
/// What replacing one process is called in histories.
const STEP: &str = "upgrade";
/// How long clients work between two replacements.
const BETWEEN: Duration = Duration::from_secs(3);
/// How long a replaced node may take to answer, and the cluster to rise or settle.
const PATIENCE: Duration = Duration::from_secs(120);
/// How often it is looked whether it has.
const LOOK: Duration = Duration::from_millis(200);
/// How long the newer modules are used on the upgraded cluster.
const MODULES_FOR: Duration = Duration::from_secs(10);
/// The time for their background jobs, which follow those of all the pushes before.
const MODULES_TIMEOUT: Duration = Duration::from_secs(600);
/// The first machine version whose releases have the registry, pull requests and CI.
const MODULES_VERSION: u32 = 15;
/// A repository that the earlier release creates.
const EARLIER_REPOSITORY: &str = "earlier";
/// What a refused start leaves as it was: who the node is, and the format of its data.
const UNTOUCHED: [&str; 2] = ["node", "format"];

/// What to upgrade.
#[derive(Clone, Debug, Args)]
pub struct Options {
    /// The binary of the earlier release.
    #[arg(long, value_name = "PATH")]
    pub old: PathBuf,
    /// The longest that writes may pause while one process is replaced in a rolling upgrade.
    #[arg(long, default_value_t = 5, value_name = "SECONDS")]
    pub longest_pause: u64,
    /// Where the history is written.
    #[arg(long, default_value = "upgrade-history.jsonl", value_name = "FILE")]
    pub history: PathBuf,
    /// Where a page with the chart and the verdict is written.
    #[arg(long, value_name = "FILE")]
    pub page: Option<PathBuf>,
    /// Keep the directory with the logs and data of the run's processes, and print its path.
    #[arg(long)]
    pub keep: bool,
}

/// Upgrades a cluster of three nodes and two frontends, prints the report, and fails if
/// a promise was broken.
pub fn run(options: &Options) -> anyhow::Result<()> {
    let chaos = Chaos {
        history: options.history.clone(),
        page: options.page.clone(),
        keep: options.keep,
        ..Chaos::default()
    };
    let report = judge(
        &options.old,
        &chaos,
        Duration::from_secs(options.longest_pause),
    )?;
    conclude(&chaos, &report)
}

/// Upgrades and reports. Fails only if the run itself could not be made.
pub fn judge(old: &Path, options: &Chaos, longest_pause: Duration) -> anyhow::Result<Report> {
    let old = fs::canonicalize(old).with_context(|| format!("find {}", old.display()))?;
    let mut place = tempfile::tempdir()?;
    if options.keep {
        place.disable_cleanup(true);
        println!("logs and data: {}", place.path().display());
    }
    let place = place.path();
    let newest = version_of(None, &place.join("new"))?;
    let found = version_of(Some(&old), &place.join("old"))?;
    ensure!(
        found <= newest,
        "{} has machine version {found}, which is above the present {newest}",
        old.display()
    );
    let has_modules = found >= MODULES_VERSION;
    let mut cluster = Cluster::start_as(place, NODES, FRONTENDS, layout(&old, has_modules))?;
    cluster.use_binary_under_test();
    let doors = doors_of(&cluster, "frontend")?;
    push_earlier_repository(&cluster, place)?;
    let connect = |runner: Option<&Path>| {
        let mut modules = Modules::connect(&doors, Ipv4Addr::LOCALHOST)?;
        let runners = modules.add_jobs(place, runner)?;
        anyhow::Ok((modules, runners))
    };
    let earlier = has_modules.then(|| connect(Some(&old))).transpose()?;
    let (is_rolling, mut is_upgraded) = (found >= OLDEST_PEER_VERSION, false);
    let upgrade = if is_rolling { roll } else { stop_and_start };
    let mut run_trial = || {
        Trial::run(options, place, doors.clone(), None, |recorder| {
            upgrade(&mut cluster, recorder, newest).map(|()| is_upgraded = true)
        })
    };
    let mut trial = match &earlier {
        Some((modules, _)) => modules.run_during(run_trial),
        None => run_trial(),
    }?;
    if !is_upgraded {
        return Ok(trial.report);
    }
    let report = &mut trial.report;
    if is_rolling {
        let progress = check_progress(&report.events, STEP, longest_pause);
        report.verdicts.push(Verdict::of("progress", progress));
    }
    if found < newest {
        let refused = refuse_downgrade(&mut cluster, &old);
        report.verdicts.push(Verdict::of("downgrade", refused));
    }
    let features = use_earlier_repository(&cluster);
    report.verdicts.push(Verdict::of("features", features));
    let (mut modules, _) = match earlier {
        Some(earlier) => earlier.1.upgrade().map(|()| earlier),
        None => (cluster.create_encryption_key()).and_then(|()| connect(None)),
    }?;
    modules.add_github_and_search(place)?;
    modules.run_during(|| thread::sleep(MODULES_FOR));
    let verdicts = modules.judge(&cluster.operator(), MODULES_TIMEOUT);
    report.verdicts.extend(verdicts);
    drop(modules);
    judge_storage(&cluster, report);
    trial.finish(&Porcupine::find()?)
}

/// Returns the layout of a cluster of the earlier release, with the settings that it knows.
fn layout(old: &Path, has_modules: bool) -> Layout {
    let needs = Needs {
        modules: has_modules,
        ..Needs::default()
    };
    let mut variables = variables(NODES, FRONTENDS, needs, &[]);
    for own in variables.iter_mut().skip(NODES).filter(|_| has_modules) {
        own.retain(|(key, _)| !key.ends_with("__KEEP_ORIGINAL"));
        own.push(allow_webhooks(Ipv4Addr::LOCALHOST));
        own.push(("DEVFLOW_SSH__ADDRESS".to_owned(), "127.0.0.1:0".to_owned()));
    }
    Layout {
        program: Some(old.to_owned()),
        variables,
        ..Layout::default()
    }
}

fn judge_storage(cluster: &Cluster, report: &mut Report) {
    let settled = cluster.wait_until_settled(PATIENCE);
    let settled = settled.map(|status| {
        let groups = status.count_groups();
        format!("{groups} groups: one state hash each on all nodes")
    });
    report.verdicts.push(Verdict::of("replicas", settled));
    let verified = cluster.wait_until_verified(PATIENCE);
    let verified = verified.map(|said| said.trim().replace('\n', "; "));
    report.verdicts.push(Verdict::of("content", verified));
}

/// Replaces one process after the other, and checks that the machine version becomes `newest` with
/// the last node and not before.
fn roll(cluster: &mut Cluster, recorder: &Recorder, newest: u32) -> anyhow::Result<()> {
    let before = version(cluster)?;
    for (count, &place) in ORDER.iter().enumerate() {
        let now = version(cluster)?;
        ensure!(
            now == before,
            "the machine version rose from {before} to {now} after {count} of {} processes",
            ORDER.len()
        );
        let begin = recorder.now_us();
        let process = process_at(cluster, place);
        let name = process.name().to_owned();
        stop(process);
        use_new_release(process, place);
        process.restart()?;
        wait(cluster, |status| {
            status.nodes.iter().all(|node| node.reachable)
        })
        .with_context(|| format!("after {name} was replaced"))?;
        println!("  {name} is of the present release");
        recorder.add(Event::fault(
            STEP.to_owned(),
            name,
            begin,
            recorder.now_us(),
        ))?;
        thread::sleep(BETWEEN);
    }
    let risen = |status: &Status| status.machine_version == Some(newest);
    wait(cluster, risen).context("the machine version does not rise")?;
    println!("  the machine version was {before} and is {newest}");
    Ok(())
}

/// Checks that a new frontend and a new node refuse the running cluster. Then stops everything, and starts it with
/// the new release.
fn stop_and_start(cluster: &mut Cluster, recorder: &Recorder, newest: u32) -> anyhow::Result<()> {
    let begin = recorder.now_us();
    let refusing = [NODES, NODES - 1];
    for place in refusing {
        let process = process_at(cluster, place);
        stop(process);
        use_new_release(process, place);
        let Err(refusal) = process.restart() else {
            bail!("{} started beside the earlier release", process.name());
        };
        ensure!(
            refusal.to_string().contains("stop all nodes and frontends"),
            "the refusal does not name the upgrade step: {refusal:#}"
        );
        process.kill()?;
        println!("  {} refuses the earlier release", process.name());
    }
    for place in (0..NODES + FRONTENDS)
        .rev()
        .filter(|it| !refusing.contains(it))
    {
        let process = process_at(cluster, place);
        stop(process);
        use_new_release(process, place);
    }
    for place in 0..NODES + FRONTENDS {
        process_at(cluster, place).restart()?;
    }
    let risen = |status: &Status| status.machine_version == Some(newest);
    wait(cluster, risen).context("the machine version does not rise")?;
    let (step, target) = (STEP.to_owned(), "all".to_owned());
    recorder.add(Event::fault(step, target, begin, recorder.now_us()))?;
    Ok(())
}

fn process_at(cluster: &mut Cluster, place: usize) -> &mut Process {
    match place.checked_sub(NODES) {
        Some(frontend) => &mut cluster.frontends[frontend],
        None => &mut cluster.nodes[place],
    }
}

/// A busy node of an earlier release can abort as it exits. It must still start again.
fn stop(process: &mut Process) {
    if let Err(error) = process.stop() {
        println!("  in the earlier release, {error:#}");
    }
}

fn use_new_release(process: &mut Process, place: usize) {
    process.set_program(None);
    if place >= NODES {
        // The earlier release may not know these settings.
        let settings = FRONTEND_SETTINGS.iter();
        process.add_variables(settings.map(|&(key, value)| (key.into(), value.into())));
        process.add_variables([allow_webhooks(Ipv4Addr::LOCALHOST)]);
    }
}

fn push_earlier_repository(cluster: &Cluster, directory: &Path) -> anyhow::Result<()> {
    let repository = json!({"name": EARLIER_REPOSITORY});
    (cluster.http()?).call("POST", "/api/v1/user/repos", Some(&repository))?;
    let git = Git::init(directory.join(EARLIER_REPOSITORY), false)?;
    git.commit("README.md", "earlier")?;
    let path = format!("{ADMINISTRATOR}/{EARLIER_REPOSITORY}.git");
    let url = Git::url(&cluster.base(0)?, &path);
    git.run(&["push", "--quiet", &url, "main"]).map(drop)
}

/// Uses newer features on the earlier release's repository, and reads through another frontend.
fn use_earlier_repository(cluster: &Cluster) -> anyhow::Result<String> {
    let (writer, reader) = (cluster.http()?, Http::new(&cluster.base(1)?));
    let path = |route| format!("/api/v1/repos/{ADMINISTRATOR}/{EARLIER_REPOSITORY}/{route}");
    let name = "upgraded";
    let file = json!({"content": "eAo=", "message": name, "new_branch": "change"});
    let pull = json!({"title": name, "head": "change", "base": "main"});
    let release = json!({"name": name, "tag_name": "v1", "target_commitish": "main"});
    let page = json!({"title": name, "content_base64": "eAo="});
    for (create, body, read, field) in [
        ("issues", json!({"title": name}), "issues/1", "title"),
        (
            "contents/upgraded",
            file,
            "contents/upgraded?ref=change",
            "name",
        ),
        ("pulls", pull, "pulls/2", "title"),
        ("releases", release, "releases/tags/v1", "name"),
        ("wiki/new", page, "wiki/page/upgraded", "title"),
    ] {
        writer.call("POST", &path(create), Some(&body))?;
        let found = reader.call("GET", &path(read), None)?;
        ensure!(found[field] == name, "{read} is {found}");
    }
    Ok("an earlier repository got an issue, a commit, a pull request, a release and a wiki".into())
}

/// Returns the machine version of a new cluster of `program`, or of the binary under test.
fn version_of(program: Option<&Path>, place: &Path) -> anyhow::Result<u32> {
    fs::create_dir(place)?;
    let layout = Layout {
        program: program.map(Path::to_owned),
        ..Layout::default()
    };
    version(&Cluster::start_as(place, 1, 0, layout)?)
}

fn version(cluster: &Cluster) -> anyhow::Result<u32> {
    let status = cluster.status()?;
    status.machine_version.context("no machine version is told")
}

/// Waits until the cluster answers and this holds.
fn wait(cluster: &Cluster, holds: impl Fn(&Status) -> bool) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let status = cluster.status();
        if status.as_ref().is_ok_and(&holds) {
            return Ok(());
        }
        ensure!(
            began.elapsed() < PATIENCE,
            "not within {PATIENCE:?}: {status:?}"
        );
        thread::sleep(LOOK);
    }
}

/// Starts the earlier release on the data of a node that has risen. It must refuse and
/// say why; the present one must then go on.
fn refuse_downgrade(cluster: &mut Cluster, old: &Path) -> anyhow::Result<String> {
    let data = cluster.data(0);
    let node = cluster.nodes.first_mut().context("no nodes")?;
    node.stop()?;
    let read = || UNTOUCHED.map(|file| fs::read(data.join(file)).ok());
    let before = read();
    node.set_program(Some(old.to_owned()));
    let started = node.restart();
    // It has said that it ends; the kernel may need a moment more.
    thread::sleep(LOOK);
    let has_ended = node.has_ended();
    node.kill()?;
    let untouched = read() == before;
    node.set_program(None);
    node.restart()?;
    let Err(refusal) = started else {
        bail!("the earlier release started on the data of the present one");
    };
    ensure!(
        has_ended,
        "the earlier release neither serves nor ends: {refusal:#}"
    );
    ensure!(untouched, "a refused start changed the directory");
    let said = refusal.to_string();
    let last = said.lines().rev().find(|line| !line.trim().is_empty());
    Ok(format!("refused: {}", last.unwrap_or_default().trim()))
}
