//! The merge workload: clients open and merge pull requests while a webhook reports them.

mod ledger;

use std::collections::{BTreeMap, HashMap};
use std::net::Ipv4Addr;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use rand::RngExt;
use serde_json::{Value, json};

use self::ledger::{Delivery, Observed, Requests};
use super::background::{ensure_none, lock, repeat_during, require, retry, use_token};
use super::sink::Sink;
use super::workload::{Answer, Door, Request};
use crate::checkers::Verdict;
use crate::harness::{ADMINISTRATOR, Git, Http};

const REPOSITORY: &str = "merges";
const METHODS: [&str; 4] = ["merge", "squash", "rebase", "rebase-merge"];
/// How often a client sends a merge request whose outcome stays unknown.
const ATTEMPTS: usize = 3;

/// The state that the merge clients share.
pub(super) struct Merges {
    frontends: Vec<Door>,
    sink: Sink<Delivery>,
    ledger: Mutex<BTreeMap<u64, Requests>>,
}

impl Merges {
    /// Creates the repository and its webhook. The frontends must be allowed to call `address`.
    pub(super) fn connect(mut frontends: Vec<Door>, address: Ipv4Addr) -> anyhow::Result<Self> {
        let http = Http::new(&frontends.first().context("no frontend")?.base);
        let sink = Sink::start(address, parse_delivery)?;
        let repository = json!({"name": REPOSITORY, "auto_init": true, "default_branch": "main"});
        http.call("POST", "/api/v1/user/repos", Some(&repository))?;
        let config = json!({"url": format!("http://{}/", sink.address), "content_type": "json"});
        let hook =
            json!({"type": "gitea", "active": true, "events": ["pull_request"], "config": config});
        http.call("POST", &path("hooks"), Some(&hook))?;
        use_token(&mut frontends, "merges", &["write:repository"])?;
        Ok(Self {
            frontends,
            sink,
            ledger: Mutex::default(),
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        // Faults make any request fail. The ledger then keeps the outcome as unknown.
        let round = || drop(self.open_and_merge());
        repeat_during(&self.frontends[0].load, Duration::ZERO, round, work)
    }

    /// Judges the run once all faults are healed. Jobs get `timeout` to catch up.
    pub(super) fn judge(&self, timeout: Duration) -> [Verdict; 2] {
        let last = retry(timeout, || self.open_and_merge()).context("merge after the last fault");
        let ledger = lock(&self.ledger).clone();
        let merges = last.and_then(|()| {
            retry(timeout, || {
                let observed = self.observe()?;
                ensure_none(&observed.merge_violations(&ledger))?;
                let sum = |count: fn(&Requests) -> usize| ledger.values().map(count).sum::<usize>();
                Ok(format!(
                    "{} of {} pull requests are merged, each once; {} merges were acknowledged, \
                     {} requests have an unknown outcome",
                    observed.commits.len(),
                    observed.pulls.len(),
                    sum(|requests| requests.acknowledged),
                    sum(|requests| requests.unknown),
                ))
            })
        });
        let webhooks = retry(timeout, || {
            let observed = self.observe()?;
            ensure_none(&observed.delivery_violations())?;
            let count = observed.deliveries.len();
            Ok(format!("all {count} events were delivered"))
        });
        [
            Verdict::of("merges", merges),
            Verdict::of("webhooks", webhooks),
        ]
    }

    /// Opens a pull request and merges it. The subject of each of its commits ends with its title.
    fn open_and_merge(&self) -> anyhow::Result<()> {
        let mut random = rand::rng();
        let name = format!("change-{:x}", random.random::<u64>());
        let first = random.random_range(0..self.frontends.len());
        let file = json!({"content": "eAo=", "message": format!("add {name}"), "new_branch": name});
        require(
            self.send(first, "POST", &format!("contents/{name}"), Some(&file))?,
            201,
        )?;
        let pull = json!({"title": name, "head": name, "base": "main"});
        let opened = require(self.send(first + 1, "POST", "pulls", Some(&pull))?, 201)?;
        let opened: Value = serde_json::from_slice(&opened.body)?;
        let number = opened["number"].as_u64().context("no number")?;
        lock(&self.ledger).insert(number, Requests::default());
        let options = json!({
            "do": METHODS[random.random_range(0..METHODS.len())],
            "merge_title_field": format!("merge {name}"),
            "delete_branch_after_merge": true,
        });
        thread::scope(|scope| {
            if random.random_ratio(1, 3) {
                scope.spawn(|| self.merge(first + 1, number, &options));
            }
            self.merge(first, number, &options)
        })?;
        let acknowledged = lock(&self.ledger)[&number].acknowledged;
        ensure!(acknowledged > 0, "#{number} was not merged");
        Ok(())
    }

    /// Sends a merge request, and again through the next frontend while its outcome is unknown.
    fn merge(&self, first: usize, number: u64, options: &Value) -> anyhow::Result<()> {
        let route = format!("pulls/{number}/merge");
        for frontend in first..first + ATTEMPTS {
            let status = self.send(frontend, "POST", &route, Some(options))?.status;
            if (400..500).contains(&status) {
                break;
            }
            let is_stale =
                status == 200 && self.send(frontend + 1, "GET", &route, None)?.status == 404;
            let mut ledger = lock(&self.ledger);
            let requests = ledger.entry(number).or_default();
            requests.was_stale |= is_stale;
            if status == 200 {
                requests.acknowledged += 1;
                break;
            }
            requests.unknown += 1;
        }
        Ok(())
    }

    /// Reads all pull requests through one frontend, and clones the base branch through another.
    fn observe(&self) -> anyhow::Result<Observed> {
        let mut observed = Observed::default();
        let mut numbers = HashMap::new();
        for page in 1_u32.. {
            let route = format!("pulls?state=all&sort=oldest&limit=50&page={page}");
            let response = require(self.send(1, "GET", &route, None)?, 200)?;
            let pulls: Vec<Value> = serde_json::from_slice(&response.body)?;
            if pulls.is_empty() {
                break;
            }
            for pull in pulls {
                let number = pull["number"].as_u64().context("no number")?;
                let text = |field: &str| pull[field].as_str().unwrap_or_default().to_owned();
                let commit = (pull["merged"] == true).then(|| text("merge_commit_sha"));
                observed.pulls.insert(number, commit);
                numbers.insert(text("title"), number);
            }
        }
        let directory = tempfile::tempdir()?;
        let git = Git::at(directory.path());
        let url = Git::url(
            &self.frontends[0].base,
            &format!("{ADMINISTRATOR}/{REPOSITORY}.git"),
        );
        git.run(&["clone", "--quiet", "--bare", "--single-branch", &url, "."])?;
        let log = git.run(&["log", "--first-parent", "--min-parents=1", "--format=%H %s"])?;
        for line in log.lines() {
            let mut words = line.split(' ');
            let (commit, title) = words.next().zip(words.next_back()).unwrap_or_default();
            let number = numbers.get(title);
            let number = number.ok_or_else(|| anyhow!("{line} belongs to no pull request"))?;
            observed.commits.push((*number, commit.to_owned()));
        }
        observed.deliveries = self.sink.deliveries();
        Ok(observed)
    }

    fn send(
        &self,
        frontend: usize,
        method: &'static str,
        route: &str,
        body: Option<&Value>,
    ) -> anyhow::Result<Answer> {
        self.frontends[frontend % self.frontends.len()].send(&Request {
            method,
            path: path(route),
            headers: vec!["Content-Type: application/json".to_owned()],
            body: body.map(Value::to_string).unwrap_or_default().into_bytes(),
            reads: body.is_none(),
        })
    }
}

fn parse_delivery(payload: &Value) -> Option<Delivery> {
    let number = payload["number"].as_u64()?;
    match payload["action"].as_str()? {
        "opened" => Some(Delivery::Opened(number)),
        "closed" if payload["pull_request"]["merged"] == true => Some(Delivery::Merged(number)),
        _ => None,
    }
}

fn path(route: &str) -> String {
    format!("/api/v1/repos/{ADMINISTRATOR}/{REPOSITORY}/{route}")
}
