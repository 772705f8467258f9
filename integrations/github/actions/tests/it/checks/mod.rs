//! Check runs, suites and statuses: their routes, pages and effect on merging.

mod jobs;
mod merging;
mod reported;
mod statuses;

use ci_checks::Checks;
use ci_engine::{Engine, JobApi, NewRun, Run};
use ci_logs::Logs;
use ci_testkit::Harness;
use github_core::GithubModule;
use github_testkit::Client;
use platform_db::sql;
use platform_outbound::HttpClient;
use platform_testkit::{Browser, api};
use review_merge::Merger;
use review_pages::PullPagesModule;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::{Value, json};
use tracker_core::Tracker;

const WORKFLOW: &str = "name: CI / Linux
on: push
jobs:
  test: {runs-on: linux, permissions: {checks: write}, steps: [run: make]}
  pack: {runs-on: linux, needs: test, permissions: {statuses: write, contents: read}, steps: [run: make]}
";

/// The private repository `alice/app`, in which pull request 1 from `fix/a` adds three lines in `a.txt`.
struct Site {
    ci: Harness,
    alice: Client,
    head: String,
}

fn logs(engine: &Engine) -> Logs {
    Logs::new(engine, HttpClient::new(&Default::default()).unwrap())
}

impl Site {
    async fn start() -> Self {
        let ci = Harness::start(
            |config| config.run_retention = std::time::Duration::from_secs(86_400),
            |engine| {
                let (state, checks) = (&engine.state, Checks::new(engine));
                let reviews = Reviews::new(&Pulls::new(&Tracker::new(state)));
                let merger = Merger::new(&reviews, &Protection::new(state));
                vec![
                    Box::new(reviews.pulls.tracker.clone()),
                    Box::new(reviews.pulls.clone()),
                    Box::new(reviews),
                    Box::new(merger.protection.clone()),
                    Box::new(PullPagesModule::new(&merger).with_checks(&logs(engine), engine)),
                    Box::new(merger),
                    Box::new(logs(engine)),
                    Box::new(checks),
                    Box::new(GithubModule::new(
                        state,
                        github_actions::check_routes(engine),
                    )),
                ]
            },
        );
        let ci = Box::pin(ci).await;
        ci.push("alice/app", "main", &[("README.md", "App\n")])
            .await;
        let head = ci
            .push("alice/app", "fix/a", &[("a.txt", "first\nsecond\nthird\n")])
            .await;
        let alice = Client::new(&ci.forge).under("/repos/alice/app").by("alice");
        let site = Self { ci, alice, head };
        site.v1(
            "POST /pulls",
            json!({"title": "Fix", "head": "fix/a", "base": "main"}),
            201,
        )
        .await;
        site
    }

    /// Sends a request as alice to the repository in Gitea's API, after the background jobs.
    async fn v1(&self, line: &str, body: Value, status: u16) -> Value {
        self.ci.forge.run_jobs().await;
        let line = line.replacen(' ', " /repos/alice/app", 1);
        let response = api::send(&self.ci.forge, "alice", &line, body, status).await;
        serde_json::from_str(&response.text()).unwrap_or_default()
    }

    /// Creates a check run, by default on the head. Returns its id.
    async fn report(&self, mut check: Value) -> i64 {
        self.ci.clock.advance(std::time::Duration::from_millis(1));
        if check["head_sha"].is_null() {
            check["head_sha"] = json!(self.head);
        }
        self.alice
            .send("POST ~/check-runs", check, 201)
            .await
            .json()["id"]
            .as_i64()
            .unwrap()
    }

    async fn update(&self, id: i64, change: Value, status: u16) -> Value {
        self.alice
            .send(&format!("PATCH ~/check-runs/{id}"), change, status)
            .await
            .json()
    }

    /// Lists the head's check runs as `name=conclusion` or `name=status`, sorted.
    async fn listed(&self, query: &str) -> String {
        let list = self
            .alice
            .get(&format!("~/commits/fix/a/check-runs?{query}"))
            .await;
        let mut runs = Vec::from_iter(list["check_runs"].as_array().unwrap().iter().map(|run| {
            let state = run["conclusion"].as_str().or(run["status"].as_str());
            format!("{}={}", run["name"].as_str().unwrap(), state.unwrap())
        }));
        runs.sort();
        runs.join(" ")
    }

    async fn start_run(&self, workflow: &str) -> Run {
        let new = NewRun {
            api: JobApi::Github,
            sha: self.head.clone(),
            head_sha: self.head.clone(),
            ..self.ci.new_run(workflow)
        };
        self.ci.start_run(new).await
    }

    async fn page(&self, path: &str) -> String {
        let browser = Browser::sign_in(&self.ci.forge, "alice").await;
        browser.page(&format!("/alice/app/{path}")).await
    }

    /// Runs the background jobs, and counts the suites, check runs and annotations.
    async fn rows(&self) -> (u64, u64, u64) {
        self.ci.forge.run_jobs().await;
        let query = "SELECT (SELECT count(*) FROM check_suites) AS s, (SELECT count(*) FROM check_runs) AS r, \
                     (SELECT count(*) FROM check_annotations) AS a";
        self.ci.engine.db.fetch_one(sql!(query)).await.unwrap()
    }
}

fn annotation(path: &str, line: u32, message: &str) -> Value {
    json!({"path": path, "start_line": line, "end_line": line, "annotation_level": "failure", "message": message})
}

/// Returns a change that adds annotations.
fn annotate(annotations: &[Value]) -> Value {
    json!({"output": {"annotations": annotations}})
}

/// Asserts that a page has these parts in this order.
#[track_caller]
fn assert_in_order(html: &str, parts: &[&str]) {
    parts.iter().fold(html, |rest, part| {
        rest.split_once(part)
            .unwrap_or_else(|| panic!("no {part} in {rest}"))
            .1
    });
}
