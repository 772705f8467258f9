//! Builds tasks, serves action archives and checks what a job reports.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::{Path, Query};
use axum::http::{HeaderMap, StatusCode};
use ci_executors::{Kind, Settings};
use ci_protocol::extension::{
    ACTION_COMMIT_HEADER, ACTION_ROUTE, ACTION_WARNING_HEADER, Annotation, DETAILS_KEY,
};
use ci_protocol::runner::{self, Struct, Task, TaskResult};
use ci_runner::job::{self, Event, HostPaths, Outcome, Setup, ToolCache};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

pub(super) const TOKEN: &str = "job-token-0123456789";
pub(super) const RUNTIME_TOKEN: &str = "runtime-token-0123456789";

/// Steps, the job's result, and lines that its log has in this order. See [`Run::expect`].
pub(super) type Case = (&'static str, TaskResult, &'static [&'static str]);

/// Runs each case as a job.
pub(super) async fn check(cases: &[Case]) {
    for (steps, result, lines) in cases {
        Job::steps(steps).run().await.expect(*result, lines);
    }
}

/// Returns whether a program is installed, or reports the test as skipped.
pub(super) fn has_program(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_installed = std::env::split_paths(&path).any(|it| it.join(name).is_file());
    if !is_installed {
        println!("SKIPPED: {name} is not installed");
    }
    is_installed
}

/// A job to run. A line `cancel now` in its log cancels it.
pub(super) struct Job {
    pub(super) task: Task,
    pub(super) executor: Kind,
    pub(super) docker_host: Option<String>,
    pub(super) settings: Settings,
    pub(super) host_paths: Option<HostPaths>,
    pub(super) tool_cache: ToolCache,
    /// Changes to the `github` context.
    pub(super) github: Value,
    /// The runner's `PATH`.
    pub(super) path: String,
    pub(super) has_id_token: bool,
    pub(super) has_github_api: bool,
    pub(super) action_policy: Value,
    /// The path of the server's URL. Archives are served only without one.
    pub(super) sub_path: &'static str,
    /// Archives by `OWNER/NAME@REF`, after the server if there is one.
    pub(super) archives: BTreeMap<String, Vec<u8>>,
}

impl Job {
    /// Creates a job from keys of the workflow and keys of the job.
    pub(super) fn new(workflow: &str, job: &str) -> Self {
        let job = job.replace('\n', "\n    ");
        let payload = format!(
            "name: CI\non: push\n{workflow}\njobs:\n  build:\n    runs-on: any\n    {job}\n"
        );
        let secrets = [("GITHUB_TOKEN", TOKEN), ("PASSWORD", "hunter2-password")];
        let task = Task {
            id: 7,
            workflow_payload: payload.into_bytes(),
            secrets: secrets
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            vars: [("COLOR".into(), "green".into())].into(),
            ..Task::default()
        };
        Self {
            task,
            executor: Kind::Host,
            docker_host: None,
            settings: Settings::default(),
            host_paths: None,
            tool_cache: ToolCache::default(),
            github: json!({}),
            path: std::env::var_os("PATH").unwrap().into_string().unwrap(),
            has_id_token: false,
            has_github_api: false,
            action_policy: json!([]),
            sub_path: "",
            archives: BTreeMap::new(),
        }
    }

    pub(super) fn steps(steps: &str) -> Self {
        Self::new("", &format!("steps:\n{steps}"))
    }

    /// Serves a repository. Its scripts are executable, and a content `-> TARGET` makes a link.
    pub(super) fn action(mut self, name: &str, files: &[(&str, &str)]) -> Self {
        let mut archive = tar::Builder::new(Vec::new());
        for (path, content) in files {
            let mut header = tar::Header::new_gnu();
            let path = format!("top/{path}");
            header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
            header.set_mode(if content.starts_with("#!") {
                0o755
            } else {
                0o644
            });
            let mut content = *content;
            if let Some(target) = content.strip_prefix("-> ") {
                header.set_entry_type(tar::EntryType::Symlink);
                header.set_link_name(target).unwrap();
                content = "";
            }
            header.set_size(content.len() as u64);
            header.set_cksum();
            archive.append(&header, content.as_bytes()).unwrap();
        }
        self.archives
            .insert(name.into(), gzip(&archive.into_inner().unwrap()));
        self
    }

    pub(super) async fn run(self) -> Run {
        self.run_with(async |_| {}).await
    }

    /// Runs the job, and reads no further event until `on_line` has returned.
    pub(super) async fn run_with(mut self, mut on_line: impl AsyncFnMut(&str)) -> Run {
        tls_provider::install();
        let parent = tempfile::tempdir().unwrap();
        let directory = parent.path().join("job");
        if self.host_paths.is_none() {
            std::fs::create_dir_all(directory.join("temp/leftover")).unwrap();
        }
        let downloads = Arc::default();
        let server_url = serve(self.archives, Arc::clone(&downloads)).await + self.sub_path;
        let home = parent.path().display().to_string();
        let setup = Setup {
            name: format!("job{}", parent.path().file_name().unwrap().display()),
            runner_name: "runner-1".into(),
            server_url: server_url.clone(),
            http: reqwest::Client::builder()
                .no_proxy()
                .tls_certs_only([])
                .build()
                .unwrap(),
            directory: directory.clone(),
            host_paths: self.host_paths,
            tool_cache: self.tool_cache,
            executor: self.executor,
            settings: Settings {
                docker_host: self.docker_host,
                inherited_env: vec![("PATH".into(), self.path), ("HOME".into(), home)],
                ..self.settings
            },
        };
        self.task.context = Some(context(
            self.has_id_token,
            self.has_github_api,
            &self.action_policy,
        ));
        let fields = &mut self.task.context.as_mut().unwrap().fields;
        fields.extend(object(&self.github).fields);
        let source = String::from_utf8_lossy(&self.task.workflow_payload).into_owned();
        let (sender, mut receiver) = mpsc::channel(1);
        let cancel = CancellationToken::new();
        let job = tokio::spawn(job::run(self.task, setup, sender, cancel.clone()));
        let mut events = Vec::new();
        let limit = Duration::from_secs(300);
        while let Some(event) = tokio::time::timeout(limit, receiver.recv())
            .await
            .expect("the job hangs")
        {
            if let Event::Log(line) = &event {
                if line == "cancel now" {
                    cancel.cancel();
                }
                on_line(line).await;
            }
            events.push(event);
        }
        let outcome = job.await.unwrap();
        assert!(!directory.exists(), "the job's directory was not removed");
        let downloads = downloads.lock().unwrap().clone();
        Run {
            outcome,
            events,
            downloads,
            server_url,
            source,
        }
    }
}

pub(super) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut encoder, bytes).unwrap();
    encoder.finish().unwrap()
}

fn context(has_id_token: bool, has_github_api: bool, action_policy: &Value) -> Struct {
    let contexts = json!({
        "matrix": {"os": "linux", "version": 3},
        "strategy": {"job-index": 1},
        "needs": {"lint": {"result": "success", "outputs": {"tag": "v1"}}},
        "inputs": {"dry": true},
        "devflow": {"version": "1"},
    });
    object(&json!({
        "repository": "alice/app", "sha": "abc123", "ref": "refs/heads/main", "run_id": "12",
        "ref_protected": false, "event_name": "push", "server_url": "https://replaced.example",
        "event": {"commits": [{"message": "Add a test"}], "size": 1}, "secret_source": "Actions",
        "token": TOKEN, "gitea_runtime_token": RUNTIME_TOKEN, "gitea_default_actions_url": "self",
        DETAILS_KEY: json!({"contexts": contexts, "has_id_token": has_id_token, "has_github_api": has_github_api,
            "action_policy": action_policy}).to_string(),
    }))
}

fn object(json: &Value) -> Struct {
    let fields = json.as_object().unwrap().iter();
    Struct {
        fields: fields
            .map(|(name, value)| (name.clone(), convert(value)))
            .collect(),
    }
}

fn convert(json: &Value) -> runner::Value {
    let kind = match json {
        Value::Null => runner::Kind::NullValue(0),
        Value::Bool(value) => runner::Kind::BoolValue(*value),
        Value::Number(number) => runner::Kind::NumberValue(number.as_f64().unwrap()),
        Value::String(text) => runner::Kind::StringValue(text.clone()),
        Value::Array(items) => runner::Kind::ListValue(runner::ListValue {
            values: items.iter().map(convert).collect(),
        }),
        Value::Object(_) => runner::Kind::StructValue(object(json)),
    };
    runner::Value { kind: Some(kind) }
}

/// Serves archives until the test ends, and returns the server's URL. The ref `busy` fails once, and
/// so does every other request for `/api/v3/busy`.
async fn serve(archives: BTreeMap<String, Vec<u8>>, downloads: Arc<Mutex<Vec<String>>>) -> String {
    let handler = move |Path((owner, name)): Path<(String, String)>,
                        Query(query): Query<BTreeMap<String, String>>,
                        headers: HeaderMap| async move {
        assert_eq!(headers["authorization"], format!("Bearer {RUNTIME_TOKEN}"));
        let server = query.get("server").map(|server| format!("{server}/"));
        let name = format!(
            "{}{owner}/{name}@{}",
            server.unwrap_or_default(),
            query["ref"]
        );
        downloads.lock().unwrap().push(name.clone());
        if query["ref"] == "busy" && downloads.lock().unwrap().len() == 1 {
            return Err((StatusCode::SERVICE_UNAVAILABLE, "try again".to_owned()));
        }
        let warning =
            (query["ref"] == "moved").then_some([(ACTION_WARNING_HEADER, "it has moved")]);
        match archives.get(&name) {
            Some(archive) => Ok(([(ACTION_COMMIT_HEADER, "c0ffee")], warning, archive.clone())),
            None => Err((StatusCode::NOT_FOUND, format!("no such action: {name}"))),
        }
    };
    let calls = Arc::new(Mutex::new(0));
    let busy = move || {
        let mut calls = calls.lock().unwrap();
        *calls += 1;
        std::future::ready(match *calls % 2 {
            0 => StatusCode::OK,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        })
    };
    let router = axum::Router::new()
        .route("/api/v3/busy", axum::routing::any(busy))
        .route(ACTION_ROUTE, axum::routing::get(handler))
        .route("/git/api/v3/echo", axum::routing::any(echo));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    url
}

/// Responds with a request's address, two of its headers and its body.
async fn echo(uri: axum::http::Uri, headers: HeaderMap, body: String) -> String {
    let [token, client] = ["authorization", "x-forwarded-for"].map(|name| headers.get(name));
    format!("{uri} {token:?} {client:?} {body}\n")
}

/// A job that has ended.
pub(super) struct Run {
    pub(super) outcome: Outcome,
    pub(super) events: Vec<Event>,
    pub(super) downloads: Vec<String>,
    pub(super) server_url: String,
    source: String,
}

impl Run {
    pub(super) fn lines(&self) -> Vec<&str> {
        let lines = self.events.iter().filter_map(|event| match event {
            Event::Log(line) => Some(line.as_str()),
            _ => None,
        });
        lines.collect()
    }

    /// Checks the result, and that the log has these lines in this order; `…` stands for any text. No
    /// step may have printed `unreachable`.
    #[track_caller]
    pub(super) fn expect(&self, result: TaskResult, expected: &[&str]) -> &Self {
        let lines = self.lines();
        let report = format!("{}\n{}", self.source, lines.join("\n"));
        assert_eq!(self.outcome.result, result, "{report}");
        assert!(!lines.contains(&"unreachable"), "{report}");
        let mut rest = lines.iter();
        for text in expected {
            let pattern =
                regex::Regex::new(&format!("^{}$", regex::escape(text).replace('…', ".*")))
                    .unwrap();
            assert!(
                rest.any(|line| pattern.is_match(line)),
                "no line {text:?} in its place:\n{report}"
            );
        }
        self
    }

    /// Returns `NAME: RESULT` for each step, in the order in which they ended.
    pub(super) fn steps(&self) -> Vec<String> {
        let (mut names, mut steps) = (Vec::new(), Vec::new());
        for event in &self.events {
            match event {
                Event::StepStarted(index, name) => {
                    assert_eq!(*index, names.len());
                    names.push(name);
                }
                Event::StepFinished(index, result) => {
                    steps.push(format!("{}: {result:?}", names[*index]))
                }
                _ => {}
            }
        }
        steps
    }

    pub(super) fn annotations(&self) -> Vec<&Annotation> {
        let annotations = self.events.iter().filter_map(|event| match event {
            Event::Annotation(annotation) => Some(annotation),
            _ => None,
        });
        annotations.collect()
    }
}
