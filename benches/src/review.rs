//! The time of an automated review, and the cost of scanning a push for secrets. The input is the Rust
//! code of the current directory's repository.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, Git, Http, serve};
use serde_json::{Value, json};

use crate::report::{Goal, Report, median, millis};

/// The longest that a review may take.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The number of rounds.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Rounds. Each measures both figures.
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

/// A repository with one commit.
pub(crate) struct Project {
    git: Git,
    pub(crate) url: String,
    api: String,
}

impl Project {
    pub(crate) fn create(
        base: &str,
        directory: &Path,
        name: &str,
        settings: &Value,
    ) -> Result<Self> {
        let (http, api) = (
            Http::new(base),
            format!("/api/v1/repos/{ADMINISTRATOR}/{name}"),
        );
        http.call("POST", "/api/v1/user/repos", Some(&json!({ "name": name })))?;
        http.call("PATCH", &format!("{api}/security/settings"), Some(settings))?;
        let (git, url) = (
            Git::init(directory.join(name), false)?,
            Git::url(base, &format!("{ADMINISTRATOR}/{name}.git")),
        );
        git.commit("README.md", "# Project\n")?;
        git.run(&["push", "--quiet", &url, "main"])?;
        Ok(Self { git, url, api })
    }

    /// Pushes files on a new branch, and returns the milliseconds that the push takes.
    pub(crate) fn push(&self, branch: &str, files: &[String]) -> Result<f64> {
        self.git
            .run(&["switch", "--quiet", "--create", branch, "main"])?;
        for (index, text) in files.iter().enumerate() {
            fs::write(
                self.git.directory().join(format!("file{index}.rs")),
                format!("{text}// {branch}\n"),
            )?;
        }
        self.git.run(&["add", "--all"])?;
        self.git
            .run(&["commit", "--quiet", "--message=Add files"])?;
        let start = Instant::now();
        self.git.run(&["push", "--quiet", &self.url, branch])?;
        Ok(millis(start.elapsed()))
    }

    /// Returns the milliseconds from opening a pull request until its review and its scans are complete.
    pub(crate) fn review(&self, http: &Http, branch: &str) -> Result<f64> {
        let (new, start) = (
            json!({ "title": branch, "head": branch, "base": "main" }),
            Instant::now(),
        );
        let pull = http.call("POST", &format!("{}/pulls", self.api), Some(&new))?;
        let path = format!("{}/pulls/{}/ai-review", self.api, pull["number"]);
        while http.call("GET", &path, None)?["status"] != "completed" {
            ensure!(start.elapsed() < TIMEOUT, "the review did not complete");
            sleep(Duration::from_millis(20));
        }
        Ok(millis(start.elapsed()))
    }
}

/// Takes files until their sizes add up to `total`.
fn take(
    files: &mut impl Iterator<Item = String>,
    total: usize,
    size: fn(&str) -> usize,
) -> Result<Vec<String>> {
    let mut taken = Vec::<String>::new();
    while taken.iter().map(|text| size(text)).sum::<usize>() < total {
        taken.push(files.next().context("there are no Rust files here")?);
    }
    Ok(taken)
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let paths = Git::at(".").run(&["ls-files", "*.rs"])?;
    let mut files = paths
        .lines()
        .cycle()
        .map_while(|path| fs::read_to_string(path).ok());
    let scratch = tempfile::tempdir()?;
    let server = serve("devflow", scratch.path())?;
    let base = server.listener("http")?;
    let create = |name: &str, scanning: bool, mode: &str| {
        Project::create(
            base,
            scratch.path(),
            name,
            &json!({ "scanning": scanning, "push_protection": mode }),
        )
    };
    let (reviewed, on, off) = (
        create("reviewed", true, "off")?,
        create("on", false, "warn")?,
        create("off", false, "off")?,
    );
    let (mut reviews, mut pushes) = (Vec::new(), Vec::new());
    for round in 0..=options.rounds {
        let (branch, megabyte) = (
            format!("round{round}"),
            take(&mut files, 1_000_000, str::len)?,
        );
        let push = (on.push(&branch, &megabyte)?, off.push(&branch, &megabyte)?);
        reviewed.push(
            &branch,
            &take(&mut files, 1000, |text| text.lines().count())?,
        )?;
        sleep(Duration::from_secs(2));
        let review = reviewed.review(&Http::new(base), &branch)?;
        sleep(Duration::from_secs(1));
        // The first round warms the caches.
        if round > 0 {
            pushes.push(push);
            reviews.push(review);
        }
    }
    let added = Vec::from_iter(pushes.iter().map(|(on, off)| on - off));
    let mut report = Report::new("Review and scanning", "DevFlow", "without scanning");
    report.alone(
        "review and scans of 1,000 lines",
        "ms",
        median(&reviews),
        Goal::Most(2000.0),
    );
    report.pairs("push of 1 MB", "ms", &pushes, Goal::None);
    report.alone(
        "added by secret scanning",
        "ms",
        median(&added),
        Goal::Most(50.0),
    );
    report.print();
    Ok(())
}
