//! A CI storm: many jobs clone a commit and pull an image that were just pushed.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Http, PASSWORD};
use serde_json::json;

use crate::clients::concurrently;
use crate::git::apache::Apache;
use crate::git::commits::Base;
use crate::git::http::{Connection, Target};
use crate::git::installed::Installed;
use crate::git::protocol::{Update, Visit, fetch, list, push};
use crate::processes::{of_cluster, total_time, wait_until_quiet};
use crate::registry::client::{Content, Image, pull};
use crate::registry::servers::docker_registry;
use crate::report::{Goal, Report};
use crate::web::client;

const BRANCH: &str = "refs/heads/storm";
const LAYER_BYTES: usize = 20 << 20;

/// The size of the storm.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The repository whose HEAD gets the new commit.
    #[arg(long, default_value = ".")]
    repository: PathBuf,
    /// The number of clones, and of pulls.
    #[arg(long, default_value_t = 200)]
    jobs: usize,
    /// The jobs that run at once.
    #[arg(long, default_value_t = 50)]
    clients: usize,
}

/// The seconds of CPU and of real time that a storm took.
type Cost = [f64; 2];

pub(crate) fn run(options: &Options) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let cluster = Cluster::start(directory.path(), 3, 2)?;
    let mut report = Report::new(
        &format!("A storm of {} jobs", options.jobs),
        "three nodes and two frontends",
        "git or docker-registry",
    );
    let clones = clones(options, &cluster, directory.path())?;
    for (what, (ours, theirs), goal) in [
        ("shallow clones", clones, Goal::Most(0.1)),
        (
            "image pulls",
            pulls(options, &cluster, directory.path())?,
            Goal::None,
        ),
    ] {
        report.pairs(&format!("{what}: CPU"), "s", &[(ours[0], theirs[0])], goal);
        report.pairs(
            &format!("{what}: time"),
            "s",
            &[(ours[1], theirs[1])],
            Goal::None,
        );
    }
    for frontend in 0..2 {
        let built = packs_built(&cluster.base(frontend)?)?;
        report.alone(
            &format!("built by frontend {}", frontend + 1),
            "packs",
            built,
            Goal::Most(1.0),
        );
    }
    report.print();
    Ok(())
}

fn measure(
    options: &Options,
    processes: &[u32],
    job: &(dyn Fn(usize) -> Result<()> + Sync),
) -> Result<Cost> {
    let (next, before, start) = (AtomicUsize::new(0), total_time(processes)?, Instant::now());
    let numbers = || {
        std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed))
            .take_while(|it| *it < options.jobs)
    };
    concurrently(options.clients, || numbers().try_for_each(job))?;
    let elapsed = start.elapsed();
    // A child's time counts once its parent has waited for it.
    std::thread::sleep(Duration::from_millis(200));
    Ok([total_time(processes)?.saturating_sub(before), elapsed].map(|it| it.as_secs_f64()))
}

fn clones(options: &Options, cluster: &Cluster, directory: &Path) -> Result<(Cost, Cost)> {
    let (git, source) = (Installed::find(None)?, options.repository.canonicalize()?);
    let apache = Apache::start(directory, &git)?;
    apache.copy("app", &source, &[])?;
    let first = client::with_token(&cluster.base(0)?, ADMINISTRATOR, PASSWORD)?;
    let second = Target {
        authorization: first.authorization.clone(),
        ..client::anonymous(&cluster.base(1)?)
    };
    client::post(
        &mut Connection::open(&first)?,
        "/user/repos",
        &json!({ "name": "app", "private": true }),
    )?;
    let path = format!("/{ADMINISTRATOR}/app.git");
    Git::at(&source).run(&[
        "push",
        &Git::url(&cluster.base(0)?, &path[1..]),
        "HEAD:refs/heads/main",
    ])?;
    wait_until_quiet(&of_cluster(cluster))?;
    let base = Base {
        tree: git.bytes(&source, &["cat-file", "tree", "HEAD"])?,
        text: Vec::new(),
    };
    let made = base.commit(
        Some(git.run(&source, &["rev-parse", "HEAD"])?.trim()),
        "Start the jobs",
    );
    let storm = |targets: &[&Target], path: &str, processes: &[u32]| {
        push(
            targets[0],
            path,
            &[Update {
                old: None,
                new: made.id.clone(),
                name: BRANCH.to_owned(),
            }],
            &made.pack,
        )?;
        measure(options, processes, &|number| {
            let mut visit = Visit::begin(targets[number % targets.len()], path)?;
            ensure!(
                list(&mut visit, &[BRANCH])?.contains(&made.id),
                "the new commit is not listed"
            );
            let lines = [format!("want {}", made.id), "deepen 1".to_owned()];
            fetch(&mut visit, &lines, Instant::now(), |_| Ok(())).map(drop)
        })
    };
    let peer = &apache.server;
    Ok((
        storm(&[&first, &second], &path, &of_cluster(cluster))?,
        storm(&[&peer.target], &peer.path("app"), &[peer.process])?,
    ))
}

fn pulls(options: &Options, cluster: &Cluster, directory: &Path) -> Result<(Cost, Cost)> {
    let (layer, (registry, peer)) = (Content::random(LAYER_BYTES)?, docker_registry(directory)?);
    let log_in = |at| {
        Image::log_in(
            &client::anonymous(&cluster.base(at)?).address,
            ADMINISTRATOR,
            PASSWORD,
        )
    };
    let storm = |images: &[Image], processes: &[u32]| {
        let manifest = images[0].push("new", &[&layer])?;
        measure(options, processes, &|number| {
            let image = &images[number % images.len()];
            pull(
                &mut Connection::open(&image.target)?,
                &image.manifest_path("new"),
                &manifest,
            )?;
            image.pull_blob(&layer)
        })
    };
    Ok((
        storm(&[log_in(0)?, log_in(1)?], &of_cluster(cluster))?,
        storm(&[peer], &[registry.id()])?,
    ))
}

fn packs_built(frontend: &str) -> Result<f64> {
    let metrics = Http::new(frontend).metrics()?;
    let count = |kind| {
        let name = format!("devflow_frontend_answers_{kind}_total ");
        metrics
            .lines()
            .find_map(|line| line.strip_prefix(&name)?.parse::<f64>().ok())
            .with_context(|| format!("the metric {name}is missing"))
    };
    Ok(count("made")? + count("alone")?)
}
