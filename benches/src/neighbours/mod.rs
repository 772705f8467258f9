//! One owner's page, clone, download and review, alone and beside each kind of busy tenant.

mod bytes;
mod loads;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use clap::{Args, ValueEnum};
use jepsen::harness::{ADMINISTRATOR, Git, Http, PASSWORD};
use serde_json::json;

use self::loads::Neighbour;
use crate::git::http::{Connection, Request, Target};
use crate::packages::site::{Site, get};
use crate::processes::peak_resident_mib;
use crate::registry::client::Content;
use crate::report::{Goal, Report, at, millis};
use crate::review::Project;
use crate::web::{client, session};

const OPERATIONS: [&str; 4] = ["page", "clone", "download", "review"];

/// The time for which a load has the server to itself.
const HEAD_START: Duration = Duration::from_secs(4);

/// The parts to run, and their size.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Run only these.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "crawler,script,documents,push,bytes,idle"
    )]
    only: Vec<Part>,
    /// The samples of each operation.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u16).range(1..))]
    samples: u16,
    /// The repository that the busy tenant pushes.
    #[arg(long, default_value = ".")]
    repository: PathBuf,
    /// Gitea's program.
    #[arg(long)]
    gitea: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Part {
    /// 100 anonymous connections that read every commit.
    Crawler,
    /// 200 connections of one token that search commits, as a runaway job does.
    Script,
    /// 32 anonymous connections that view a large notebook or draw large diagrams.
    Documents,
    /// The first push of a repository, and a commit in each of three forks.
    Push,
    /// The cost of uploads, first downloads and a proxied layer.
    Bytes,
    /// The cost of an idle minute.
    Idle,
}

/// The owner whose requests are timed.
struct Observer<'a> {
    site: &'a Site,
    base: &'a str,
    directory: &'a Path,
    project: Project,
    cookie: String,
}

fn put(target: &Target, path: &str, body: &[u8]) -> Result<()> {
    let headers = &[("Content-Type", "application/octet-stream")];
    Connection::open(target)?.send(
        Request {
            method: "PUT",
            path,
            headers,
            body,
        },
        |_| Ok(()),
    )
}

fn token(target: &Target) -> Result<&str> {
    target
        .authorization
        .as_deref()
        .and_then(|it| it.strip_prefix("token "))
        .context("no token")
}

fn timed(work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let started = Instant::now();
    work().map(|()| millis(started.elapsed()))
}

fn file_path() -> String {
    format!("/api/packages/{ADMINISTRATOR}/generic/tool/1/file")
}

impl Observer<'_> {
    /// Returns the 95th percentile of each operation, in milliseconds.
    fn measure(&self, label: &str, samples: u16) -> Result<[f64; 4]> {
        let token = token(&self.site.owner)?;
        let (http, mut rounds) = (
            Http::new(self.base).as_user(ADMINISTRATOR, token),
            Vec::new(),
        );
        for sample in 0..samples {
            let (name, page) = (format!("{label}{sample}"), format!("/{ADMINISTRATOR}/app"));
            let clone = [
                "clone",
                "-q",
                "--bare",
                "--single-branch",
                &self.project.url,
                &name,
            ];
            rounds.push([
                timed(|| {
                    get(
                        &mut Connection::open(&self.site.anonymous)?,
                        &page,
                        &[("Cookie", &self.cookie)],
                    )
                })?,
                timed(|| Git::at(self.directory).run(&clone).map(drop))?,
                timed(|| get(&mut Connection::open(&self.site.owner)?, &file_path(), &[]))?,
                self.project
                    .push(&name, &["fn main() {}\n".to_owned()])
                    .and_then(|_| self.project.review(&http, &name))?,
            ]);
            eprintln!("{name}: {:.0?} ms", rounds[usize::from(sample)]);
            thread::sleep(Duration::from_millis(300));
        }
        Ok([0, 1, 2, 3].map(|index| at(&Vec::from_iter(rounds.iter().map(|it| it[index])), 95)))
    }
}

fn beside(options: &Options, parts: &[Part], directory: &Path) -> Result<Report> {
    let (server, site) = Site::devflow("devflow", directory)?;
    let base = server.listener("http")?;
    let neighbour = Neighbour::create(base, &options.repository, directory)?;
    let project = Project::create(base, directory, "app", &json!({ "scanning": true }))?;
    put(&site.owner, &file_path(), &Content::random(8 << 20)?.bytes)?;
    let observer = Observer {
        site: &site,
        base,
        directory,
        project,
        cookie: session::of_devflow(&site.owner.address)?,
    };
    observer.measure("warm", 3)?;
    let process = server.id().context("the server has ended")?;
    bytes::wait_until_idle(process)?;
    let quiet = observer.measure("quiet", options.samples)?;
    let mut report = Report::new("The 95th percentile beside a busy tenant", "busy", "quiet");
    for part in parts {
        let (label, stop, served) = (
            format!("{part:?}").to_lowercase(),
            AtomicBool::new(false),
            AtomicU64::new(0),
        );
        let busy = thread::scope(|scope| {
            let load = scope.spawn(|| neighbour.run(*part, &stop, &served));
            thread::sleep(HEAD_START * u32::from(*part != Part::Push));
            let busy = observer.measure(&label, options.samples);
            stop.store(true, Ordering::Relaxed);
            load.join()
                .map_err(|_| anyhow!("the load panicked"))?
                .and(busy)
        })?;
        for (index, operation) in OPERATIONS.iter().enumerate() {
            report.pairs(
                &format!("{label}: {operation}"),
                "ms",
                &[(busy[index], quiet[index])],
                Goal::Most(2.0),
            );
        }
        report.alone(
            &format!("{label}: its own successful requests"),
            "",
            served.into_inner() as f64,
            Goal::None,
        );
        report.alone(
            &format!("{label}: peak memory so far"),
            "MB",
            (peak_resident_mib(process)? << 20) as f64 / 1e6,
            Goal::Most(1000.0),
        );
    }
    Ok(report)
}

fn user(base: &str, name: &str) -> Result<Target> {
    let new = client::new_user(name);
    Http::new(base).call("POST", "/api/v1/admin/users", Some(&new))?;
    client::with_token(base, name, new["password"].as_str().unwrap_or(PASSWORD))
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let loads = Vec::from_iter(options.only.iter().copied().filter(|it| *it <= Part::Push));
    if !loads.is_empty() {
        beside(options, &loads, tempfile::tempdir()?.path())?.print();
    }
    if options.only.contains(&Part::Bytes) {
        bytes::transfers(options.gitea.as_deref(), tempfile::tempdir()?.path())?.print();
    }
    if options.only.contains(&Part::Idle) {
        bytes::idle(tempfile::tempdir()?.path())?.print();
    }
    Ok(())
}
