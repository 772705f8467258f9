//! An upstream that behaves like Docker Hub: a registry, a token service, and a host for blobs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::Json;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Redirect, Response};
use http::{StatusCode, header};
use serde_json::json;
use tokio::net::TcpListener;

use crate::registry_oci::image::{Image, sha256};

#[derive(Default)]
pub(super) struct Content {
    /// The bodies, by path below `/v2/`.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// A host or a method, with the status that all its requests get.
    pub(super) failure: Option<(&'static str, u16)>,
    pub(super) last_modified: Option<&'static str>,
    /// The Basic header that the registry demands instead of a token.
    pub(super) basic: Option<&'static str>,
    urls: BTreeMap<&'static str, String>,
    requests: Vec<String>,
}

pub(super) struct Hub {
    pub(super) url: String,
    content: Arc<Mutex<Content>>,
}

impl Hub {
    pub(super) async fn start() -> Self {
        let content = Arc::new(Mutex::new(Content::default()));
        for host in ["registry", "auth", "cdn"] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            content.lock().unwrap().urls.insert(host, url);
            let router = axum::Router::new().fallback(respond);
            let router = router.with_state((host, Arc::clone(&content)));
            tokio::spawn(axum::serve(listener, router).into_future());
        }
        let url = content.lock().unwrap().urls["registry"].clone();
        Self { url, content }
    }

    pub(super) fn content(&self) -> MutexGuard<'_, Content> {
        self.content.lock().unwrap()
    }

    pub(super) fn put(&self, name: &str, tag: &str, image: &Image) {
        for child in &image.children {
            self.put(name, &child.digest(), child);
        }
        let files = &mut self.content().files;
        for reference in [tag, &image.digest()] {
            let manifest = image.manifest.to_string().into_bytes();
            files.insert(format!("{name}/manifests/{reference}"), manifest);
        }
        for blob in &image.blobs {
            files.insert(format!("{name}/blobs/{}", sha256(blob)), blob.clone());
        }
    }

    /// Returns the host, method and `Authorization` header of each request since the last call.
    pub(super) fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.content().requests)
    }
}

async fn respond(
    State((host, content)): State<(&'static str, Arc<Mutex<Content>>)>,
    request: Request,
) -> Response {
    let (mut content, method) = (content.lock().unwrap(), request.method().as_str());
    let authorization = request.headers().get(header::AUTHORIZATION);
    let authorization = authorization.map_or("-", |value| value.to_str().unwrap());
    (content.requests).push(format!("{host} {method} {authorization}"));
    let query = request.uri().query().unwrap_or_default().as_bytes();
    let query: BTreeMap<_, _> = form_urlencoded::parse(query).into_owned().collect();
    let path = request.uri().path().trim_start_matches("/v2/");
    let name = path.rsplitn(3, '/').nth(2).unwrap_or_default();
    let challenge = |status: u16, realm: &str| {
        let value =
            format!(r#"Bearer realm="{realm}",service="hub",scope="repository:{name}:pull""#);
        let status = StatusCode::from_u16(status).unwrap();
        (status, [(header::WWW_AUTHENTICATE, value)]).into_response()
    };
    let mut paths = content.files.keys();
    let is_allowed = authorization == format!("Bearer hub/repository:{name}:pull")
        && paths.any(|path| path.starts_with(&format!("{name}/manifests/")));
    match (host, content.failure, content.files.get(path)) {
        (_, Some((part, status)), _) if part == host || part == method => {
            challenge(status, &content.urls[host])
        }
        ("auth", ..) => {
            let scope = query.get("scope").map_or("login", String::as_str);
            let token = format!("{}/{scope}", query["service"]);
            Json(json!({"access_token": token, "expires_in": 300})).into_response()
        }
        ("registry", ..) if path.is_empty() && authorization == "Bearer hub/login" => {
            StatusCode::OK.into_response()
        }
        ("registry", ..) if content.basic.is_some_and(|basic| basic != authorization) => (
            StatusCode::UNAUTHORIZED,
            [(header::WWW_AUTHENTICATE, "Basic realm=\"hub\"")],
        )
            .into_response(),
        ("registry", ..) if !is_allowed && content.basic.is_none() => {
            challenge(401, &content.urls["auth"])
        }
        _ if path.ends_with("/tags/list") => {
            let (prefix, last) = (format!("{name}/manifests/"), query.get("last"));
            let tags = content
                .files
                .keys()
                .filter_map(|it| it.strip_prefix(&prefix));
            let tags =
                tags.filter(|tag| !tag.contains(':') && Some(*tag) > last.map(String::as_str));
            Json(json!({"tags": Vec::from_iter(tags.take(2))})).into_response()
        }
        (.., None) => StatusCode::NOT_FOUND.into_response(),
        ("registry", ..) if path.contains("/blobs/") => {
            Redirect::temporary(&format!("{}/v2/{path}", content.urls["cdn"])).into_response()
        }
        (.., Some(body)) => {
            let digest = [("docker-content-digest", sha256(body))];
            let modified = content
                .last_modified
                .map(|it| [(header::LAST_MODIFIED, it)]);
            (digest, modified, body.clone()).into_response()
        }
    }
}
