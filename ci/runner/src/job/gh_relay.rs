//! Forwards the requests of `gh` from a Unix socket to the server's APIs.
//!
//! The relay adds no credentials and calls no other host, so it gives a job no access of its own.

use std::convert::Infallible;
use std::fs::Permissions;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use ci_builtins::retry::{Backoff, OUTAGE};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderValue, TRANSFER_ENCODING};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use reqwest::{Body, RequestBuilder, Url};
use sha2::{Digest, Sha256};
use tokio::net::UnixListener;
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

use super::Setup;
use super::layout::{Isolation, Layout};

/// The most open connections of one job. Further ones wait.
const MAX_CONNECTIONS: usize = 64;

/// The largest body that is kept, so that its request can be repeated.
const MAX_KEPT_BYTES: u64 = 1 << 20;

/// The paths that are forwarded, below the server's URL.
const PREFIXES: [&str; 4] = ["/api/v3", "/api/graphql", "/api/uploads", "/api/v1"];

/// The request headers that are forwarded. The server may trust others from the runner's address.
const HEADERS: &str = "accept authorization content-length content-type if-modified-since \
    if-none-match range user-agent x-github-api-version";

/// A running relay. Dropping it closes its socket and its connections.
pub(super) struct Relay {
    /// The socket's path, or `@` and its abstract name.
    pub(super) address: String,
    _task: AbortOnDropHandle<()>,
}

struct Upstream {
    http: reqwest::Client,
    server: Url,
    /// The URLs by which a request may name the server.
    addresses: Vec<Url>,
}

impl Relay {
    /// Listens in the job's directory. If that fails, as when its path is too long, listens at an
    /// abstract name, which containers cannot reach.
    pub(super) fn start(setup: &Setup, addresses: Vec<Url>, layout: &Layout) -> io::Result<Self> {
        let parent = std::fs::File::open(layout.host_path(&layout.runner).unwrap_or_default())?;
        let (path, address) = if layout.isolation == Isolation::None {
            let path = layout.runner.with_file_name("gh.sock");
            (path.clone(), path)
        } else {
            // The host's own path may be too long for a socket, although the job's is not.
            let path = format!("/proc/self/fd/{}/gh.sock", parent.as_raw_fd());
            (path.into(), layout.runner.join("gh.sock"))
        };
        let (listener, address) = match UnixListener::bind(&path) {
            Ok(listener) => {
                // A container may run as another user.
                std::fs::set_permissions(path, Permissions::from_mode(0o666))?;
                (listener, address.display().to_string())
            }
            Err(_) => {
                let name = format!("devflow-gh-{}", hex::encode(Sha256::digest(&setup.name)));
                (UnixListener::bind(format!("\0{name}"))?, format!("@{name}"))
            }
        };
        let upstream = Arc::new(Upstream {
            http: setup.http.clone(),
            server: Url::parse(&setup.server_url).map_err(io::Error::other)?,
            addresses,
        });
        Ok(Self {
            address,
            _task: AbortOnDropHandle::new(tokio::spawn(serve(listener, upstream))),
        })
    }
}

async fn serve(listener: UnixListener, upstream: Arc<Upstream>) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() == MAX_CONNECTIONS {
            connections.join_next().await;
        }
        let stream = match listener.accept().await {
            Ok((stream, _)) => TokioIo::new(stream),
            Err(error) => {
                tracing::warn!(%error, "the relay for gh cannot accept connections");
                return;
            }
        };
        let upstream = Arc::clone(&upstream);
        let service = service_fn(move |request| forward(Arc::clone(&upstream), request));
        connections.spawn(http1::Builder::new().serve_connection(stream, service));
    }
}

impl Upstream {
    /// Returns the URL for a request, if that is meant for one of the server's APIs.
    fn target(&self, request: &Request<Incoming>) -> Option<Url> {
        let host = request.headers().get(HOST)?.to_str().ok()?;
        // Parsing resolves `..`, so the path cannot leave its prefix afterwards.
        let asked =
            Url::parse(&format!("http://{host}{}", request.uri().path_and_query()?)).ok()?;
        let named = self.addresses.iter().filter(|it| it.host() == asked.host());
        let path = named
            .flat_map(|address| [address.path().trim_end_matches('/'), ""])
            .filter_map(|sub_path| asked.path().strip_prefix(sub_path))
            .find(|path| PREFIXES.iter().any(|prefix| path.starts_with(prefix)))?;
        let mut target = self.server.clone();
        target.set_path(&[self.server.path().trim_end_matches('/'), path].concat());
        target.set_query(asked.query());
        Some(target)
    }
}

async fn forward(
    upstream: Arc<Upstream>,
    request: Request<Incoming>,
) -> Result<Response<Body>, Infallible> {
    let Some(url) = upstream.target(&request) else {
        let message = "in this step, gh reaches only this forge's API; for another host, set GH_HOST in the step's `env`";
        return Ok(refusal(StatusCode::MISDIRECTED_REQUEST, message));
    };
    let (parts, body) = request.into_parts();
    let (mut is_read, is_graphql) = (parts.method.is_safe(), url.path().ends_with("/graphql"));
    let mut outgoing = upstream.http.request(parts.method, url);
    for (name, value) in &parts.headers {
        if HEADERS.split(' ').any(|allowed| allowed == name.as_str()) {
            outgoing = outgoing.header(name, value);
        }
    }
    match body.size_hint().exact() {
        Some(0) => {}
        Some(..=MAX_KEPT_BYTES) => match body.collect().await {
            Ok(body) => {
                let body = body.to_bytes();
                is_read |= is_graphql && !String::from_utf8_lossy(&body).contains("mutation");
                outgoing = outgoing.body(body);
            }
            Err(error) => return Ok(refusal(StatusCode::BAD_REQUEST, &error.to_string())),
        },
        _ => outgoing = outgoing.body(Body::wrap(body)),
    }
    Ok(match send(outgoing, is_read).await {
        Ok(response) => {
            let mut response = Response::<Body>::from(response);
            response.headers_mut().remove(CONNECTION);
            response.headers_mut().remove(TRANSFER_ENCODING);
            response
        }
        Err(error) => refusal(
            StatusCode::BAD_GATEWAY,
            &format!("the runner cannot reach the server: {error}"),
        ),
    })
}

/// Repeats a request while the server is unavailable, unless it is a write that may have arrived.
async fn send(request: RequestBuilder, is_read: bool) -> reqwest::Result<reqwest::Response> {
    let mut backoff = Backoff::default();
    while let Some(attempt) = request.try_clone() {
        let result = attempt.send().await;
        let may_repeat = match &result {
            Ok(response) => is_read && matches!(response.status().as_u16(), 502..=504),
            Err(error) => is_read || error.is_connect(),
        };
        if !may_repeat || !backoff.wait(OUTAGE, "", |_| {}).await {
            return result;
        }
    }
    request.send().await
}

fn refusal(status: StatusCode, message: &str) -> Response<Body> {
    let body = serde_json::json!({ "message": message }).to_string();
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}
