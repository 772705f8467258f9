//! Walks the reading routes of a cluster, with a quorum and then without one.
//!
//! A route that works offline reads nothing outside its scope, so the scope's own count of its confirmations is
//! complete. `reads.txt` lists the exceptions.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use jepsen::harness::{ADMINISTRATOR, Cluster, Layout, PASSWORD};
use platform_testkit::{Browser, Request, Response, git};
use serde_json::json;

use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::github::route::Route;
use crate::routes::operation::Operation;
use crate::routes::permissions::matches;
use crate::support::{Sandbox, http_address};

struct Site {
    fixture: Fixture,
    token: String,
    browser: Browser,
}

impl Site {
    async fn get(&self, path: &str) -> Response {
        match path.starts_with("/api/") || path.starts_with("/v2/") {
            true => self.fixture.send(Request::get(path), &self.token).await,
            false => self.browser.get(path).await,
        }
    }

    async fn wait_until(&self, state: &str) {
        for _ in 0..1200 {
            if self.get("/readyz").await.text().trim() == state {
                return;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        panic!("the frontend did not become {state}");
    }

    /// Returns the addresses of both REST APIs, of an image and of all linked pages that respond with 200.
    async fn find_addresses(&self) -> Vec<String> {
        let (fixture, description) = (&self.fixture, self.fixture.description().await);
        let path = |request: Request| request.head().split(' ').nth(1).unwrap().to_owned();
        let mut queue = vec![
            "/".to_owned(),
            format!("/v2/{SECRET}/{SECRET}-image/manifests/v1"),
        ];
        for it in Operation::all(&description)
            .iter()
            .filter(|it| it.method == "get")
        {
            queue.push(path(
                it.request(&it.url(|name| fixture.parameter(it.path, name))),
            ));
        }
        for it in Route::all(fixture.address)
            .await
            .iter()
            .filter(|it| it.method == "GET")
        {
            queue.push(path(it.request(&it.url(fixture))));
        }
        let exceptions = std::fs::read_to_string("tests/cli/routes/reads.txt").unwrap();
        let exceptions = Vec::from_iter(
            exceptions
                .lines()
                .filter(|it| !it.starts_with('#'))
                .flat_map(str::split_whitespace),
        );
        let (mut seen, mut served, mut slow) = (BTreeSet::new(), Vec::new(), Vec::new());
        while let Some(path) = queue.pop() {
            let shape = Vec::from_iter(
                path.split('/')
                    .map(|it| if it.len() == 40 { "" } else { it }),
            )
            .join("/");
            if exceptions.iter().any(|it| matches(it, &path))
                || path.starts_with("/-/help/")
                || !seen.insert(shape)
            {
                continue;
            }
            let response = self.get(&path).await;
            let text = response.text();
            let links = text
                .split(" href=\"")
                .skip(1)
                .filter_map(|it| it.split(['"', '?', '#']).next());
            queue.extend(links.filter(|it| it.starts_with('/')).map(str::to_owned));
            if response.status == 200 {
                // A first request may write, such as to mark a notification as read.
                let mut rounds = confirmation_rounds(&response);
                if rounds.is_none_or(|it| it > 1) {
                    rounds = confirmation_rounds(&self.get(&path).await);
                }
                slow.extend(
                    rounds
                        .is_none_or(|it| it > 1)
                        .then(|| format!("{rounds:?} {path}")),
                );
                served.push(path);
            }
        }
        assert!(
            slow.is_empty(),
            "these confirm more than once:\n{}",
            slow.join("\n")
        );
        served
    }

    async fn check_refusals(&self) {
        for path in [
            format!("/api/v1/repos/{SECRET}/missing"),
            format!("/{SECRET}/missing"),
        ] {
            let response = self.get(&path).await;
            assert!(
                response.status == 503 && response.text().contains("read-only"),
                "{path}"
            );
        }
        let graphql =
            |query: &str| Request::new("POST", "/api/graphql").json(&json!({ "query": query }));
        let unknown = format!("dft_{}", "0".repeat(self.token.len() - 4));
        for (request, token, status) in [
            (graphql("{ viewer { login } }"), &*self.token, 200),
            (
                graphql(r#"{ repository(owner: "a", name: "b") { id } }"#),
                &self.token,
                503,
            ),
            (
                Request::new("POST", "/api/v1/user/repos").json(&json!({ "name": "new" })),
                &self.token,
                503,
            ),
            (
                Request::get(&format!("/api/v1/repos/{SECRET}/{SECRET}-app")),
                "",
                503,
            ),
            (Request::get("/api/v1/user"), &unknown, 503),
            (Request::get("/readyz?write"), "", 503),
        ] {
            let head = request.head().to_owned();
            assert_eq!(
                self.fixture.send(request, token).await.status,
                status,
                "{head}"
            );
        }
    }

    async fn check_git(&self, root: &Path) {
        let url = format!(
            "http://git:{}@{}/{SECRET}/{SECRET}-app.git",
            self.token, self.fixture.address
        );
        let clone = git::run(root, &["clone", &url, "work"]).await;
        let notice = String::from_utf8_lossy(&clone.stderr);
        assert!(
            clone.status.success() && notice.contains("remote: This server cannot reach"),
            "{notice}"
        );
        git::commit(&root.join("work"), "offline", "text").await;
        let refusal = git::fails(&root.join("work"), &["push"]).await;
        assert!(refusal.contains("read-only"), "{refusal}");
    }
}

/// Returns `None` for a request that ran without a scope.
fn confirmation_rounds(response: &Response) -> Option<u32> {
    response.header("x-devflow-read-rounds")?.parse().ok()
}

/// Waits until a node saves its confirmations. Before that, a crash may set it back by a minute.
async fn wait_for_save(file: &Path) {
    let modified = || file.metadata().unwrap().modified().unwrap();
    let before = modified();
    for _ in 0..600 {
        if modified() != before {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("the node saved nothing after it lost its quorum");
}

#[tokio::test]
async fn every_reading_route_works_without_a_quorum_also_after_a_restart() {
    let sandbox = Sandbox::new();
    let mut layout = Layout::all_with("DEVFLOW_FRONTEND__OFFLINE_READS_SECONDS", "3600");
    for variables in &mut layout.variables {
        variables.push(("DEVFLOW_CI__ACTIONS_UPSTREAM".to_owned(), String::new()));
    }
    layout.variables[2].push(("DEVFLOW_STORAGE__REGION".to_owned(), "far".to_owned()));
    // With two voters, each node has every acknowledged entry and chunk.
    let mut cluster = Cluster::start_as(sandbox.root(), 2, 1, layout).unwrap();
    let fixture = Fixture::create(http_address(&cluster.frontends[0])).await;
    let site = Site {
        token: fixture
            .token_with(ADMINISTRATOR, &json!({"name":"walk","scopes":["all"]}))
            .await,
        browser: Browser::connect(fixture.address),
        fixture,
    };
    site.browser
        .submit(
            "/login",
            "/login",
            &[("name", ADMINISTRATOR), ("password", PASSWORD)],
        )
        .await;
    assert_eq!(
        site.get("/api/v1/user").await.header("x-devflow-read"),
        Some("exact")
    );
    let addresses = site.find_addresses().await;
    assert!(addresses.len() > 400, "{}", addresses.len());

    cluster.nodes[1].kill().unwrap();
    wait_for_save(&sandbox.root().join("node1/confirmed")).await;
    site.wait_until("read-only").await;
    cluster.frontends[0].kill().unwrap();
    std::fs::remove_dir_all(sandbox.root().join("frontend1/cache")).unwrap();
    cluster.nodes[0].kill().unwrap();
    cluster.nodes[0].restart().unwrap();
    cluster.frontends[0].restart().unwrap();
    let mut failures = Vec::new();
    for path in &addresses {
        let status = site.get(path).await.status;
        failures.extend((status != 200).then(|| format!("{status} {path}")));
    }
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
    let page = site.get("/").await;
    assert!(page.text().contains("is read-only") && page.header("x-devflow-data-age").is_some());
    site.check_refusals().await;
    site.check_git(sandbox.root()).await;
    let status = sandbox.output("cluster status --data @/node1", &[]).stdout;
    assert!(String::from_utf8_lossy(&status).contains("node 1 lags by"));

    cluster.nodes[1].restart().unwrap();
    site.wait_until("ready").await;
    site.fixture
        .call(&site.token, "POST /user/repos", json!({ "name": "new" }))
        .await;
}
