//! The time to open, view and merge a pull request. The servers take turns within each round.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::ensure;
use jepsen::harness::Git;
use serde_json::json;

use super::site::{Site, Sites};
use super::{Options, client};
use crate::git::http::Connection;
use crate::report::{Goal, Report, millis};

const TARGET_RATIO: f64 = 0.2;
const CHANGED_FILES: usize = 100;
/// The pause before each timed request, in which a server's background work ends.
pub(super) const SETTLE: Duration = Duration::from_secs(4);

const FIGURES: [(&str, Goal); 5] = [
    ("open", Goal::None),
    ("merge", Goal::None),
    ("open and merge", Goal::Most(TARGET_RATIO)),
    ("files tab, first view", Goal::Most(TARGET_RATIO)),
    ("files tab, second view", Goal::Most(TARGET_RATIO)),
];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let sites = Sites::start(options, directory.path())?;
    Git::at(directory.path()).run(&["clone", "--quiet", &sites.ours.url, "work"])?;
    let work = Git::at(directory.path().join("work"));
    let mut rounds = Vec::new();
    for round in 0..=usize::from(options.rounds) {
        let branch = format!("change-{round}");
        commit_change(&work, round)?;
        let time = |site| time_pull_request(site, &work, &branch);
        rounds.push((time(&sites.ours)?, time(&sites.theirs)?));
    }
    let title = format!("A pull request that changes {CHANGED_FILES} files, beside Gitea");
    let mut report = Report::new(&title, "DevFlow", "Gitea");
    for (index, (what, goal)) in FIGURES.into_iter().enumerate() {
        // The first round warms both servers up.
        let pairs = rounds[1..]
            .iter()
            .map(|(ours, theirs)| (ours[index], theirs[index]));
        report.pairs(what, "ms", &pairs.collect::<Vec<_>>(), goal);
    }
    report.print();
    Ok(())
}

/// Commits a new line in the middle of files that no other round changes, on the original `main`.
fn commit_change(work: &Git, round: usize) -> anyhow::Result<()> {
    work.run(&["checkout", "--quiet", "--detach", "origin/main"])?;
    let all = work.run(&["ls-files", "*.rs"])?;
    let files: Vec<_> = all
        .lines()
        .skip(round * CHANGED_FILES)
        .take(CHANGED_FILES)
        .collect();
    ensure!(
        files.len() == CHANGED_FILES,
        "the repository has too few Rust files for this many rounds"
    );
    for file in files {
        let path = work.directory().join(file);
        let text = fs::read_to_string(&path)?;
        let mut lines: Vec<_> = text.split_inclusive('\n').collect();
        lines.insert(lines.len() / 2, "// A changed line.\n");
        fs::write(path, lines.concat())?;
    }
    work.run(&["commit", "--quiet", "--all", "--message=Change many files"])
        .map(drop)
}

/// Returns the milliseconds of each of [`FIGURES`].
fn time_pull_request(site: &Site, work: &Git, branch: &str) -> anyhow::Result<[f64; 5]> {
    work.run(&["push", &site.url, &format!("HEAD:refs/heads/{branch}")])?;
    let pulls = format!("/repos/{}/pulls", site.repository);
    let mut connection = Connection::open(&site.owner)?;
    let new = json!({ "title": branch, "base": "main", "head": branch });
    let (pull, open) = timed(|| client::post(&mut connection, &pulls, &new))?;
    let files = format!("/{}/pulls/{}/files", site.repository, pull["number"]);
    let mut visitor = Connection::open(&site.anonymous)?;
    let ((), first) = timed(|| client::get(&mut visitor, &files))?;
    let ((), second) = timed(|| client::get(&mut visitor, &files))?;
    let route = format!("{pulls}/{}/merge", pull["number"]);
    let (_, merge) = timed(|| client::post(&mut connection, &route, &json!({ "Do": "merge" })))?;
    Ok([open, merge, open + merge, first, second])
}

fn timed<T>(request: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<(T, f64)> {
    sleep(SETTLE);
    let started = Instant::now();
    Ok((request()?, millis(started.elapsed())))
}
