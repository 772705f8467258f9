//! The Activity page and an undo, in histories of two sizes.
//!
//! It speaks the protocol itself, because git's own time over HTTP is quadratic in the number of refs.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::{Value, json};

use crate::git::commits::{Base, empty_pack};
use crate::git::http::{Connection, Request, Target};
use crate::git::protocol::{Update, push};
use crate::import::start_devflow;
use crate::report::{Goal, Report, median};
use crate::web::client;

/// The branches that each push creates or deletes.
const BRANCHES: u32 = 500;

/// The requests for each figure of a page.
const REQUESTS: i64 = 21;

/// The longest wait for the entries of a push.
const PATIENCE: Duration = Duration::from_secs(300);

/// The sizes of the histories.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The entries of each history, in multiples of 1,000.
    #[arg(long, value_delimiter = ',', default_values_t = [1000, 100_000])]
    entries: Vec<u32>,
}

struct Repository<'a> {
    owner: &'a Target,
    /// `OWNER/NAME`.
    name: String,
    commit: String,
}

impl<'a> Repository<'a> {
    fn create(owner: &'a Target, name: &str) -> Result<Self> {
        let body = json!({ "name": name, "private": false });
        client::post(&mut Connection::open(owner)?, "/user/repos", &body)?;
        let (name, commit) = (
            format!("{ADMINISTRATOR}/{name}"),
            Base::default().commit(None, "first"),
        );
        let main = Update {
            old: None,
            new: commit.id.clone(),
            name: "refs/heads/main".to_owned(),
        };
        push(owner, &format!("/{name}.git"), &[main], &commit.pack)?;
        let commit = commit.id;
        Ok(Self {
            owner,
            name,
            commit,
        })
    }

    /// Returns the newest entry, or null.
    fn newest(&self) -> Result<Value> {
        let path = format!("/api/v1/repos/{}/ref-history?limit=1", self.name);
        let read = |body: &mut dyn std::io::Read| Ok(serde_json::from_reader(body)?);
        let mut page: Value = Connection::open(self.owner)?.send(Request::get(&path), read)?;
        Ok(page["entries"]
            .get_mut(0)
            .map(Value::take)
            .unwrap_or_default())
    }

    /// Creates or deletes all branches in one push. Returns its last entry, once that is recorded.
    fn push_branches(&self, is_deletion: bool) -> Result<Value> {
        let name = |number: u32| format!("refs/heads/team/{number:03}");
        let updates = Vec::from_iter((0..BRANCHES).map(|number| Update {
            old: is_deletion.then(|| self.commit.clone()),
            new: if is_deletion {
                "0".repeat(40)
            } else {
                self.commit.clone()
            },
            name: name(number),
        }));
        let pack = if is_deletion {
            Vec::new()
        } else {
            empty_pack()
        };
        push(self.owner, &format!("/{}.git", self.name), &updates, &pack)?;
        let started = Instant::now();
        loop {
            let entry = self.newest()?;
            if entry["ref"] == name(BRANCHES - 1) && entry["new_sha"].is_null() == is_deletion {
                return Ok(entry);
            }
            ensure!(started.elapsed() < PATIENCE, "the push was not recorded");
            thread::sleep(Duration::from_millis(50));
        }
    }

    /// Returns the median time of the pages after an entry, in milliseconds. Each request starts one entry later,
    /// because a frontend caches the results of repeated queries.
    fn time_page(&self, filter: &str, entry: &Value) -> Result<f64> {
        let id = entry["id"].as_i64().context("the entry has no id")?;
        let (mut connection, mut times) = (Connection::open(self.owner)?, Vec::new());
        for after in id - REQUESTS..id {
            let path = format!("/{}/activity?after={after}&{filter}", self.name);
            let started = Instant::now();
            client::get(&mut connection, &path)?;
            times.push(started.elapsed().as_secs_f64() * 1000.0);
        }
        Ok(median(&times))
    }
}

fn measure(owner: &Target, entries: u32, report: &mut Report) -> Result<()> {
    let repository = Repository::create(owner, &format!("history-{entries}"))?;
    let mut deletions = Vec::new();
    for _ in 0..entries / (2 * BRANCHES) {
        repository.push_branches(false)?;
        deletions.push(repository.push_branches(true)?);
    }
    let (oldest, newest) = deletions
        .first()
        .zip(deletions.last())
        .context("give at least 1,000 entries")?;
    let time = oldest["created_at"].as_str().unwrap_or_default();
    let person = format!("actor={ADMINISTRATOR}");
    for (what, filter, entry) in [
        ("the newest entries", "", newest),
        ("the oldest entries", "", oldest),
        ("by branch", "ref=team/007", newest),
        ("by person", &person, newest),
        ("by kind, no match", "kind=force_push", newest),
        ("by time", &format!("until={time}"), oldest),
        (
            "by person and kind, no match",
            &format!("{person}&kind=merge"),
            newest,
        ),
        ("one push", &format!("push={}", oldest["push_id"]), oldest),
    ] {
        let what = format!("{entries} entries: {what}");
        report.alone(
            &what,
            "ms",
            repository.time_page(filter, entry)?,
            Goal::None,
        );
    }
    let route = format!(
        "/repos/{}/ref-history/pushes/{}/undo",
        repository.name, newest["push_id"]
    );
    let (mut connection, started) = (Connection::open(owner)?, Instant::now());
    let undone = client::post(&mut connection, &route, &json!({}))?;
    let time = started.elapsed().as_secs_f64() * 1000.0;
    ensure!(
        undone["restored_count"] == BRANCHES,
        "the undo returned {undone}"
    );
    let what = format!("{entries} entries: undo of {BRANCHES} deleted branches");
    report.alone(&what, "ms", time, Goal::None);
    Ok(())
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let devflow = start_devflow(directory.path())?;
    let owner = client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?;
    let mut report = Report::new("The ref history", "DevFlow", "");
    for entries in &options.entries {
        measure(&owner, *entries, &mut report)?;
    }
    report.print();
    Ok(())
}
