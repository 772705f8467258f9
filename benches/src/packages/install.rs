//! `npm install` without a lock file or a client cache, through two proxies of one local upstream.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use jepsen::harness::{ADMINISTRATOR, free_address};
use serde_json::json;

use super::Options;
use super::site::{MAX_AGE_SECONDS, Package, Site};
use crate::git::child::Daemon;
use crate::report::{Goal, Report};
use crate::web::latency::fill;

/// The direct dependencies and the versions of each package.
const DEPENDENCIES: usize = 4;
const VERSIONS: usize = 3;

pub(super) fn measure(options: &Options, directory: &Path) -> Result<Report> {
    let program = options.verdaccio.as_ref().context("pass --verdaccio")?;
    let count = usize::from(options.packages);
    let (_upstream, upstream) = Site::devflow("upstream", directory)?;
    fill(&upstream.owner, count, |connection, number| {
        let children = number * DEPENDENCIES + 1..count.min((number + 1) * DEPENDENCIES + 1);
        (0..VERSIONS).try_for_each(|minor| {
            upstream.publish(connection, &Package::new(number, minor, children.clone())?)
        })
    })?;
    let direct = format!("{}{}", upstream.anonymous.address, upstream.path);
    // This fills the upstream's own caches, which the first proxy would otherwise pay for.
    install(&direct, count)?;
    let url = format!("http://{direct}");

    let (mut cold, mut warm) = (Vec::new(), Vec::new());
    // Each cold round has new proxies. The last ones also serve the warm rounds.
    for number in 1..=options.rounds {
        let directory = tempfile::tempdir_in(directory)?;
        let (_devflow, site) = Site::devflow("devflow", directory.path())?;
        site.add_remote("remote", "npm", &url)?;
        let ours = format!(
            "{}/api/registries/{ADMINISTRATOR}/remote",
            site.anonymous.address
        );
        let (_verdaccio, theirs) = start_verdaccio(program, directory.path(), &url)?;
        let round = || anyhow::Ok((install(&ours, count)?, install(&theirs, count)?));
        cold.push(round()?);
        if number == options.rounds {
            warm = (0..options.rounds)
                .map(|_| round())
                .collect::<Result<_>>()?;
        }
    }
    let title = format!("npm install of {count} packages through a proxy");
    let mut report = Report::new(&title, "DevFlow", "Verdaccio");
    report.pairs("cold", "s", &cold, Goal::Most(1.0));
    report.pairs("warm", "s", &warm, Goal::Most(1.0));
    Ok(report)
}

/// Starts Verdaccio as a proxy without an access log, and returns its address.
fn start_verdaccio(program: &Path, directory: &Path, url: &str) -> Result<(Daemon, String)> {
    let address = free_address()?.to_string();
    let config = json!({
        "storage": "verdaccio",
        "listen": address,
        "web": { "enable": false },
        "auth": { "htpasswd": { "file": "htpasswd" } },
        "uplinks": { "local": { "url": url, "maxage": format!("{MAX_AGE_SECONDS}s") } },
        "packages": { "**": { "access": "$all", "proxy": "local" } },
        "log": { "type": "stdout", "level": "error" },
    });
    fs::write(directory.join("verdaccio.yaml"), config.to_string())?;
    let mut command = isolated(program, directory);
    command.args(["--config", "./verdaccio.yaml"]);
    command.env("NODE_ENV", "production");
    Ok((Daemon::start("verdaccio", command, &address)?, address))
}

/// Returns a command that gets none of the user's settings, such as a proxy or a registry.
fn isolated(program: &Path, home: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().current_dir(home).env("HOME", home);
    command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command
}

/// Installs the tree into an empty directory, and returns the seconds that it took.
fn install(registry: &str, count: usize) -> Result<f64> {
    let directory = tempfile::tempdir()?;
    fs::write(directory.path().join("package.json"), "{}")?;
    let mut command = isolated(Path::new("npm"), directory.path());
    command.args("install package-0 --no-audit --no-fund --no-update-notifier".split(' '));
    command.arg(format!("--registry=http://{registry}/"));
    let started = Instant::now();
    let output = command.output().context("run npm")?;
    let seconds = started.elapsed().as_secs_f64();
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "npm install failed: {errors}");
    let entries = fs::read_dir(directory.path().join("node_modules"))?.flatten();
    let found = entries.filter(|it| it.path().is_dir()).count();
    ensure!(found == count, "npm installed only {found} packages");
    Ok(seconds)
}
