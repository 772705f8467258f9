//! Tests of code search, through its REST routes and real git.

mod cache;
mod indexing;
mod permissions;
mod searching;

use std::ops::Deref;
use std::sync::{Arc, Mutex};

use frontend_core::request::encode_path;
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, api, manual_clock};
use runtime::ManualClock;
use search_code::{CodeSearch, Config};
use serde_json::{Value, json};

/// The project `alice/project` on a forge whose clock stands still.
struct Site {
    project: Project,
    clock: ManualClock,
    /// The service of each frontend.
    services: Arc<Mutex<Vec<CodeSearch>>>,
}

impl Deref for Site {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

fn target(query: &str) -> String {
    format!("/search/code?q={}", encode_path(query).replace('+', "%2B"))
}

/// Returns the files of a response as `owner/name:path`, without the name of alice's project.
fn files(response: &Value) -> String {
    let items = response["items"].as_array().unwrap().iter();
    let names = items.map(|item| format!("{}:{}", item["repository"], item["path"]));
    let names = Vec::from_iter(names).join(" ");
    names.replace('"', "").replace("alice/project:", "")
}

impl Site {
    async fn start() -> Self {
        Self::with(Config::default()).await
    }

    async fn with(config: Config) -> Self {
        let (runtime, clock) = manual_clock();
        let services = Arc::new(Mutex::new(Vec::new()));
        let all = Arc::clone(&services);
        let forge = TestForge::builder().runtime(runtime).modules(move |state| {
            let search = CodeSearch::new(state, config.clone());
            all.lock().unwrap().push(search.clone());
            vec![Box::new(search)]
        });
        Self {
            project: Project::create(forge.start().await).await,
            clock,
            services,
        }
    }

    fn service(&self, frontend: usize) -> CodeSearch {
        self.services.lock().unwrap()[frontend].clone()
    }

    async fn search(&self, user: &str, query: &str) -> Value {
        let line = format!("GET {}", target(query));
        api::call(&self.forge, user, &line, 200).await.json()
    }

    /// Returns the files that alice finds, and checks that nothing was left out.
    async fn find(&self, query: &str) -> String {
        let response = self.search("alice", query).await;
        assert_eq!(response["incomplete_results"], false, "{response}");
        files(&response)
    }

    /// Creates a repository of alice, and pushes the working copy's commit to it.
    async fn create(&self, name: &str, is_private: bool) {
        let new = json!({ "name": name, "private": is_private });
        api::send(&self.forge, "alice", "POST /user/repos", new, 201).await;
        let url = self.forge.url("alice", &format!("alice/{name}.git"));
        self.git(&["push", "-q", &url, "HEAD:refs/heads/main"])
            .await;
    }

    /// Returns the value of a metric of code search on the first frontend.
    async fn metric(&self, name: &str) -> u64 {
        metric(self.forge.address, name).await
    }
}

async fn metric(address: std::net::SocketAddr, name: &str) -> u64 {
    let text = platform_testkit::metrics::scrape(address).await;
    let name = format!("devflow_code_search_{name} ");
    let value = text.lines().find_map(|line| line.strip_prefix(&name));
    value.expect(&text).parse().unwrap()
}
