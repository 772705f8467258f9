//! The cost of a remote region: crossings of the link per operation and per byte, and the slowdown of writes at home.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use jepsen::harness::regions::{BOUNDED, EXACT, HOME, ROUND_TRIP, Regions, Topology};
use jepsen::harness::{ADMINISTRATOR, Git, PASSWORD};
use serde_json::json;

use crate::git::http::{Connection, Request, Target};
use crate::report::{Goal, Report, median, millis};
use crate::web::{client, session};

/// The samples of a remote operation, of which the fastest counts, and of a write at home, of which the median does.
const SAMPLES: usize = 7;
const HOME_SAMPLES: usize = 31;
/// The pause in which the background jobs of a write end.
const PAUSE: Duration = Duration::from_millis(300);
/// The error of a count of crossings that comes from two times.
const TOLERANCE: f64 = 0.5;
const UPLOAD_BYTES: usize = 96 << 20;

/// The sites to measure.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Measure only these.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "sqlite,postgres,three-regions"
    )]
    only: Vec<Shape>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Shape {
    /// Three voters at home and a learner in the remote region.
    Sqlite,
    /// The same with PostgreSQL at home and a standby in the remote region.
    Postgres,
    /// One voter in each of three regions.
    ThreeRegions,
}

#[derive(Clone, Copy)]
enum Operation {
    /// A `GET` of this path, in which `@` stands for the owner.
    Get(&'static str),
    Fetch,
    Comment,
    Push,
}

const PACKAGE: &str = "/api/packages/@/generic/tool/1/file";
/// Each operation with its target of crossings for exact and for bounded reads.
const OPERATIONS: [(&str, Operation, [f64; 2]); 9] = [
    ("repository page", Operation::Get("/@/app"), [1.0, 0.0]),
    (
        "pull request page",
        Operation::Get("/@/app/pulls/1"),
        [1.0, 0.0],
    ),
    ("dashboard", Operation::Get("/"), [2.0, 0.0]),
    (
        "list of repositories",
        Operation::Get("/api/v1/user/repos"),
        [2.0, 0.0],
    ),
    (
        "list of pull requests",
        Operation::Get("/api/v3/repos/@/app/pulls"),
        [1.0, 0.0],
    ),
    ("package file", Operation::Get(PACKAGE), [1.0, 0.0]),
    ("git fetch, 3 requests", Operation::Fetch, [3.0, 0.0]),
    ("comment", Operation::Comment, [3.0, 3.0]),
    ("git push", Operation::Push, [3.0, 3.0]),
];

/// A private repository with a pull request and an issue, and a package.
struct Site<'a> {
    regions: &'a Regions,
    owner: Target,
    cookie: String,
    git: Git,
}

impl<'a> Site<'a> {
    fn create(regions: &'a Regions, directory: &Path) -> Result<Self> {
        let owner = client::with_token(&regions.cluster.base(HOME)?, ADMINISTRATOR, PASSWORD)?;
        let (mut api, cookie) = (
            Connection::open(&owner)?,
            session::of_devflow(&owner.address)?,
        );
        let site = Self {
            regions,
            owner,
            cookie,
            git: Git::init(directory.join("work"), false)?,
        };
        client::post(
            &mut api,
            "/user/repos",
            &json!({ "name": "app", "private": true }),
        )?;
        for branch in ["main", "topic"] {
            site.git.commit("README.md", branch)?;
            site.git.run(&[
                "push",
                "-q",
                &site.url(HOME)?,
                &format!("HEAD:refs/heads/{branch}"),
            ])?;
        }
        let pull = json!({ "title": "Change", "head": "topic", "base": "main" });
        client::post(
            &mut api,
            &format!("/repos/{ADMINISTRATOR}/app/pulls"),
            &pull,
        )?;
        client::post(
            &mut api,
            &format!("/repos/{ADMINISTRATOR}/app/issues"),
            &json!({ "title": "Talk" }),
        )?;
        let path = PACKAGE.replace('@', ADMINISTRATOR);
        api.send(
            Request {
                method: "PUT",
                body: b"content",
                ..Request::get(&path)
            },
            |_| Ok(()),
        )?;
        Ok(site)
    }

    fn url(&self, frontend: usize) -> Result<String> {
        let token = self
            .owner
            .authorization
            .as_deref()
            .and_then(|it| it.strip_prefix("token "));
        let credentials = format!("//{ADMINISTRATOR}:{}@", token.context("no token")?);
        Ok(format!(
            "{}/{ADMINISTRATOR}/app.git",
            self.regions
                .cluster
                .base(frontend)?
                .replace("//", &credentials)
        ))
    }

    /// Returns the milliseconds of one operation.
    fn time(&self, frontend: usize, operation: Operation) -> Result<f64> {
        let (mut target, url) = (
            client::anonymous(&self.regions.cluster.base(frontend)?),
            self.url(frontend)?,
        );
        let is_page = matches!(operation, Operation::Get(path) if !path.starts_with("/api/"));
        target.authorization = self.owner.authorization.clone().filter(|_| !is_page);
        if matches!(operation, Operation::Comment | Operation::Push) {
            self.git.commit("time", &format!("{:?}", Instant::now()))?;
            thread::sleep(PAUSE);
        }
        let (mut connection, began) = (Connection::open(&target)?, Instant::now());
        match operation {
            Operation::Get(path) => {
                let (path, cookie) = (
                    path.replace('@', ADMINISTRATOR),
                    [("Cookie", self.cookie.as_str())],
                );
                connection.send(
                    Request {
                        headers: &cookie[..usize::from(is_page)],
                        ..Request::get(&path)
                    },
                    |_| Ok(()),
                )?;
            }
            Operation::Fetch => drop(self.git.run(&["fetch", "-q", &url, "main"])?),
            Operation::Push => drop(
                self.git
                    .run(&["push", "-q", &url, "HEAD:refs/heads/work"])?,
            ),
            Operation::Comment => {
                let route = format!("/repos/{ADMINISTRATOR}/app/issues/2/comments");
                client::post(&mut connection, &route, &json!({ "body": "A remark." }))?;
            }
        }
        Ok(millis(began.elapsed()))
    }

    fn samples(&self, frontend: usize, operation: Operation, count: usize) -> Result<Vec<f64>> {
        (0..count).map(|_| self.time(frontend, operation)).collect()
    }

    fn crossings(&self, frontend: usize, operation: Operation) -> Result<f64> {
        let fastest = |round_trip| {
            self.regions.set_round_trip(round_trip);
            anyhow::Ok(
                self.samples(frontend, operation, SAMPLES)?
                    .into_iter()
                    .fold(f64::MAX, f64::min),
            )
        };
        let near = fastest(Duration::ZERO)?;
        Ok((fastest(ROUND_TRIP)? - near).max(0.0) / millis(ROUND_TRIP))
    }

    /// Returns the milliseconds of a comment and of a push at home.
    fn home_writes(&self) -> Result<[f64; 2]> {
        let typical =
            |operation| anyhow::Ok(median(&self.samples(HOME, operation, HOME_SAMPLES)?));
        Ok([typical(Operation::Comment)?, typical(Operation::Push)?])
    }
}

fn on_site<T: Send>(
    topology: Topology,
    work: impl FnOnce(&Site<'_>) -> Result<T> + Send,
) -> Result<T> {
    let directory = tempfile::tempdir()?;
    Regions::with(directory.path(), topology, |regions| {
        work(&Site::create(regions, directory.path())?)
    })
}

fn measure(shape: Shape) -> Result<Report> {
    let mut report = Report::new(
        &format!("{shape:?}, {ROUND_TRIP:?} apart"),
        "with the region",
        "without",
    );
    let mut topology = Topology {
        postgres: shape == Shape::Postgres,
        ..Topology::default()
    };
    let alone = if shape == Shape::ThreeRegions {
        topology.nodes = &["home", "remote", "third"];
        None
    } else {
        Some(on_site(
            Topology {
                nodes: &["home"; 3],
                has_remote_frontends: false,
                ..topology
            },
            |site| site.home_writes(),
        )?)
    };
    on_site(topology, |site| {
        let mut writes = Vec::from_iter(alone.map(|_| ("reachable", site.home_writes())));
        for (name, operation, targets) in OPERATIONS {
            for ((frontend, reads), target) in [(EXACT, "exact"), (BOUNDED, "bounded")]
                .into_iter()
                .zip(targets)
            {
                let crossings = site.crossings(frontend, operation)?;
                report.alone(
                    &format!("{name}, {reads}"),
                    "crossings",
                    crossings,
                    Goal::Most(target + TOLERANCE),
                );
            }
        }
        let other_regions = if alone.is_some() { 1.0 } else { 2.0 };
        for (name, from, to) in [
            ("upload at home", HOME, EXACT),
            ("remote upload", EXACT, HOME),
        ] {
            let copies = site.regions.crossings_of_upload(UPLOAD_BYTES, from, to)? / other_regions;
            report.alone(name, "transfers per region", copies, Goal::Most(1.2));
        }
        site.regions.cut();
        writes.extend(alone.map(|_| ("cut off", site.home_writes())));
        for (state, times) in writes {
            for (name, pair) in ["comment", "push"]
                .into_iter()
                .zip(times?.into_iter().zip(alone.unwrap_or_default()))
            {
                report.pairs(
                    &format!("{name} at home, region {state}"),
                    "ms",
                    &[pair],
                    Goal::Most(1.2),
                );
            }
        }
        Ok(())
    })?;
    Ok(report)
}

pub(crate) fn run(options: &Options) -> Result<()> {
    options
        .only
        .iter()
        .try_for_each(|shape| measure(*shape).map(Report::print))
}
