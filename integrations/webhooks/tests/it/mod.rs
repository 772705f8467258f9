//! Tests of webhooks against a sink on the loopback interface.

mod automations;
mod chats;
mod ci;
mod delivery;
mod events;
mod findings;
mod github;
mod large_pushes;
mod manage;
mod packages;
mod sink;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use frontend_core::{AppState, Module};
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use integrations_webhooks::WebhooksModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, api, manual_clock};
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;
use registry_upstream::{UpstreamModule, Upstreams};
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use runtime::ManualClock;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

use crate::integrations_webhooks::sink::{Received, Sink};

const HOOKS: &str = "/repos/alice/project/hooks";

/// `alice/project` and a sink. The forge's clock moves only when the test advances it.
struct World {
    project: Project,
    sink: Arc<Sink>,
    clock: ManualClock,
}

impl Deref for World {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

fn webhooks(state: &Arc<AppState>, allow: &str) -> (WebhooksModule, Reviews) {
    let config = OutboundConfig {
        allow: allow.parse().unwrap(),
        timeout: Duration::from_secs(300),
        ..OutboundConfig::default()
    };
    let reviews = Reviews::new(&Pulls::new(&Tracker::new(state)));
    let client = HttpClient::new(&config).unwrap();
    (WebhooksModule::new(&reviews, client), reviews)
}

fn modules(state: &Arc<AppState>, allow: &str) -> Vec<Box<dyn Module>> {
    let (webhooks, reviews) = webhooks(state, allow);
    let registry = Registry::new(state, registry_core::Config::default());
    let upstreams = Upstreams::new(
        &registry,
        HttpClient::new(&OutboundConfig::default()).unwrap(),
    );
    vec![
        Box::new(RegistryModule::new(&registry)),
        Box::new(UpstreamModule::new(&upstreams)),
        Box::new(OciModule::new(state, &upstreams)),
        Box::new(OrgsModule::new(state)),
        Box::new(ReleasesModule::new(state)),
        Box::new(WikiModule::new(state)),
        Box::new(reviews.pulls.tracker.clone()),
        Box::new(IssueApiModule::new(&reviews.pulls.tracker)),
        Box::new(Protection::new(state)),
        Box::new(reviews.pulls.clone()),
        Box::new(reviews.clone()),
        Box::new(review_merge::Merger::new(&reviews, &Protection::new(state))),
        Box::new(webhooks),
    ]
}

impl World {
    async fn start() -> Self {
        Self::allowing("127.0.0.1/32").await
    }

    async fn allowing(allow: &'static str) -> Self {
        Self::with_delay(allow, 0).await
    }

    async fn with_delay(allow: &'static str, seconds: u16) -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime);
        let forge = builder
            .modules(move |it| modules(it, allow))
            .start_with(|it| it.webhook_delay_seconds = seconds)
            .await;
        forge.run_jobs().await;
        let project = Project::create(forge).await;
        project.forge.run_jobs().await;
        let sink = Sink::start().await;
        Self {
            project,
            sink,
            clock,
        }
    }

    /// Sends a request below `/api/v1` as alice, and returns the JSON if there is any.
    async fn api(&self, line: &str, body: Value, status: u16) -> Value {
        let response = api::send(&self.forge, "alice", line, body, status).await;
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    /// Creates an active hook for all events that calls `path` on the sink, and returns its address.
    async fn hook(&self, hooks: &str, path: &str, mut options: Value) -> String {
        options["config"]["url"] = json!(format!("{}{path}", self.sink.url));
        let mut body = json!({ "type": "gitea", "active": true, "events": ["*"] });
        body.as_object_mut()
            .unwrap()
            .append(options.as_object_mut().unwrap());
        let hook = self.api(&format!("POST {hooks}"), body, 201).await;
        format!("{hooks}/{}", hook["id"])
    }

    async fn count(&self, rest: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rest}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    /// Runs jobs until a condition holds.
    async fn wait_until(&self, condition: impl AsyncFn() -> bool) {
        for _ in 0..6000 {
            self.forge.run_jobs().await;
            if condition().await {
                return;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        panic!("gave up waiting: {:?}", self.sink.received.lock().unwrap());
    }

    /// Waits until no delivery is due, and takes what the sink has received, in a fixed order.
    async fn take(&self) -> Vec<Received> {
        let now = runtime::Clock::now(&self.clock).millis();
        let due = format!("webhook_deliveries WHERE next_attempt <= {now}");
        self.wait_until(async || self.count(&due).await == 0).await;
        // Storing a result wakes the hook's job, which would time out if the clock jumped while it runs.
        self.forge.run_jobs().await;
        assert_eq!(self.count("jobs WHERE last_error IS NOT NULL").await, 0);
        let mut received = std::mem::take(&mut *self.sink.received.lock().unwrap());
        received.sort_by_key(|it| (it.path.clone(), it.header("x-gitea-event-type").to_owned()));
        received
    }

    /// Asserts the summaries of the events since the last call, and returns their payloads.
    async fn expect(&self, summaries: &[&str]) -> Vec<Value> {
        let received = self.take().await;
        assert_eq!(
            Vec::from_iter(received.iter().map(Received::summary)),
            summaries
        );
        received.iter().map(Received::json).collect()
    }

    /// Returns a hook's newest delivery in full.
    async fn last_delivery(&self, hook: &str) -> Value {
        let list = self
            .api(&format!("GET {hook}/deliveries"), json!({}), 200)
            .await;
        self.api(
            &format!("GET {hook}/deliveries/{}", list[0]["id"]),
            json!({}),
            200,
        )
        .await
    }
}

/// Asserts the values at some JSON pointers.
#[track_caller]
fn assert_fields(value: &Value, expected: Value) {
    for (pointer, field) in expected.as_object().unwrap() {
        assert_eq!(value.pointer(pointer), Some(field), "{pointer} in {value}");
    }
}
