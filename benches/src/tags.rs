//! The background work that a push of many tags causes in a repository with a webhook.
//!
//! It speaks the protocol itself, because git's own time over HTTP is quadratic in the number of refs.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::json;

use crate::git::commits::{Base, empty_pack};
use crate::git::http::{Connection, Target};
use crate::git::protocol::{Update, push};
use crate::import::start_devflow;
use crate::processes::processor_time;
use crate::report::{Goal, Report};
use crate::web::client;

/// The most tags of a push for which a new webhook gets events.
const QUOTA: usize = 100;

/// The time between two readings of the server's CPU time.
const STEP: Duration = Duration::from_millis(250);

/// The CPU time in a step from which the server is busy.
const BUSY: Duration = Duration::from_millis(25);

/// The time without a busy step after which it is idle.
const QUIET: Duration = Duration::from_secs(3);

/// The longest wait for that.
const PATIENCE: Duration = Duration::from_secs(900);

/// The size of the push.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The tags to push.
    #[arg(long, default_value_t = 5000, value_parser = clap::value_parser!(u32).range(1..))]
    tags: u32,
}

/// The request line and the arrival of each delivery.
type Arrivals = Arc<Mutex<Vec<(String, Instant)>>>;

struct Site {
    owner: Target,
    process: u32,
    receiver: String,
    arrivals: Arrivals,
}

/// Responds to the deliveries of one connection.
fn receive(stream: TcpStream, arrivals: &Arrivals) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let Some(request) = head.first() else {
            return Ok(());
        };
        let length = head.iter().find_map(|line| {
            let line = line.to_ascii_lowercase();
            line.strip_prefix("content-length:")?.trim().parse().ok()
        });
        let mut body = reader.by_ref().take(length.unwrap_or(0));
        io::copy(&mut body, &mut io::sink())?;
        let arrival = (request.clone(), Instant::now());
        (arrivals.lock().unwrap_or_else(PoisonError::into_inner)).push(arrival);
        (reader.get_mut()).write_all(b"HTTP/1.1 204 No Content\r\n\r\n")?;
    }
}

/// Starts the webhooks' receiver, and returns its address.
fn start_receiver(arrivals: &Arrivals) -> Result<String> {
    let (listener, arrivals) = (TcpListener::bind("127.0.0.1:0")?, Arc::clone(arrivals));
    let address = format!("http://{}", listener.local_addr()?);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let arrivals = Arc::clone(&arrivals);
            thread::spawn(move || receive(stream, &arrivals));
        }
    });
    Ok(address)
}

impl Site {
    /// Creates a repository with a commit and a webhook. Returns the commit's id.
    fn create(&self, name: &str) -> Result<String> {
        let mut connection = Connection::open(&self.owner)?;
        client::post(&mut connection, "/user/repos", &json!({ "name": name }))?;
        let commit = Base::default().commit(None, "first");
        self.push(name, &["refs/heads/main".into()], &commit.id, &commit.pack)?;
        self.wait_until_idle()?;
        let config = json!({ "url": format!("{}/{name}", self.receiver), "content_type": "json" });
        let events = ["push", "create"];
        let hook = json!({ "type": "gitea", "active": true, "events": events, "config": config });
        let route = format!("/repos/{ADMINISTRATOR}/{name}/hooks");
        client::post(&mut Connection::open(&self.owner)?, &route, &hook)?;
        Ok(commit.id)
    }

    fn push(&self, repository: &str, refs: &[String], id: &str, pack: &[u8]) -> Result<()> {
        let updates = Vec::from_iter(refs.iter().map(|name| Update {
            old: None,
            new: id.to_owned(),
            name: name.clone(),
        }));
        let path = format!("/{ADMINISTRATOR}/{repository}.git");
        push(&self.owner, &path, &updates, pack)
    }

    /// Returns when the server was last busy.
    fn wait_until_idle(&self) -> Result<Instant> {
        let (started, mut used) = (Instant::now(), processor_time(self.process)?);
        let mut busy = started;
        while busy.elapsed() < QUIET {
            ensure!(started.elapsed() < PATIENCE, "the server is still busy");
            thread::sleep(STEP);
            let before = std::mem::replace(&mut used, processor_time(self.process)?);
            if used.saturating_sub(before) >= BUSY {
                busy = Instant::now();
            }
        }
        Ok(busy)
    }

    /// Returns the arrivals of a repository's deliveries since a time.
    fn deliveries(&self, repository: &str, since: Instant) -> Vec<Instant> {
        let arrivals = self.arrivals.lock().unwrap_or_else(PoisonError::into_inner);
        let start = format!("POST /{repository} ");
        let own = arrivals.iter().filter(|(line, _)| line.starts_with(&start));
        Vec::from_iter(own.map(|(_, at)| *at).filter(|at| *at >= since))
    }

    /// Pushes tags in groups of `size`, and then one to another repository.
    fn measure(&self, tags: &[String], size: usize, report: &mut Report) -> Result<()> {
        let (name, other) = (format!("tags-{size}"), format!("other-{size}"));
        let (commit, other_commit) = (self.create(&name)?, self.create(&other)?);
        let (started, used) = (Instant::now(), processor_time(self.process)?);
        for tags in tags.chunks(size) {
            self.push(&name, tags, &commit, &empty_pack())?;
        }
        let pushed = Instant::now();
        self.push(&other, &tags[..1], &other_commit, &empty_pack())?;
        let busy = self.wait_until_idle()? - started;
        let cpu = processor_time(self.process)?.saturating_sub(used);
        let first = self.deliveries(&other, pushed).first().copied();
        let delay = first.context("the other repository's webhook got nothing")? - pushed;
        let received = self.deliveries(&name, started).len();
        let events: usize = tags.chunks(size).map(|it| 2 * it.len().min(QUOTA)).sum();
        ensure!(received >= events, "{received} of {events} events arrived");
        for (what, time) in [
            ("pushing", pushed - started),
            ("until the server is idle", busy),
            ("CPU time", cpu),
            ("until another repository's event arrives", delay),
        ] {
            let what = format!("{size} tags per push, {received} events: {what}");
            report.alone(&what, "s", time.as_secs_f64(), Goal::None);
        }
        Ok(())
    }
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let (directory, arrivals) = (tempfile::tempdir()?, Arrivals::default());
    let devflow = start_devflow(directory.path())?;
    let site = Site {
        owner: client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?,
        process: devflow.id().context("the server has ended")?,
        receiver: start_receiver(&arrivals)?,
        arrivals,
    };
    let tags = Vec::from_iter((0..options.tags).map(|number| format!("refs/tags/v{number:07}")));
    let title = format!("{} tags with a webhook", tags.len());
    let mut report = Report::new(&title, "DevFlow", "");
    site.measure(&tags, tags.len(), &mut report)?;
    if tags.len() > QUOTA {
        site.measure(&tags, QUOTA, &mut report)?;
    }
    report.print();
    Ok(())
}
