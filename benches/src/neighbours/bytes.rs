//! The server's CPU time and disk writes per byte transferred, and per idle minute.

use std::path::Path;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use jepsen::harness::ADMINISTRATOR;
use serde_json::json;

use super::{put, token};
use crate::git::http::{Connection, Target};
use crate::gitea;
use crate::packages::layers::{pull, with_upstream};
use crate::packages::site::Site;
use crate::processes::processor_time;
use crate::registry::client::Content;
use crate::report::{Goal, Report};
use crate::web::client;

const FILE_BYTES: usize = 250_000_000;
const ROUNDS: usize = 3;
const STEPS: [&str; 4] = [
    "generic upload",
    "generic first download",
    "LFS upload",
    "LFS first download",
];

/// Returns the CPU seconds and the bytes of disk writes that a process spends during `work`.
fn cost(process: u32, work: impl FnOnce() -> Result<()>) -> Result<(f64, f64)> {
    let read = || {
        let io = std::fs::read_to_string(format!("/proc/{process}/io"))?;
        let written: f64 = io
            .lines()
            .find_map(|it| it.strip_prefix("write_bytes: "))
            .context("no write_bytes")?
            .parse()?;
        anyhow::Ok((processor_time(process)?.as_secs_f64(), written))
    };
    let before = read()?;
    work()?;
    read().map(|after| (after.0 - before.0, after.1 - before.1))
}

fn cost_of_pause(process: u32, seconds: u64) -> Result<(f64, f64)> {
    cost(process, || {
        thread::sleep(Duration::from_secs(seconds));
        Ok(())
    })
}

pub(super) fn wait_until_idle(process: u32) -> Result<()> {
    for _ in 0..600 {
        if cost_of_pause(process, 2)?.0 < 0.1 {
            return Ok(());
        }
    }
    bail!("the server stays busy")
}

/// Returns the cost of each of [`STEPS`].
fn round(process: u32, target: &Target, user: &str, number: usize) -> Result<Vec<(f64, f64)>> {
    client::post(
        &mut Connection::open(target)?,
        "/user/repos",
        &json!({ "name": format!("r{number}") }),
    )?;
    // Gitea's LFS routes take a token only as a password.
    let login = STANDARD.encode(format!("{user}:{}", token(target)?));
    let target = &Target {
        authorization: Some(format!("Basic {login}")),
        ..target.clone()
    };
    let (file, object) = (Content::random(FILE_BYTES)?, Content::random(FILE_BYTES)?);
    let generic = format!("/api/packages/{user}/generic/tool/{number}/file");
    let lfs = format!(
        "/{user}/r{number}.git/info/lfs/objects/{}",
        object.digest.trim_start_matches("sha256:")
    );
    let lfs_upload = format!("{lfs}/{FILE_BYTES}");
    let mut costs = Vec::new();
    for (upload, download, content) in [(&generic, &generic, file), (&lfs_upload, &lfs, object)] {
        costs.push(cost(process, || put(target, upload, &content.bytes))?);
        costs.push(cost(process, || {
            client::get(&mut Connection::open(target)?, download)
        })?);
    }
    Ok(costs)
}

pub(super) fn transfers(gitea: Option<&Path>, directory: &Path) -> Result<Report> {
    let (server, site) = Site::devflow("devflow", directory)?;
    let process = server.id().context("the server has ended")?;
    let mut report = Report::new("Files of 250 MB", "DevFlow", "Gitea, or direct");
    if let Some(program) = gitea {
        let (peer, address) = gitea::start(program, directory)?;
        let (target, mut rounds) = (
            client::with_token(&address, gitea::USER, gitea::PASSWORD)?,
            Vec::new(),
        );
        for number in 0..ROUNDS {
            rounds.push((
                round(process, &site.owner, ADMINISTRATOR, number)?,
                round(peer.id(), &target, gitea::USER, number)?,
            ));
        }
        for (index, step) in STEPS.iter().enumerate() {
            let pairs = |part: fn((f64, f64)) -> f64| {
                Vec::from_iter(rounds.iter().map(|it| {
                    [it.0[index], it.1[index]]
                        .map(|it| part(it) / FILE_BYTES as f64)
                        .into()
                }))
            };
            report.pairs(
                step,
                "CPU s per GB",
                &pairs(|it| it.0 * 1e9),
                Goal::Most(1.0),
            );
            if step.ends_with("upload") {
                report.pairs(step, "writes per byte", &pairs(|it| it.1), Goal::None);
            }
        }
    } else {
        report.note("Skipped the comparison: Gitea is not installed.".to_owned());
    }
    let layer = Content::random(FILE_BYTES)?;
    with_upstream(&layer, 100e6, |url| {
        site.add_remote("remote", "container", url)?;
        let (direct, mut proxied) = (pull(&client::anonymous(url), "team/app", &layer)?.1, 0.0);
        let (_, written) = cost(process, || {
            proxied = pull(
                &site.anonymous,
                &format!("{ADMINISTRATOR}/remote/team/app"),
                &layer,
            )?
            .1;
            wait_until_idle(process)
        })?;
        report.pairs(
            "uncached layer at 100 MB/s",
            "ms",
            &[(proxied, direct)],
            Goal::Most(1.2),
        );
        report.alone(
            "uncached layer",
            "writes per byte",
            written / FILE_BYTES as f64,
            Goal::None,
        );
        Ok(())
    })?;
    Ok(report)
}

pub(super) fn idle(directory: &Path) -> Result<Report> {
    let (server, site) = Site::devflow("devflow", directory)?;
    let process = server.id().context("the server has ended")?;
    client::post(
        &mut Connection::open(&site.owner)?,
        "/user/repos",
        &json!({ "name": "app", "auto_init": true }),
    )?;
    cost_of_pause(process, 60)?;
    let (seconds, written) = cost_of_pause(process, 120)?;
    let mut report = Report::new("An idle minute", "DevFlow", "");
    report.alone("CPU time", "s", seconds / 2.0, Goal::Most(0.2));
    report.alone("disk writes", "MB", written / 2e6, Goal::Most(1.0));
    Ok(report)
}
