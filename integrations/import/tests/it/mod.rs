//! Tests of imports from servers on the loopback interface.

mod bitbucket;
mod content;
mod failures;
pub(crate) mod fake;
mod gitea;
mod github;
mod gitlab;
mod oauth;
mod packages;
mod pages;
mod plain;
mod recovery;
mod registries;
mod rules;
mod samples;
mod update;

use std::sync::Arc;
use std::time::Duration;

use frontend_core::{AppState, Module};
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use integrations_import::{Application, ImportModule};
use integrations_mirrors::MirrorsModule;
use integrations_webhooks::WebhooksModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{TestForge, api, manual_clock};
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;
use registry_protocol::{PackageServer, ProtocolModule};
use registry_upstream::{UpstreamModule, Upstreams};
use review_merge::Merger;
use review_pages::PullPagesModule;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use runtime::ManualClock;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;
use tracker_pages::IssuePagesModule;

use crate::integrations_import::fake::{Fake, TOKEN};

/// The repository that the tests import into.
const COPY: &str = "/repos/alice/project";

fn http_client(allow: &str) -> HttpClient {
    let config = OutboundConfig {
        allow: allow.parse().unwrap(),
        timeout: Duration::from_secs(300),
        ..OutboundConfig::default()
    };
    HttpClient::new(&config).unwrap()
}

fn modules(
    state: &Arc<AppState>,
    allow: &str,
    applications: Vec<Application>,
) -> Vec<Box<dyn Module>> {
    let (tracker, http) = (Tracker::new(state), http_client(allow));
    let (reviews, protection) = (Reviews::new(&Pulls::new(&tracker)), Protection::new(state));
    let merger = Merger::new(&reviews, &protection);
    let mirrors = MirrorsModule::new(Arc::clone(state), http.clone());
    let registry = Registry::new(state, registry_core::Config::default());
    let upstreams = Upstreams::new(&registry, http.clone());
    let types = [
        registry_infrastructure::ALL,
        registry_languages::ALL,
        registry_systems::ALL,
    ];
    let packages = PackageServer::new(&upstreams, types.concat().leak());
    let imports = ImportModule::new(&reviews, &mirrors, &packages, http.clone());
    vec![
        Box::new(RegistryModule::new(&registry)),
        Box::new(UpstreamModule::new(&upstreams)),
        Box::new(ProtocolModule::new(&packages)),
        Box::new(OciModule::new(state, &upstreams)),
        Box::new(OrgsModule::new(state)),
        Box::new(ReleasesModule::new(state)),
        Box::new(WikiModule::new(state)),
        Box::new(IssueApiModule::new(&tracker)),
        Box::new(IssuePagesModule::new(&tracker)),
        Box::new(tracker),
        Box::new(protection),
        Box::new(reviews.pulls.clone()),
        Box::new(PullPagesModule::new(&merger)),
        Box::new(merger),
        Box::new(WebhooksModule::new(&reviews, http)),
        Box::new(imports.with_applications(applications)),
        Box::new(mirrors),
        Box::new(reviews),
    ]
}

/// A forge with the users alice and bob and the administrator root. Its clock moves only when the test
/// advances it.
struct World {
    forge: TestForge,
    clock: ManualClock,
}

impl World {
    async fn start() -> Self {
        Self::with("127.0.0.1/32", Vec::new()).await
    }

    async fn with(allow: &'static str, applications: Vec<Application>) -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime);
        let forge = builder
            .modules(move |it| modules(it, allow, applications.clone()))
            .start()
            .await;
        for name in ["alice", "bob", "root"] {
            forge.account(name, name == "root").await;
        }
        Self { forge, clock }
    }

    /// Sends a request below `/api/v1` as a user, and returns the JSON if there is any.
    async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Value {
        let response = api::send(&self.forge, user, line, body, status).await;
        serde_json::from_str(&response.text()).unwrap_or_default()
    }

    async fn get(&self, path: &str) -> Value {
        api::call(&self.forge, "alice", &format!("GET {path}"), 200)
            .await
            .json()
    }

    /// Reads a resource of the imported repository.
    async fn copied(&self, path: &str) -> Value {
        self.get(&format!("{COPY}{path}")).await
    }

    /// Starts an import, runs the jobs that are due, and returns its report.
    async fn import(&self, body: Value) -> Value {
        let started = self.send("alice", "POST /imports", body, 202).await;
        self.after(0, &started).await
    }

    /// Lets time pass, and returns an import's report again.
    async fn after(&self, seconds: u64, import: &Value) -> Value {
        self.clock.advance(Duration::from_secs(seconds));
        self.forge.run_jobs().await;
        self.get(&format!("/imports/{}", import["id"])).await
    }

    /// Lets time pass until an import has finished or failed, and returns its report.
    async fn outcome_of(&self, import: &Value) -> Value {
        let mut report = self.after(0, import).await;
        for _ in 0..50 {
            if report["state"] == "waiting" {
                report = self.after(700, import).await;
            }
        }
        report
    }

    /// Updates an import, and returns the report.
    async fn update(&self, import: &Value, options: Value) -> Value {
        let line = format!("POST /imports/{}/update", import["id"]);
        let body = with(json!({"auth_token": TOKEN}), options);
        self.outcome_of(&self.send("alice", &line, body, 202).await)
            .await
    }

    /// Sends a request about the imported repository as alice, which must succeed.
    async fn change(&self, method: &str, path: &str, body: Value) -> Value {
        let request = api::request("alice", &format!("{method} {COPY}{path}"));
        let response = self.forge.send(request.json(&body)).await;
        assert!(response.status < 300, "{path}: {}", response.text());
        serde_json::from_str(&response.text()).unwrap_or_default()
    }
}

/// Returns a request for everything of a source's `acme/project`.
fn everything(fake: &Fake, service: &str) -> Value {
    json!({
        "clone_addr": fake.url("/acme/project"), "service": service, "auth_token": TOKEN,
        "wiki": true, "lfs": true, "labels": true, "milestones": true, "issues": true,
        "pull_requests": true, "releases": true,
    })
}

/// Returns an object with some fields replaced.
fn with(mut object: Value, changes: Value) -> Value {
    let changes = changes.as_object().unwrap().clone();
    object.as_object_mut().unwrap().extend(changes);
    object
}

/// Joins the values at some JSON pointers by spaces, and the items of a list by commas.
fn fields(json: &Value, pointers: &str) -> String {
    if let Some(items) = json.as_array() {
        return Vec::from_iter(items.iter().map(|it| fields(it, pointers))).join(", ");
    }
    let values = pointers
        .split(' ')
        .map(|pointer| match json.pointer(pointer) {
            Some(Value::String(text)) => text.clone(),
            value => value.unwrap_or(&Value::Null).to_string(),
        });
    Vec::from_iter(values).join(" ")
}

/// Returns the counts of a finished import as `kind imported`, or `kind imported of source`.
fn counts(report: &Value) -> String {
    assert_eq!(report["state"], "finished", "{report:#}");
    let counts = report["counts"].as_array().unwrap().iter().map(|it| {
        let count = fields(it, "/kind /imported");
        match it["imported"] == it["source"] {
            true => count,
            false => format!("{count} of {}", it["source"]),
        }
    });
    Vec::from_iter(counts).join(", ")
}

/// Returns the examples of the omission whose reason has these words.
fn left_out(report: &Value, words: &str) -> String {
    let mut all = report["left_out"].as_array().unwrap().iter();
    let found = all.find(|it| it["reason"].as_str().unwrap().contains(words));
    found
        .map(|it| fields(&it["examples"], ""))
        .unwrap_or_default()
}
