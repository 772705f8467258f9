//! Tests of mirrors. The remotes are other repositories of the same forge, and a real Gitea.

mod automations;
mod gitea;
mod history;
mod pages;
mod pull;
mod push;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use frontend_code::CodeModule;
use frontend_core::Module;
use frontend_wiki::WikiModule;
use integrations_mirrors::MirrorsModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::git::{git, sample};
use platform_testkit::{PASSWORD, TestForge, api, manual_clock};
use runtime::{Clock, ManualClock};
use serde_json::{Value, json};

const PULL: &str = "/repos/alice/copy/pull_mirror";
const PUSH: &str = "/repos/alice/source/push_mirrors";

/// A forge with two private repositories of alice's: `source` with some history, and the empty `copy`.
/// Its clock moves only when the test advances it.
struct World {
    forge: TestForge,
    module: MirrorsModule,
    clock: ManualClock,
    /// A working copy of `source`.
    work: PathBuf,
}

impl World {
    async fn start() -> Self {
        Self::allowing("127.0.0.1/32").await
    }

    async fn allowing(allow: &'static str) -> Self {
        let (runtime, clock) = manual_clock();
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let config = OutboundConfig {
                allow: allow.parse().unwrap(),
                timeout: Duration::from_secs(300),
                ..OutboundConfig::default()
            };
            let module = MirrorsModule::new(Arc::clone(state), HttpClient::new(&config).unwrap());
            slot.get_or_init(|| module.clone());
            let modules: [Box<dyn Module>; 3] = [
                Box::new(CodeModule),
                Box::new(WikiModule::new(state)),
                Box::new(module),
            ];
            modules.into()
        });
        let forge = builder.start().await;
        forge.run_jobs().await;
        forge.user("alice").await;
        let world = Self {
            work: forge.path("work"),
            module: first.get().unwrap().clone(),
            forge,
            clock,
        };
        for name in ["source", "copy"] {
            let body = json!({ "name": name, "private": true });
            world.api("POST /user/repos", body, 201).await;
        }
        sample(&world.work).await;
        world.upload().await;
        world
    }

    /// Sends a request below `/api/v1` as alice, and returns the JSON if there is any.
    async fn api(&self, line: &str, body: Value, status: u16) -> Value {
        let response = api::send(&self.forge, "alice", line, body, status).await;
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    async fn get(&self, path: &str) -> Value {
        let line = format!("GET {path}");
        api::call(&self.forge, "alice", &line, 200).await.json()
    }

    /// Returns the fields that name one of alice's repositories as a remote.
    fn remote(&self, name: &str) -> Value {
        json!({
            "remote_address": self.forge.anonymous_url(&format!("alice/{name}.git")),
            "remote_username": "alice",
            "remote_password": PASSWORD,
        })
    }

    /// Returns the git URL of one of alice's repositories, with her password.
    fn url(&self, name: &str) -> String {
        self.forge.url("alice", &format!("alice/{name}.git"))
    }

    /// Pushes all refs of the working copy to `source`.
    async fn upload(&self) {
        git(&self.work, &["push", "-q", "--mirror", &self.url("source")]).await;
    }

    /// Returns whether two of alice's repositories have the same refs.
    async fn are_same(&self, first: &str, second: &str) -> bool {
        self.refs(&self.url(first)).await == self.refs(&self.url(second)).await
    }

    async fn refs(&self, url: &str) -> String {
        git(&self.work, &["ls-remote", "--heads", "--tags", url]).await
    }

    async fn write_wiki_page(&self, name: &str, status: u16) {
        let body = json!({ "title": "Home", "content_base64": "SGVsbG8=" });
        let line = format!("POST /repos/alice/{name}/wiki/new");
        self.api(&line, body, status).await;
    }

    async fn count(&self, rest: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rest}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    /// Runs jobs until no mirror is due and no job is left. The end of a sync queues a job. Advancing the clock while that
    /// runs could cancel it just after it leased a mirror, and the lease would never expire on a stopped clock.
    async fn settle(&self) {
        let due = format!("mirrors WHERE due <= {}", self.clock.now().millis());
        for _ in 0..60_000 {
            let was_idle = self.count(&due).await == 0;
            self.forge.run_jobs().await;
            if was_idle && self.count(&due).await == 0 {
                assert_eq!(self.count("jobs WHERE last_error IS NOT NULL").await, 0);
                return;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let leased = self.count("mirrors WHERE busy_until > 0").await;
        panic!("a mirror stays due, and {leased} are leased");
    }

    async fn wait_minutes(&self, minutes: u64) {
        self.clock.advance(Duration::from_secs(minutes * 60));
        self.settle().await;
    }

    /// Waits for the syncs, and returns a mirror whose last one must have succeeded.
    async fn synced(&self, path: &str) -> Value {
        self.settle().await;
        let mirror = self.get(path).await;
        assert_eq!(mirror["status"], "succeeded", "{mirror}");
        mirror
    }

    /// Waits for the syncs, and returns the error of a mirror's last one.
    async fn error(&self, path: &str) -> String {
        self.settle().await;
        let mirror = self.get(path).await;
        assert_eq!(mirror["status"], "failed", "{mirror}");
        text(&mirror["last_error"]).to_owned()
    }

    /// Adds a push mirror to `source`, and returns its path.
    async fn add_push_mirror(&self, body: Value) -> String {
        let mirror = self.api(&format!("POST {PUSH}"), body, 200).await;
        format!("{PUSH}/{}", text(&mirror["remote_name"]))
    }

    async fn set_pull_mirror(&self, body: Value) -> Value {
        self.api(&format!("PUT {PULL}"), body, 200).await
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Merges two JSON objects.
fn with(mut base: Value, mut more: Value) -> Value {
    let fields = base.as_object_mut().unwrap();
    fields.append(more.as_object_mut().unwrap());
    base
}
