//! The GitHub workload: clients write through `/api/v3` and GraphQL, while a webhook in GitHub's
//! format reports it. Each write carries a unique name as its title, body or message.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::background::{ensure_none, lock, repeat_during, retry, use_token};
use super::sink::Sink;
use super::workload::{Door, Request};
use crate::checkers::Verdict;
use crate::harness::ADMINISTRATOR;

const REPOSITORY: &str = "github";
/// The start of every write's name.
const PREFIX: &str = "write-";
const PAUSE: Duration = Duration::from_secs(1);

/// The lists that hold the writes, and the place of the name in their items.
const LISTS: [(&str, &str); 3] = [
    ("issues?state=all&", "/title"),
    ("issues/comments?", "/body"),
    ("commits?", "/commit/message"),
];

const CREATE_ISSUE: &str = "mutation($id: ID!, $name: String!) { \
    createIssue(input: {repositoryId: $id, title: $name}) { issue { id number } } }";
const ADD_COMMENT: &str = "mutation($id: ID!, $name: String!) { \
    addComment(input: {subjectId: $id, body: $name}) { clientMutationId } }";

/// Whether each write was acknowledged, by its name.
type Ledger = BTreeMap<String, bool>;

/// The state that the clients share.
pub(super) struct Github {
    frontends: Vec<Door>,
    /// The repository's id in GraphQL.
    repository: Value,
    sink: Sink<String>,
    writes: Mutex<Ledger>,
    /// The creations and completions of check runs, by the commit that they are for.
    checks: Mutex<BTreeMap<String, Ledger>>,
}

impl Github {
    /// Creates the repository and its webhook. The frontends must be allowed to call `address`.
    pub(super) fn connect(mut frontends: Vec<Door>, address: Ipv4Addr) -> anyhow::Result<Self> {
        use_token(&mut frontends, "github", &["all"])?;
        let post = |path: &str, body| frontends[0].call(&Request::json("POST", path, &body));
        let repository = json!({"name": REPOSITORY, "auto_init": true});
        let repository = post("/api/v3/user/repos", repository)?["node_id"].take();
        let sink = Sink::start(address, delivered_name)?;
        let config = json!({"url": format!("http://{}/", sink.address), "content_type": "json"});
        let events = ["issues", "issue_comment", "push"];
        post(&path("hooks"), json!({"events": events, "config": config}))?;
        Ok(Self {
            frontends,
            repository,
            sink,
            writes: Mutex::default(),
            checks: Mutex::default(),
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        // Faults make any request fail. The ledger then keeps the outcome as unknown.
        let round = || match rand::random_range(0..3) {
            0 => drop(self.discuss_by_rest()),
            1 => drop(self.discuss_by_graphql()),
            _ => drop(self.commit_and_check()),
        };
        repeat_during(&self.frontends[0].load, PAUSE, round, work)
    }

    /// Judges the run once all faults are healed. Each step is retried for up to `timeout`.
    pub(super) fn judge(&self, timeout: Duration) -> [Verdict; 3] {
        let discussed = retry(timeout, || self.discuss_by_rest())
            .and_then(|()| retry(timeout, || self.discuss_by_graphql()));
        let checked = retry(timeout, || self.commit_and_check());
        let writes = discussed.and_then(|()| retry(timeout, || self.check_writes()));
        let checks = checked.and_then(|()| self.check_check_runs(timeout));
        [
            Verdict::of("github", writes),
            Verdict::of("check-runs", checks),
            Verdict::of("deliveries", retry(timeout, || self.check_deliveries())),
        ]
    }

    /// Opens an issue by REST, and comments on it by GraphQL.
    fn discuss_by_rest(&self) -> anyhow::Result<()> {
        let issue = self.write(|name| self.send("POST", "issues", &json!({"title": name})))?;
        self.write(|name| self.mutate(ADD_COMMENT, &issue["node_id"], name))
            .map(drop)
    }

    /// Opens an issue by GraphQL, and comments on it by REST.
    fn discuss_by_graphql(&self) -> anyhow::Result<()> {
        let data = self.write(|name| self.mutate(CREATE_ISSUE, &self.repository, name))?;
        let route = format!("issues/{}/comments", data["createIssue"]["issue"]["number"]);
        self.write(|name| self.send("POST", &route, &json!({"body": name})))
            .map(drop)
    }

    /// Commits a file, then starts a check run on that commit and completes it.
    fn commit_and_check(&self) -> anyhow::Result<()> {
        let created = self.write(|name| {
            let file = json!({"message": name, "content": "eAo="});
            self.send("PUT", &format!("contents/{name}"), &file)
        })?;
        let commit = created["commit"]["sha"].as_str().context("no commit")?;
        let record = |stage: &str, is_acknowledged| {
            let mut checks = lock(&self.checks);
            let ledger = checks.entry(commit.to_owned()).or_default();
            ledger.insert(format!("{stage} of {commit}"), is_acknowledged);
        };
        record("start", false);
        let start = json!({"name": "chaos", "head_sha": commit, "status": "in_progress"});
        let run = self.send("POST", "check-runs", &start)?;
        record("start", true);
        record("end", false);
        let annotation = json!({"path": created["content"]["path"], "message": commit,
            "start_line": 1, "end_line": 1, "annotation_level": "notice"});
        let output = json!({"title": "chaos", "summary": commit, "annotations": [annotation]});
        let end = json!({"conclusion": "success", "output": output});
        self.send("PATCH", &format!("check-runs/{}", run["id"]), &end)?;
        record("end", true);
        Ok(())
    }

    /// Sends a write with a new name, and records its outcome.
    fn write(&self, send: impl FnOnce(&str) -> anyhow::Result<Value>) -> anyhow::Result<Value> {
        let name = format!("{PREFIX}{:x}", rand::random::<u64>());
        lock(&self.writes).insert(name.clone(), false);
        let response = send(&name)?;
        lock(&self.writes).insert(name, true);
        Ok(response)
    }

    fn check_writes(&self) -> anyhow::Result<String> {
        let ledger = lock(&self.writes).clone();
        for frontend in &self.frontends {
            let stored = stored_names(frontend)?;
            ensure_none(&violations(&ledger, &stored)).context(frontend.name.clone())?;
        }
        let count = ledger.values().filter(|it| **it).count();
        Ok(format!(
            "{count} acknowledged issues, comments and commits exist once through every frontend; \
             {} others at most once",
            ledger.len() - count
        ))
    }

    fn check_check_runs(&self, timeout: Duration) -> anyhow::Result<String> {
        let checks = lock(&self.checks).clone();
        for (commit, ledger) in &checks {
            let request = Request::get(&path(&format!("commits/{commit}/check-runs?filter=all")));
            let list = retry(timeout, || self.any_frontend()?.call(&request))?;
            let mut stored = Vec::new();
            for run in list["check_runs"].as_array().context("no check runs")? {
                let has_ended = run["conclusion"] == "success";
                let is_whole = run["output"]["annotations_count"] == u64::from(has_ended);
                ensure!(is_whole, "a check run was updated in part: {run}");
                stored.push(format!("start of {commit}"));
                stored.extend(has_ended.then(|| format!("end of {commit}")));
            }
            ensure_none(&violations(ledger, &stored))?;
        }
        let count = checks.len();
        Ok(format!(
            "the check runs of {count} commits are as acknowledged"
        ))
    }

    fn check_deliveries(&self) -> anyhow::Result<String> {
        let stored = BTreeSet::from_iter(stored_names(self.any_frontend()?)?);
        let delivered = self.sink.deliveries();
        let missing = stored.difference(&delivered);
        let missing = missing.map(|name| format!("{name} was not delivered"));
        let extra = delivered.difference(&stored);
        let extra = extra.map(|name| format!("{name} was delivered but not stored"));
        ensure_none(&Vec::from_iter(missing.chain(extra)))?;
        let count = stored.len();
        Ok(format!(
            "all {count} events reached a webhook in GitHub's format"
        ))
    }

    fn mutate(&self, query: &str, id: &Value, name: &str) -> anyhow::Result<Value> {
        let body = json!({"query": query, "variables": {"id": id, "name": name}});
        let request = Request::json("POST", "/api/graphql", &body);
        let mut response = self.any_frontend()?.call(&request)?;
        ensure!(response["errors"].is_null(), "{}", response["errors"]);
        Ok(response["data"].take())
    }

    fn send(&self, method: &'static str, route: &str, body: &Value) -> anyhow::Result<Value> {
        (self.any_frontend()?).call(&Request::json(method, &path(route), body))
    }

    fn any_frontend(&self) -> anyhow::Result<&Door> {
        let frontend = self.frontends.choose(&mut rand::rng());
        frontend.context("no frontend")
    }
}

fn path(route: &str) -> String {
    format!("/api/v3/repos/{ADMINISTRATOR}/{REPOSITORY}/{route}")
}

fn name_at(value: &Value, pointer: &str) -> Option<String> {
    let text = value.pointer(pointer)?.as_str()?;
    text.starts_with(PREFIX).then(|| text.trim().to_owned())
}

/// Returns the name of the write that a webhook's payload reports.
fn delivered_name(payload: &Value) -> Option<String> {
    let pointers = ["/comment/body", "/issue/title", "/head_commit/message"];
    pointers.iter().find_map(|it| name_at(payload, it))
}

/// Lists the names of all issues, comments and commits.
fn stored_names(frontend: &Door) -> anyhow::Result<Vec<String>> {
    let mut names = Vec::new();
    for (route, pointer) in LISTS {
        for page in 1_u32.. {
            let request = Request::get(&path(&format!("{route}per_page=100&page={page}")));
            let items: Vec<Value> = serde_json::from_value(frontend.call(&request)?)?;
            names.extend(items.iter().filter_map(|it| name_at(it, pointer)));
            if items.is_empty() {
                break;
            }
        }
    }
    Ok(names)
}

/// Returns the writes that were lost, doubled or made up.
fn violations(ledger: &Ledger, stored: &[String]) -> Vec<String> {
    let (mut seen, mut violations) = (BTreeSet::new(), Vec::new());
    for name in stored {
        if !seen.insert(name) {
            violations.push(format!("{name} exists twice"));
        } else if !ledger.contains_key(name) {
            violations.push(format!("{name} was never sent"));
        }
    }
    let lost = ledger.iter().filter(|it| *it.1 && !seen.contains(it.0));
    violations.extend(lost.map(|(name, _)| format!("{name} is lost")));
    violations
}

#[cfg(test)]
mod tests {
    use super::violations;

    #[test]
    fn lost_doubled_and_invented_writes_are_found() {
        let ledger = [("a".to_owned(), true), ("b".to_owned(), false)].into();
        let judge = |stored: &str| {
            violations(&ledger, &Vec::from_iter(stored.chars().map(String::from))).concat()
        };
        assert_eq!(judge("a") + &judge("ba"), "");
        assert_eq!(judge("b"), "a is lost");
        assert_eq!(judge("abb"), "b exists twice");
        assert_eq!(judge("ac"), "c was never sent");
    }
}
