//! The browser's cost of reviewing a large pull request, beside Gitea. `browser.js` drives Chromium.

use std::process::{Command, Stdio};

use anyhow::{Context, bail, ensure};
use jepsen::harness::Git;
use serde_json::json;

use super::site::{Site, Sites};
use super::{Options, client};
use crate::git::http::Connection;
use crate::report::{Goal, Report, median};

const CHANGED_FILES: usize = 100;
/// The most commits that the pull request may span.
const COMMITS: usize = 500;

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let sites = Sites::start(options, directory.path())?;
    let git = Git::at(&options.repository);
    let base = find_base(&git)?;
    for site in [&sites.ours, &sites.theirs] {
        git.run(&["push", &site.url, &format!("{base}:refs/heads/base")])?;
        // Gitea records a pushed branch in the background.
        std::thread::sleep(super::pulls::SETTLE);
        let pull = json!({ "title": "The latest commits", "base": "base", "head": "main" });
        let route = format!("/repos/{}/pulls", site.repository);
        client::post(&mut Connection::open(&site.owner)?, &route, &pull)?;
    }
    let (mut cpu, mut saved) = (Vec::new(), Vec::new());
    for _ in 0..options.rounds {
        let (ours, theirs) = (
            review(&sites.ours, "devflow")?,
            review(&sites.theirs, "gitea")?,
        );
        cpu.push((ours.0, theirs.0));
        saved.extend(ours.1);
    }
    let size = git.run(&["diff", "--shortstat", &base, "HEAD"])?;
    let mut report = Report::new(
        &format!("A review in Chromium: {}", size.trim()),
        "DevFlow",
        "Gitea",
    );
    report.pairs(
        "main thread's CPU until a comment can be typed",
        "ms",
        &cpu,
        Goal::Most(0.25),
    );
    report.alone(
        "until a saved comment is shown",
        "ms",
        median(&saved),
        Goal::Most(200.0),
    );
    report.print();
    Ok(())
}

/// Returns the nearest ancestor of HEAD that differs from it in enough files.
fn find_base(git: &Git) -> anyhow::Result<String> {
    for distance in 1..=COMMITS {
        let base = format!("HEAD~{distance}");
        if git
            .run(&["diff", "--name-only", &base, "HEAD"])?
            .lines()
            .count()
            >= CHANGED_FILES
        {
            return Ok(base);
        }
    }
    bail!("the last {COMMITS} commits change fewer than {CHANGED_FILES} files")
}

/// Returns the milliseconds of CPU time, and on DevFlow those until a saved comment was shown.
fn review(site: &Site, product: &str) -> anyhow::Result<(f64, Option<f64>)> {
    let mut node = Command::new("node");
    node.args(["benches/src/web/browser.js", product, &site.url]);
    let output = node.stderr(Stdio::inherit()).output().context("run node")?;
    ensure!(
        output.status.success(),
        "the browser failed; it needs Chromium and `npm ci`"
    );
    Ok(serde_json::from_slice(&output.stdout)?)
}
