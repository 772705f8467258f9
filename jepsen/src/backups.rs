//! A backup and a restore that are killed in the middle and finished by the next: `./dev backups`.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use crate::clients::{made_history, noise};
use crate::harness::{ADMINISTRATOR, Cluster, Git, devflow, run as devflow_does, serve};

/// Slow enough to be killed in the middle, in bytes per second: between the second and the third of
/// three packs.
const RATE: &str = "8000000";
const MIDDLE: Duration = Duration::from_secs(6);
/// Bytes of text that hardly compress.
const NOISE_BYTES: usize = 110_000_000;
/// How long the next backup may have to wait for what the killed one holds.
const HELD: Duration = Duration::from_secs(180);
/// How often it is tried.
const AGAIN: Duration = Duration::from_secs(5);

/// Backs up a cluster while it is in use, restores it into a process that is everything, with each
/// killed once, and compares all objects.
pub fn run() -> anyhow::Result<()> {
    let place = tempfile::tempdir()?;
    let cluster = Cluster::start(place.path(), 3, 1)?;
    let source = made_history(&place.path().join("source"), 10)?;
    source.commit("large.txt", &noise(NOISE_BYTES))?;
    let url = Git::url(&cluster.base(0)?, &format!("{ADMINISTRATOR}/kept.git"));
    source.run(&["push", "--quiet", &url, "main", "--tags"])?;
    let (store, data) = (place.path().join("backups"), place.path().join("frontend1"));
    let (store, data) = (text(&store)?, text(&data)?);
    let take = [
        "admin",
        "backup",
        store,
        "--data",
        data,
        "--encryption-key=include",
    ];

    kill_in_the_middle(&take)?;
    let listed = devflow_does(None, &["admin", "backup", "list", store])?;
    ensure!(listed.is_empty(), "a killed backup is listed: {listed}");
    println!("a backup was killed in the middle, and is not listed");
    source.commit("meanwhile.txt", "meanwhile\n")?;
    source.run(&["push", "--quiet", &url, "main"])?;
    let waited = take_when_free(&take)?;
    println!("the next one was taken {waited:.0?} later, when what the killed one held was free");
    is_whole(store)?;
    prune(&take, store)?;
    println!("of two backups one was pruned, and the other is whole");

    let other = place.path().join("other");
    let back = ["admin", "restore", store, "--data", text(&other)?];
    kill_in_the_middle(&back)?;
    let told = devflow_does(None, &back)?;
    ensure!(told.contains("is back"), "{told}");
    println!("a restore was killed in the middle, and finished by the next");
    let forge = serve("other", place.path())?;
    let url = Git::url(
        forge.listener("http")?,
        &format!("{ADMINISTRATOR}/kept.git"),
    );
    Git::at(place.path()).run(&["clone", "--quiet", "--mirror", &url, "clone"])?;
    let cloned = Git::at(place.path().join("clone")).summary()?.objects;
    let pushed = source.summary()?.objects;
    ensure!(
        cloned == pushed,
        "the clone has other objects than were pushed"
    );
    println!("a clone of what was restored has every object");
    Ok(())
}

fn text(path: &Path) -> anyhow::Result<&str> {
    path.to_str().context("a path is not UTF-8")
}

/// Begins it at a low rate and kills it while it works.
fn kill_in_the_middle(arguments: &[&str]) -> anyhow::Result<()> {
    let mut command = Command::new(devflow()?);
    command.args(arguments).args(["--rate", RATE]);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut child: Child = command.spawn()?;
    thread::sleep(MIDDLE);
    let ended = child.try_wait()?;
    child.kill()?;
    child.wait()?;
    ensure!(
        ended.is_none(),
        "{arguments:?} was over too soon: {ended:?}"
    );
    Ok(())
}

/// Takes a backup as soon as the groups are not held any more; how long that took.
fn take_when_free(take: &[&str]) -> anyhow::Result<Duration> {
    let began = Instant::now();
    while let Err(error) = devflow_does(None, take) {
        let is_held = error.to_string().contains("another backup is being taken");
        if !is_held || began.elapsed() > HELD {
            return Err(error);
        }
        thread::sleep(AGAIN);
    }
    Ok(began.elapsed())
}

fn is_whole(store: &str) -> anyhow::Result<()> {
    let said = devflow_does(None, &["admin", "verify", store])?;
    ensure!(said.contains("is whole"), "{said}");
    Ok(())
}

/// Takes another backup and drops the first.
fn prune(take: &[&str], store: &str) -> anyhow::Result<()> {
    let list = || devflow_does(None, &["admin", "backup", "list", store]);
    let first = list()?;
    let first = first.split_whitespace().next().context("no backup")?;
    devflow_does(None, take)?;
    let pruned = devflow_does(None, &["admin", "backup", "prune", store, "--keep", "1"])?;
    ensure!(pruned.contains(&format!("{first}  begun")), "{pruned}");
    let left = list()?;
    ensure!(left.lines().count() == 1, "{left}");
    is_whole(store)
}
