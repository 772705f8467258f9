//! A forge with the module, and running jobs that call its services.

use std::time::Duration;

use ci_artifacts::Artifacts;
use ci_engine::{Conclusion, Config, NewRun, Run};
use ci_protocol::runner::Task;
use ci_testkit::{Harness, context};
use platform_db::sql;
use platform_testkit::api::call;
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);
pub(crate) const WORKFLOW: &str = "on: push\npermissions: {actions: read}\njobs:\n  \
    a: {runs-on: x, steps: [run: a]}\n  b: {runs-on: x, steps: [run: b]}\n";

pub(crate) async fn start(configure: impl FnOnce(&mut Config)) -> Harness {
    Box::pin(Harness::start(configure, |engine| {
        vec![Box::new(Artifacts::new(engine))]
    }))
    .await
}

/// Moves the clock and runs the background jobs.
pub(crate) async fn wait(h: &Harness, time: Duration) {
    // A background job that is running would time out.
    h.forge.run_jobs().await;
    h.clock.advance(time);
    h.forge.run_jobs().await;
}

/// Returns the numbers of archives, of blocks, and of their blob references.
pub(crate) async fn rows(h: &Harness) -> [u64; 3] {
    let count = async |rows: &str| {
        h.engine
            .db
            .fetch_one(sql!(format!("SELECT count(*) FROM {rows}")))
            .await
            .unwrap()
    };
    [
        count("ci_archives").await,
        count("ci_archive_blocks").await,
        count("blob_references WHERE kind LIKE 'ci.%'").await,
    ]
}

/// Returns the path and query of a URL in a response.
pub(crate) fn path_of(url: &str) -> &str {
    url.strip_prefix("http://forge.example").unwrap()
}

pub(crate) fn put(url: &str, query: &str, content: impl Into<Vec<u8>>) -> Request {
    Request::new("PUT", &format!("{}{query}", path_of(url)))
        .body("application/octet-stream", content)
}

/// Sends a request such as `GET /caches` below the repository's `actions` as alice, and asserts the status.
pub(crate) async fn rest(h: &Harness, line: &str, status: u16) -> Response {
    let line = line.replacen(' ', " /repos/alice/app/actions", 1);
    call(&h.forge, "alice", &line, status).await
}

/// Asserts a response's status, and a part of its body.
#[track_caller]
pub(crate) fn check(response: Response, status: u16, part: &str) {
    let (actual, text) = (response.status, response.text());
    assert!(
        actual == status && text.contains(part),
        "not {status} {part:?}: {actual} {text}"
    );
}

/// A job that the pretended runner has taken.
pub(crate) struct Job<'a> {
    pub(crate) h: &'a Harness,
    pub(crate) run: Run,
    pub(crate) task: Task,
}

impl<'a> Job<'a> {
    /// Starts a run on `main` and takes its job `a`.
    pub(crate) async fn start(h: &'a Harness) -> Self {
        Self::start_with(h, |_| {}).await
    }

    pub(crate) async fn start_with(h: &'a Harness, change: impl FnOnce(&mut NewRun)) -> Self {
        let mut new = h.new_run(WORKFLOW);
        change(&mut new);
        Self::take(h, &h.start_run(new).await, "a").await
    }

    pub(crate) async fn take(h: &'a Harness, run: &Run, name: &str) -> Self {
        Self {
            h,
            task: Box::pin(h.take(run, name)).await,
            run: run.clone(),
        }
    }

    pub(crate) async fn end(&self) {
        Box::pin(self.h.finish(&self.task, Conclusion::Success)).await;
    }

    pub(crate) fn token(&self) -> &str {
        context(&self.task, "gitea_runtime_token")
    }

    pub(crate) async fn send(&self, request: Request) -> Response {
        self.h
            .forge
            .send(request.header("Authorization", &format!("Bearer {}", self.token())))
            .await
    }

    pub(crate) async fn twirp(&self, method: &str, body: Value) -> Response {
        let service = if method.contains("Cache") {
            "Cache"
        } else {
            "Artifact"
        };
        let path = format!("/twirp/github.actions.results.api.v1.{service}Service/{method}");
        self.send(Request::new("POST", &path).json(&body)).await
    }

    /// Calls a method that must succeed, and returns a text field of its response.
    pub(crate) async fn field(&self, method: &str, body: Value, field: &str) -> String {
        let response = self.twirp(method, body).await;
        let value = response.json()[field].as_str().map(str::to_owned);
        value.unwrap_or_else(|| panic!("{method}: {}", response.text()))
    }

    /// Calls a method with an artifact's name.
    pub(crate) async fn named(&self, method: &str, name: &str) -> Response {
        self.twirp(method, json!({"name": name})).await
    }

    /// Starts the upload of an artifact and returns its URL.
    pub(crate) async fn create(&self, name: &str) -> String {
        self.field("CreateArtifact", json!({"name": name}), "signed_upload_url")
            .await
    }

    /// Uploads an artifact in one piece and returns its id.
    pub(crate) async fn upload(&self, mut fields: Value, content: &[u8]) -> String {
        let url = self
            .field("CreateArtifact", fields.clone(), "signed_upload_url")
            .await;
        assert_eq!(self.h.forge.send(put(&url, "", content)).await.status, 201);
        fields["size"] = content.len().to_string().into();
        self.field("FinalizeArtifact", fields, "artifact_id").await
    }

    pub(crate) async fn download(&self, name: &str) -> String {
        let url = self
            .field("GetSignedArtifactURL", json!({"name": name}), "signed_url")
            .await;
        self.h.forge.get(path_of(&url)).await.text()
    }

    /// Saves a cache, a moment after the previous one.
    pub(crate) async fn save(&self, key: &str, version: &str, content: &[u8]) {
        self.h.clock.advance(Duration::from_millis(1));
        let fields = json!({"key": key, "version": version, "size_bytes": content.len()});
        let url = self
            .field("CreateCacheEntry", fields.clone(), "signed_upload_url")
            .await;
        assert_eq!(self.h.forge.send(put(&url, "", content)).await.status, 201);
        self.field("FinalizeCacheEntryUpload", fields, "entry_id")
            .await;
    }

    /// Returns the content of the cache of version `1` that these keys find; empty for none.
    pub(crate) async fn restore(&self, keys: &[&str]) -> String {
        let search = json!({"key": keys[0], "restore_keys": keys[1..], "version": "1"});
        let response = self.twirp("GetCacheEntryDownloadURL", search).await;
        assert_eq!(response.status, 200, "{}", response.text());
        match response.json()["signed_download_url"].as_str() {
            Some(url) => self.h.forge.get(path_of(url)).await.text(),
            None => String::new(),
        }
    }
}
