//! A source with documents that the test supplies, and real git repositories.
//!
//! It pages lists as the services describe it: by `Link` headers with page numbers, cursors and caps for
//! GitHub and GitLab, and by an envelope for Bitbucket. Its pages and caps are much smaller than theirs.
//! Like them, it can time out on large pages, fail on single items, and serve commits that have no ref.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::body::Bytes;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::request::Parts;
use http::{StatusCode, header};
use platform_outbound::{HttpRequest, Url};
use platform_testkit::git::{commit, git};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::sync::Notify;

pub(crate) const TOKEN: &str = "s3cret-t0ken";
const PAGE_ITEMS: usize = 4;
/// The items that page numbers reach without a cursor.
const REACHABLE_ITEMS: usize = 8;

/// The response that replaces a request's document.
pub(crate) enum Fault {
    Respond(u16, Vec<(&'static str, String)>, &'static str),
    /// No response, ever.
    Hang,
    /// The token stops working.
    Revoke,
}

#[derive(Default)]
pub(crate) struct Content {
    /// By path. A string is served as a file.
    pub(crate) documents: HashMap<String, Value>,
    /// Files with their content types, by path. Those below `/v2` need a registry token.
    files: HashMap<String, (&'static str, Vec<u8>)>,
    /// The forms that OAuth's token endpoints got.
    pub(crate) token_requests: Vec<HashMap<String, String>>,
    /// The path and query of each request.
    pub(crate) requests: Vec<String>,
    /// Faults for the next request whose path and query contain a text.
    pub(crate) faults: Vec<(String, Fault)>,
    /// The status for every request whose path and query contain a text.
    pub(crate) broken: Vec<(String, u16)>,
    /// The ids of items for which any page that has them is a server error.
    pub(crate) poisoned: Vec<u64>,
    /// A list that times out if more than one item is requested.
    pub(crate) slow_list: Option<String>,
    pub(crate) token: String,
    /// A real server that gets all requests without a fault.
    pub(crate) upstream: Option<SocketAddr>,
}

impl Content {
    fn failure_of_page(&self, path: &str, size: usize, items: &[Value]) -> Option<u16> {
        if size > 1 && self.slow_list.as_deref() == Some(path) {
            return Some(504);
        }
        let is_poisoned = |it: &Value| self.poisoned.iter().any(|id| it["id"] == *id);
        items.iter().any(is_poisoned).then_some(500)
    }
}

pub(crate) struct Fake {
    pub(crate) address: SocketAddr,
    root: TempDir,
    content: Mutex<Content>,
    /// Signals a [`Fault::Hang`].
    pub(crate) hung: Notify,
}

/// The commits of `acme/project`.
pub(crate) struct Commits {
    /// The first of `main`, where the others branch off.
    pub(crate) root: String,
    /// The tip of the branch `feature`, which changes the second line of `a.txt`.
    pub(crate) feature: String,
    /// The head of a branch that was merged and deleted.
    pub(crate) merged: String,
    /// Its merge, which is the tip of `main` and has the tag `v1`.
    pub(crate) merge: String,
    /// A commit on no branch.
    pub(crate) fork: String,
}

impl Fake {
    pub(crate) async fn start() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let content = Content {
            token: TOKEN.to_owned(),
            ..Content::default()
        };
        let fake = Arc::new(Self {
            address: listener.local_addr().unwrap(),
            root: TempDir::new().unwrap(),
            content: Mutex::new(content),
            hung: Notify::new(),
        });
        let router = Router::new()
            .fallback(respond)
            .with_state(Arc::clone(&fake));
        tokio::spawn(async move { axum::serve(listener, router).await });
        fake
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    pub(crate) fn content(&self) -> MutexGuard<'_, Content> {
        self.content.lock().unwrap()
    }

    pub(crate) fn put(&self, path: String, document: Value) {
        self.content().documents.insert(path, document);
    }

    pub(crate) fn put_file(&self, path: String, kind: &'static str, content: Vec<u8>) {
        self.content().files.insert(path, (kind, content));
    }

    fn file(&self, path: &str) -> Option<Response> {
        let (kind, content) = self.content().files.get(path)?.clone();
        Some(([(header::CONTENT_TYPE, kind)], content).into_response())
    }

    /// Serves a container registry, whose token service takes the source's token as a password.
    fn registry(&self, parts: &Parts) -> Response {
        let given = parts.headers.get(header::AUTHORIZATION);
        if parts.uri.path() == "/v2/token" && self.accepts(parts) {
            return Json(json!({"token": "pull"})).into_response();
        } else if given.is_none_or(|it| it != "Bearer pull") {
            let challenge = format!("Bearer realm=\"{}\"", self.url("/v2/token"));
            return ([(header::WWW_AUTHENTICATE, challenge)], refuse(401, "")).into_response();
        }
        (self.file(parts.uri.path())).unwrap_or_else(|| refuse(404, "Not Found"))
    }

    /// Records a request for an OAuth token. Bitbucket takes the client's secret only as a password.
    fn record_token_request(&self, parts: &Parts, body: &[u8]) {
        let url = Url::parse(&self.url(&format!("/?{}", String::from_utf8_lossy(body))));
        let mut form: HashMap<_, _> = url.unwrap().query_pairs().into_owned().collect();
        if parts.uri.path().starts_with("/site/") {
            form.insert("client_secret".to_owned(), secret_of(parts));
        }
        self.content().token_requests.push(form);
    }

    pub(crate) fn fail(&self, request: &str, fault: Fault) {
        self.content().faults.push((request.to_owned(), fault));
    }

    pub(crate) fn fail_always(&self, request: &str, status: u16) {
        self.content().broken.push((request.to_owned(), status));
    }

    /// Changes the fields of the item of a list that has this value in a field.
    pub(crate) fn edit(&self, path: &str, (field, value): (&str, Value), changes: Value) {
        let mut content = self.content();
        let items = content
            .documents
            .get_mut(path)
            .unwrap()
            .as_array_mut()
            .unwrap();
        let item = items.iter_mut().find(|it| it[field] == value).unwrap();
        *item = crate::integrations_import::with(item.take(), changes);
    }

    pub(crate) fn push(&self, path: &str, item: Value) {
        let mut content = self.content();
        content
            .documents
            .get_mut(path)
            .unwrap()
            .as_array_mut()
            .unwrap()
            .push(item);
    }

    /// Runs a git command in `acme/project`.
    pub(crate) async fn git(&self, line: &str) -> String {
        git(
            &self.directory("acme/project.git"),
            &Vec::from_iter(line.split(' ')),
        )
        .await
    }

    /// Commits a file on top of a revision of `acme/project`, and moves no ref.
    pub(crate) async fn commit_on(&self, revision: &str, file: &str) -> String {
        self.git(&format!("checkout -q --detach {revision}")).await;
        commit(&self.directory("acme/project.git"), file, "new\n").await;
        let id = self.git("rev-parse HEAD").await;
        self.git("checkout -q main").await;
        id
    }

    /// Commits a file on a branch of `acme/project`.
    pub(crate) async fn advance(&self, branch: &str, file: &str) -> String {
        self.git(&format!("checkout -q {branch}")).await;
        commit(&self.directory("acme/project.git"), file, "new\n").await;
        self.git("checkout -q main").await;
        self.git(&format!("rev-parse {branch}")).await
    }

    /// Counts the requests that contain a text.
    pub(crate) fn requests(&self, text: &str) -> usize {
        self.content()
            .requests
            .iter()
            .filter(|it| it.contains(text))
            .count()
    }

    pub(crate) fn directory(&self, path: &str) -> PathBuf {
        self.root.path().join(path)
    }

    /// Creates a repository with one commit.
    pub(crate) async fn init(&self, path: &str, file: &str, content: &str) -> PathBuf {
        let directory = self.directory(path);
        std::fs::create_dir_all(&directory).unwrap();
        git(&directory, &["init", "-q", "-b", "main"]).await;
        commit(&directory, file, content).await;
        directory
    }

    /// Creates `acme/project`. The refs `PREFIX/N/head` get `feature`, `merged` and `fork`.
    pub(crate) async fn project(&self, heads: [&str; 3]) -> Commits {
        let directory = &self
            .init("acme/project.git", "a.txt", "one\ntwo\nthree\n")
            .await;
        let run = async |line: &str| git(directory, &Vec::from_iter(line.split(' '))).await;
        let (root, mut tips) = (run("rev-parse HEAD").await, Vec::new());
        for (file, name) in ["a.txt", "merged.txt", "fork.txt"].into_iter().zip(heads) {
            run(&format!("checkout -q --detach {root}")).await;
            commit(directory, file, "one\n2\nthree\n").await;
            run(&format!("update-ref {name} HEAD")).await;
            tips.push(run("rev-parse HEAD").await);
        }
        let [feature, merged, fork] = tips.try_into().unwrap();
        run(&format!("branch -f feature {feature}")).await;
        run("checkout -q main").await;
        git(
            directory,
            &["merge", "-q", "--no-ff", "-m", "Fixes #1", &merged],
        )
        .await;
        run("tag v1").await;
        let merge = run("rev-parse HEAD").await;
        Commits {
            root,
            feature,
            merged,
            merge,
            fork,
        }
    }

    fn accepts(&self, parts: &Parts) -> bool {
        self.content().token == secret_of(parts)
    }

    async fn upload_pack(&self, repository: &str, body: Option<Bytes>) -> Response {
        let directory = self.directory(repository.trim_start_matches('/'));
        if !directory.join(".git").exists() {
            return refuse(404, "Not Found");
        }
        let mut command = tokio::process::Command::new("git");
        command.args(["-c", "uploadpack.allowAnySHA1InWant=true"]);
        command
            .args(["upload-pack", "--stateless-rpc"])
            .stderr(Stdio::null());
        command
            .args(body.is_none().then_some("--advertise-refs"))
            .arg(directory);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (kind, start) = match body {
            Some(body) => {
                child.stdin.take().unwrap().write_all(&body).await.unwrap();
                ("result", "")
            }
            None => ("advertisement", "001e# service=git-upload-pack\n0000"),
        };
        let output = child.wait_with_output().await.unwrap().stdout;
        let kind = [(
            header::CONTENT_TYPE,
            format!("application/x-git-upload-pack-{kind}"),
        )];
        (kind, [start.as_bytes(), &output].concat()).into_response()
    }

    fn page(&self, target: &str, mut items: Vec<Value>) -> Response {
        let url = Url::parse(&self.url(target)).unwrap();
        let query = Vec::from_iter(url.query_pairs().into_owned());
        let get = |name: &str| {
            query
                .iter()
                .rfind(|it| it.0 == name)
                .map(|it| it.1.as_str())
        };
        let (page, path) = (get("page").map_or(1, |it| it.parse().unwrap()), url.path());
        // The documents' times are all in UTC, so that they compare as text.
        items.retain(|it| get("since").is_none_or(|time| it["updated_at"].as_str() > Some(time)));
        items.retain(|it| {
            get("created_after").is_none_or(|time| it["created_at"].as_str() >= Some(time))
        });
        items.retain(|it| get("package_type").is_none_or(|kind| it["package_type"] == kind));
        if path.ends_with("/pullrequests") {
            items.retain(|it| {
                query
                    .iter()
                    .any(|(name, value)| name == "state" && it["state"] == **value)
            });
        }
        if get("sort") == Some("updated") && path.ends_with("/pulls") {
            items.sort_by_key(|it| it["updated_at"].to_string());
        }
        if get("direction").or(get("sort")) == Some("desc") {
            items.reverse();
        }
        let is_github = path.starts_with("/api/v3");
        let state = get("state").filter(|it| is_github && *it != "all");
        items.retain(|it| state.is_none_or(|state| it["state"] == state));
        let name = if get("pagelen").is_some() {
            "pagelen"
        } else {
            "per_page"
        };
        let size = get(name).map_or(PAGE_ITEMS, |it| PAGE_ITEMS.min(it.parse().unwrap()));
        let offset: usize = (page - 1) * size;
        let is_capped = ["/issues", "/issues/comments", "/releases"]
            .iter()
            .any(|it| path.ends_with(it));
        if is_capped && offset >= REACHABLE_ITEMS && get("after").is_none() {
            return refuse(if is_github { 422 } else { 405 }, "pagination is limited");
        }
        let cursor = if is_github && path.ends_with("/issues") {
            "&after=Y3Vy"
        } else {
            ""
        };
        let total = items.len();
        let next = (offset + size < total)
            .then(|| format!("{url}&{name}={size}&page={}{cursor}", page + 1));
        let items = Vec::from_iter(items.into_iter().skip(offset).take(size));
        if let Some(status) = self.content().failure_of_page(path, size, &items) {
            return refuse(status, "Server Error");
        }
        if path.starts_with("/api/2.0") {
            return Json(json!({"values": items, "size": total, "next": next})).into_response();
        }
        let mut response = Json(items).into_response();
        let headers = response.headers_mut();
        if let Some(next) = next {
            let links = format!("<{url}>; rel=\"first\", <{next}>; rel=\"next\"");
            headers.insert(header::LINK, links.parse().unwrap());
        }
        if !is_github {
            headers.insert("x-total", total.into());
        }
        response
    }
}

/// Returns the token or the password of a request.
fn secret_of(parts: &Parts) -> String {
    let header = parts.headers.get(header::AUTHORIZATION);
    let (scheme, value) = header
        .and_then(|it| it.to_str().ok()?.split_once(' '))
        .unwrap_or_default();
    let pair = String::from_utf8(STANDARD.decode(value).unwrap_or_default()).unwrap_or_default();
    let password = pair.split_once(':').unwrap_or_default().1;
    String::from(if scheme == "Basic" { password } else { value })
}

fn refuse(status: u16, message: &str) -> Response {
    let status = StatusCode::from_u16(status).unwrap();
    (status, Json(json!({"message": message}))).into_response()
}

async fn forward(url: String, parts: Parts, body: Bytes) -> Response {
    let mut request = HttpRequest::new(parts.method, url.parse().unwrap());
    (request.headers, request.body, request.max_redirects) = (parts.headers, body, 0);
    request.headers.remove(header::CONNECTION);
    let response = crate::integrations_import::http_client("127.0.0.1/32")
        .send(request)
        .await
        .unwrap();
    let (status, mut headers) = (response.status(), response.headers().clone());
    headers.remove(header::TRANSFER_ENCODING);
    (status, headers, response.bytes().await.unwrap()).into_response()
}

async fn respond(State(fake): State<Arc<Fake>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body = axum::body::to_bytes(body, 1 << 20).await.unwrap();
    let (target, path) = (parts.uri.to_string(), parts.uri.path().to_owned());
    let (fault, document, upstream) = {
        let mut content = fake.content();
        content.requests.push(target.clone());
        let fault = content.faults.iter().position(|it| target.contains(&it.0));
        let fault = fault.map(|index| content.faults.remove(index).1);
        let broken = content.broken.iter().find(|it| target.contains(&it.0));
        let fault = fault.or(broken.map(|it| Fault::Respond(it.1, Vec::new(), "no")));
        (
            fault,
            content.documents.get(&path).cloned(),
            content.upstream,
        )
    };
    match (fault, upstream) {
        (Some(Fault::Hang), _) => {
            fake.hung.notify_one();
            return std::future::pending().await;
        }
        (Some(Fault::Revoke), _) => {
            "revoked".clone_into(&mut fake.content().token);
            return refuse(401, "Bad credentials");
        }
        (Some(Fault::Respond(status, headers, message)), _) => {
            let mut response = refuse(status, message);
            for (name, value) in headers {
                response.headers_mut().insert(name, value.parse().unwrap());
            }
            return response;
        }
        (None, Some(upstream)) => {
            return Box::pin(forward(format!("http://{upstream}{target}"), parts, body)).await;
        }
        (None, None) if path.starts_with("/v2/") => return fake.registry(&parts),
        (None, None) if path.contains("/oauth") => fake.record_token_request(&parts, &body),
        (None, None) if !fake.accepts(&parts) => return refuse(401, "Bad credentials"),
        (None, None) => {}
    }
    if let Some(repository) = path.strip_suffix("/info/refs") {
        return fake.upload_pack(repository, None).await;
    } else if let Some(repository) = path.strip_suffix("/git-upload-pack") {
        return fake.upload_pack(repository, Some(body)).await;
    }
    match document {
        Some(Value::Array(items)) => fake.page(&target, items),
        Some(Value::String(file))
            if parts.headers[header::ACCEPT] == "application/octet-stream" =>
        {
            file.into_response()
        }
        Some(document) => Json(document).into_response(),
        None if path.ends_with("/reactions") || path.ends_with("/award_emoji") => {
            Json(json!([])).into_response()
        }
        None => (fake.file(&path)).unwrap_or_else(|| refuse(404, "Not Found")),
    }
}
