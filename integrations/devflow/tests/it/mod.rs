//! Contract tests against a local server that stands in for Hub, Runtime and Analytics.

mod delivery;
mod deployments;
mod hub;
mod jobs;
mod rollouts;
mod services;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use ci_artifacts::Artifacts;
use ci_engine::Engine;
use ci_testkit::Harness;
use domain::permissions::AccessLevel;
use frontend_core::Module;
use frontend_releases::ReleasesModule;
use integrations_devflow::{Config, Platform, ServiceConfig};
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig, Password};
use platform_testkit::{Response, api};
use registry_core::{Registry, RegistryModule};
use reporting_insights::InsightsModule;
use review_findings::{Findings, ScanModule};
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

use crate::integrations_devflow::services::Services;

/// The private repository `alice/app`, to which bob and the accounts `hub` and `runtime` may write.
struct World {
    harness: Harness,
    services: Arc<Services>,
    /// The access tokens of the services' accounts.
    tokens: BTreeMap<&'static str, String>,
}

impl Deref for World {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

fn platform(engine: &Engine, config: &Config) -> Result<Vec<Box<dyn Module>>, String> {
    let state = &engine.state;
    let outbound = OutboundConfig {
        allow: "127.0.0.1/32".parse().unwrap(),
        timeout: Duration::from_secs(300),
        ..OutboundConfig::default()
    };
    let (pulls, protection) = (Pulls::new(&Tracker::new(state)), Protection::new(state));
    let (reviews, insights) = (
        Reviews::new(&pulls),
        InsightsModule::new(state).with_deployments_table(),
    );
    let findings = Findings::new(state, review_findings::Config::default());
    let http = HttpClient::new(&outbound).unwrap();
    let platform = Platform::new(config, http, engine, &reviews, &findings, &insights)?;
    let registry = Registry::new(state, registry_core::Config::default());
    Ok(vec![
        Box::new(RegistryModule::new(&registry)),
        Box::new(ReleasesModule::new(state)),
        Box::new(pulls.tracker.clone()),
        Box::new(IssueApiModule::new(&pulls.tracker)),
        Box::new(protection.clone()),
        Box::new(pulls.clone()),
        Box::new(reviews.clone()),
        Box::new(Merger::new(&reviews, &protection)),
        Box::new(ScanModule::new(&findings, &pulls, Vec::new())),
        Box::new(Artifacts::new(engine)),
        Box::new(insights),
        Box::new(platform),
    ])
}

/// Returns the settings that turn on the named services, each below its name at `url`.
fn config(url: &str, names: &[&str]) -> Config {
    let service = |name: &str, account: &str| match names.contains(&name) {
        true => ServiceConfig {
            url: format!("{url}/{name}/"),
            token: Some(Password(format!("{name}-token"))),
            token_file: None,
            account: account.to_owned(),
        },
        false => ServiceConfig::default(),
    };
    Config {
        hub: service("hub", "Hub"),
        runtime: service("runtime", "runtime"),
        analytics: service("analytics", ""),
    }
}

impl World {
    async fn start(names: &[&str]) -> Self {
        let world = Self::start_while_down(names).await;
        world.services.listen();
        world
    }

    /// Starts with services that refuse connections until [`Services::listen`].
    async fn start_while_down(names: &[&str]) -> Self {
        let services = Services::new();
        let config = config(&services.url, names);
        let modules = move |engine: &Engine| platform(engine, &config).unwrap();
        let harness = Box::pin(Harness::start(|_| {}, modules)).await;
        let (forge, repository) = (&harness.forge, &harness.repository);
        let mut tokens = BTreeMap::new();
        let mut writers = vec![harness.bob.clone()];
        for (name, scopes) in [
            ("hub", &["read:repository", "write:issue"][..]),
            ("runtime", &["write:repository"]),
        ] {
            let user = forge.user(name).await;
            tokens.insert(name, forge.token(&user, scopes).await);
            writers.push(user);
        }
        for user in &writers {
            let repositories = &forge.forge.repositories;
            let added = repositories.put_collaborator(repository, user, AccessLevel::Write);
            added.await.unwrap();
        }
        Self {
            harness,
            services,
            tokens,
        }
    }

    /// Sends a request such as `POST /issues` below the repository's path, and asserts the status.
    async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        let line = line.replacen(' ', " /repos/alice/app", 1);
        let Some(token) = self.tokens.get(user) else {
            return api::send(&self.forge, user, &line, body, status).await;
        };
        let request = api::request("", &line).token(token).json(&body);
        let response = self.forge.send(request).await;
        assert_eq!(response.status, status, "{line}: {}", response.text());
        response
    }

    async fn get(&self, path: &str) -> Value {
        let line = format!("GET /repos/alice/app{path}");
        api::call(&self.forge, "alice", &line, 200).await.json()
    }

    /// Asserts that a request is refused with a message that contains `cause`.
    async fn refuse(&self, user: &str, line: &str, body: Value, status: u16, cause: &str) {
        let message = self.send(user, line, body, status).await.message();
        assert!(message.contains(cause), "{line}: {message}");
    }

    async fn open_issue(&self, title: &str) {
        self.send("alice", "POST /issues", json!({ "title": title }), 201)
            .await;
        self.forge.run_jobs().await;
    }

    /// Runs the due jobs, and those that become due in so many seconds.
    async fn pass(&self, seconds: u64) {
        self.forge.run_jobs().await;
        self.clock.advance(Duration::from_secs(seconds));
        self.forge.run_jobs().await;
        let failed = sql!("SELECT name, last_error FROM jobs WHERE last_error IS NOT NULL");
        let failed: Vec<(String, String)> = self.engine.db.fetch_all(failed).await.unwrap();
        assert_eq!(failed, []);
    }

    /// Lets some seconds pass, and takes the bodies that arrived at a path such as `hub/tasks`.
    async fn received(&self, path: &str) -> Vec<Value> {
        self.pass(6).await;
        self.services
            .take(path)
            .into_iter()
            .map(|it| it.body)
            .collect()
    }

    async fn count(&self, table: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {table}"));
        self.engine.db.fetch_one(query).await.unwrap()
    }
}

/// Returns the values at some JSON pointers of each item, as an array of arrays.
fn pick(items: &[Value], pointers: &[&str]) -> Value {
    let row = |item: &Value| json!(Vec::from_iter(pointers.iter().map(|it| item.pointer(it))));
    items.iter().map(row).collect()
}
