//! Server CPU per request and private memory, beside Gitea.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::Context;
use jepsen::harness::Git;
use serde_json::json;

use super::gh::cpu_time;
use super::site::{Site, Sites};
use super::{Options, client, session};
use crate::clients::concurrently;
use crate::git::http::{Connection, Request};
use crate::processes::{anonymous_mib, processor_time};
use crate::report::{Goal, Report, millis};

const TARGET_RATIO: f64 = 0.05;
const CLIENTS: usize = 8;
const LOAD: Duration = Duration::from_secs(2);
const COMMENTS: usize = 20;
const CHANGED_FILES: usize = 10;
const NEW_ISSUES: u32 = 60;
/// The CPU time per second below which a server's background work has ended.
const IDLE: Duration = Duration::from_millis(50);

#[derive(Clone, Copy)]
enum Visitor {
    Anonymous,
    Owner,
}

/// `~` stands for the repository, and `FILE` for the source file.
const PAGES: [(&str, &str, Visitor); 8] = [
    ("issue", "/~/issues/1", Visitor::Anonymous),
    ("issue, signed in", "/~/issues/1", Visitor::Owner),
    ("pull request", "/~/pulls/2", Visitor::Anonymous),
    ("pull request, signed in", "/~/pulls/2", Visitor::Owner),
    ("repository", "/~", Visitor::Anonymous),
    ("file", "/~/src/branch/main/FILE", Visitor::Anonymous),
    ("issue list", "/~/issues", Visitor::Anonymous),
    ("dashboard, signed in", "/", Visitor::Owner),
];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let work = excerpt(options, &directory.path().join("work"))?;
    let sites = Sites::with_repository(options, directory.path(), work.directory())?;
    let (ours, theirs) = (&sites.ours, &sites.theirs);
    commit_change(&work)?;
    fill(ours, &work)?;
    fill(theirs, &work)?;
    let our_cookie = session::of_devflow(&ours.anonymous.address)?;
    let their_cookie = session::of_gitea(&theirs.anonymous.address)?;
    let title = "Server CPU per request and memory, beside Gitea";
    let (mut report, goal) = (
        Report::new(title, "DevFlow", "Gitea"),
        Goal::Most(TARGET_RATIO),
    );
    let pair = (create_issues(ours)?, create_issues(theirs)?);
    report.pairs("new issue, with its background work", "ms", &[pair], goal);
    for (what, path, visitor) in PAGES {
        let path = path.replace("FILE", &options.file);
        let pair = (
            load(ours, &path, visitor, &our_cookie)?,
            load(theirs, &path, visitor, &their_cookie)?,
        );
        report.pairs(what, "ms", &[pair], goal);
    }
    let memory = |site: &Site| anonymous_mib(site.process).map(|mib| mib as f64);
    let pair = (memory(ours)?, memory(theirs)?);
    report.pairs("private memory afterwards", "MiB", &[pair], Goal::Most(1.0));
    report.note(format!(
        "Each page was requested by {CLIENTS} clients for {LOAD:?}. The issue and the pull request have {COMMENTS} comments."
    ));
    report.print();
    Ok(())
}

/// Waits until a server's background work has ended, and returns how long that took.
pub(super) fn wait_until_idle(process: u32) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let pause = || {
        thread::sleep(Duration::from_secs(1));
        Ok(())
    };
    while cpu_time(process, pause)? > IDLE {}
    Ok(started.elapsed())
}

/// Commits the README and the directory of the source file, which both servers index in moments.
fn excerpt(options: &Options, directory: &Path) -> anyhow::Result<Git> {
    let work = Git::init(directory, false)?;
    let parent = options.file.rsplit_once('/').map_or(".", |it| it.0);
    let files = Git::at(&options.repository).run(&["ls-files", "README.md", parent])?;
    for file in files.lines() {
        let copy = directory.join(file);
        fs::create_dir_all(copy.parent().context("a file has no directory")?)?;
        fs::copy(options.repository.join(file), copy).with_context(|| format!("copy {file}"))?;
    }
    work.run(&["add", "."])?;
    work.run(&["commit", "--quiet", "--message=Add the sources"])?;
    Ok(work)
}

fn commit_change(work: &Git) -> anyhow::Result<()> {
    for file in work.run(&["ls-files"])?.lines().take(CHANGED_FILES) {
        let path = work.directory().join(file);
        fs::write(
            &path,
            [fs::read(&path)?.as_slice(), b"// A new line.\n"].concat(),
        )?;
    }
    work.run(&["commit", "--quiet", "--all", "--message=Change some files"])
        .map(drop)
}

/// Returns a text with the markup that comments usually have.
fn text(site: &Site, number: usize) -> String {
    let owner = site.repository.split('/').next().unwrap_or_default();
    format!(
        "Attempt {number} **fails** in `commit`, as in #1. @{owner}, see [the guide](https://example.org/{number}).\n\n\
         - Start a node\n- Send {number} writes\n\n```rust\nlet index = log.append(entry, {number})?;\n```\n"
    )
}

/// Opens issue 1 and pull request 2, and comments on both.
fn fill(site: &Site, work: &Git) -> anyhow::Result<()> {
    work.run(&["push", &site.url, "HEAD:refs/heads/change"])?;
    // Gitea learns of a branch in the background.
    wait_until_idle(site.process)?;
    let mut connection = Connection::open(&site.owner)?;
    let mut post = |route: &str, body| {
        let route = format!("/repos/{}/{route}", site.repository);
        client::post(&mut connection, &route, &body)
    };
    post(
        "issues",
        json!({ "title": "Writes fail", "body": text(site, 0) }),
    )?;
    let pull =
        json!({ "title": "Retry writes", "body": text(site, 1), "base": "main", "head": "change" });
    post("pulls", pull)?;
    for number in 0..2 * COMMENTS {
        let route = format!("issues/{}/comments", 1 + number % 2);
        post(&route, json!({ "body": text(site, 2 + number) }))?;
    }
    Ok(())
}

/// Returns the milliseconds of CPU per new issue, until the server is idle again.
fn create_issues(site: &Site) -> anyhow::Result<f64> {
    wait_until_idle(site.process)?;
    let mut connection = Connection::open(&site.owner)?;
    let route = format!("/repos/{}/issues", site.repository);
    let total = cpu_time(site.process, || {
        for number in 0..NEW_ISSUES {
            let body = format!("Case {number} **fails** in `commit`.");
            let issue = json!({ "title": format!("Case {number} fails"), "body": body });
            client::post(&mut connection, &route, &issue)?;
        }
        wait_until_idle(site.process).map(drop)
    })?;
    Ok(millis(total / NEW_ISSUES))
}

/// Returns the milliseconds of CPU per request of a page, after a first one.
fn load(site: &Site, path: &str, visitor: Visitor, cookie: &str) -> anyhow::Result<f64> {
    let path = path.replace('~', &site.repository);
    let signed_in = [("Cookie", cookie), ("Accept-Encoding", "gzip")];
    let request = Request {
        headers: match visitor {
            Visitor::Anonymous => &[],
            Visitor::Owner => &signed_in,
        },
        ..Request::get(&path)
    };
    Connection::open(&site.anonymous)?.send(request, |_| Ok(()))?;
    let (before, started) = (processor_time(site.process)?, Instant::now());
    let counts = concurrently(CLIENTS, || {
        let (mut connection, mut count) = (Connection::open(&site.anonymous)?, 0_u32);
        while count == 0 || started.elapsed() < LOAD {
            connection.send(request, |_| Ok(()))?;
            count += 1;
        }
        Ok(count)
    })?;
    let total = processor_time(site.process)?.saturating_sub(before);
    Ok(millis(total / counts.iter().sum::<u32>()))
}
