//! Tests of the MCP server, against the real REST routes.

mod client;
mod endpoint;
mod tools;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use ci_artifacts::Artifacts;
use ci_engine::{Conclusion, JobId};
use ci_logs::{Logs, Row};
use ci_testkit::Harness;
use ci_web::RunsModule;
use domain::Viewer;
use frontend_code::CodeModule;
use frontend_home::HomeModule;
use integrations_mcp::McpModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::Request;
use registry_core::{FileContent, NewVersion, PackageKey, Registry, RegistryModule};
use registry_management::ManagementModule;
use registry_protocol::PackageServer;
use registry_upstream::{UpstreamModule, Upstreams};
use review_pulls::Pulls;
use review_reviews::Reviews;
use search_code::CodeSearch;
use serde_json::{Value, json};
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

const SOURCE: &str = "fn main() {\n    launch();\n}\n";
const WORKFLOW: &str =
    "name: CI\non: push\njobs:\n  test: {runs-on: linux, steps: [{run: make test}]}";

/// The private repository `alice/app`, with the branches `main` and `topic`.
struct Site {
    harness: Harness,
    logs: Logs,
    registry: Arc<Registry>,
    /// A token of alice with all scopes.
    token: String,
}

impl Deref for Site {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.harness
    }
}

fn request(method: &str, parameters: Value) -> Request {
    let message = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": parameters });
    let request =
        Request::new("POST", "/mcp").header("Accept", "application/json, text/event-stream");
    request.json(&message)
}

/// Adds the arguments that name `alice/app`.
fn in_app(mut arguments: Value) -> Value {
    (arguments["owner"], arguments["repo"]) = ("alice".into(), "app".into());
    arguments
}

impl Site {
    async fn start() -> Self {
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let harness = Harness::start(
            |_| {},
            move |engine| {
                let (state, http) = (
                    &engine.state,
                    HttpClient::new(&OutboundConfig::default()).unwrap(),
                );
                let (logs, artifacts) = (Logs::new(engine, http.clone()), Artifacts::new(engine));
                let registry = Registry::new(state, registry_core::Config::default());
                let (tracker, upstreams) = (Tracker::new(state), Upstreams::new(&registry, http));
                let pulls = Pulls::new(&tracker);
                let code = CodeSearch::new(state, search_code::Config::default());
                slot.get_or_init(|| (logs.clone(), Arc::clone(&registry), code.clone()));
                vec![
                    Box::new(code),
                    Box::new(RunsModule::new(engine, &logs, &artifacts)),
                    Box::new(logs),
                    Box::new(artifacts),
                    Box::new(tracker.clone()),
                    Box::new(IssueApiModule::new(&tracker)),
                    Box::new(pulls.clone()),
                    Box::new(Reviews::new(&pulls)),
                    Box::new(RegistryModule::new(&registry)),
                    Box::new(UpstreamModule::new(&upstreams)),
                    Box::new(ManagementModule::new(&PackageServer::new(
                        &upstreams,
                        registry_languages::ALL,
                    ))),
                    Box::new(CodeModule),
                    Box::new(HomeModule),
                    Box::new(McpModule::new(state)),
                ]
            },
        );
        let harness = Box::pin(harness).await;
        harness
            .push(
                "alice/app",
                "main",
                &[("src/main.rs", SOURCE), ("README.md", "# App\n")],
            )
            .await;
        harness
            .push(
                "alice/app",
                "topic",
                &[("src/main.rs", &SOURCE.replace("launch", "land"))],
            )
            .await;
        let (logs, registry, code) = first.get().unwrap().clone();
        code.update().await.unwrap();
        let token = harness.forge.token(&harness.alice, &["all"]).await;
        Self {
            harness,
            logs,
            registry,
            token,
        }
    }

    /// Runs a job that prints these lines and fails.
    async fn fail_job(&self, lines: impl IntoIterator<Item = String>) {
        let task = self.take(&self.run(WORKFLOW).await, "test").await;
        let (job, time) = (
            self.engine.find_job(JobId(task.id)).await.unwrap().unwrap(),
            self.engine.db.now(),
        );
        let rows = Vec::from_iter(lines.into_iter().map(|text| Row { time, text }));
        Box::pin(self.logs.append(&job, 0, &rows, false))
            .await
            .unwrap();
        self.finish(&task, Conclusion::Failure).await;
    }

    /// Publishes version 1.0.0 of alice's private package `rocket`.
    async fn publish(&self) {
        let key = PackageKey {
            owner: "alice".into(),
            package_type: "npm".into(),
            name: "rocket".into(),
        };
        let target = self
            .registry
            .open(&Viewer::with_password(self.alice.clone()), key)
            .await
            .unwrap();
        let version = NewVersion {
            name: "1.0.0".into(),
            metadata: "{}".into(),
            files: vec![("rocket.txt".into(), FileContent::Inline("fuel".into()))],
            ..NewVersion::default()
        };
        Box::pin(self.registry.publish(target, &version))
            .await
            .unwrap();
    }

    /// Calls a tool, and returns the text of its result or of its error.
    async fn call_as(&self, token: &str, tool: &str, arguments: Value) -> Result<String, String> {
        let call = request(
            "tools/call",
            json!({ "name": tool, "arguments": arguments }),
        );
        let response = self.forge.send(call.token(token)).await;
        let result = &response.json()["result"];
        let text = result["content"][0]["text"]
            .as_str()
            .unwrap_or_else(|| panic!("{tool}: {}", response.text()));
        match result["isError"] == true {
            true => Err(text.to_owned()),
            false => Ok(text.to_owned()),
        }
    }

    /// Calls a tool on `alice/app` as alice.
    async fn call(&self, tool: &str, arguments: Value) -> Result<String, String> {
        self.call_as(&self.token, tool, in_app(arguments)).await
    }

    /// Like [`Self::call`], for a result in JSON.
    async fn json(&self, tool: &str, arguments: Value) -> Value {
        serde_json::from_str(&self.call(tool, arguments).await.unwrap()).unwrap()
    }

    /// Like [`Self::json`], for a tool that takes no repository.
    async fn search(&self, token: &str, tool: &str, arguments: Value) -> Value {
        serde_json::from_str(&self.call_as(token, tool, arguments).await.unwrap()).unwrap()
    }
}
