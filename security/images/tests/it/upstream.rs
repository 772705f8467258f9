//! An upstream of fixed responses that records its requests, and remotes of it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use http::{StatusCode, Uri};
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use crate::review_images::harness::Test;

#[derive(Clone, Default)]
pub(crate) struct Upstream {
    pub(crate) url: String,
    files: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    bodies: Arc<Mutex<String>>,
}

impl Upstream {
    pub(crate) async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let upstream = Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            ..Self::default()
        };
        let shared = upstream.clone();
        let router = axum::Router::new().fallback(move |uri: Uri, body: String| async move {
            shared.bodies.lock().unwrap().push_str(&body);
            let found = shared.files.lock().unwrap().get(uri.path()).cloned();
            found.ok_or(StatusCode::NOT_FOUND)
        });
        tokio::spawn(async move { axum::serve(listener, router).await });
        upstream
    }

    pub(crate) fn put(&self, path: &str, body: impl Into<Vec<u8>>) {
        self.files
            .lock()
            .unwrap()
            .insert(path.to_owned(), body.into());
    }

    /// Serves JSON in which `~` stands for the upstream's address.
    pub(crate) fn json(&self, path: &str, body: &Value) {
        self.put(path, body.to_string().replace('~', &self.url));
    }

    /// Offers the versions 1.0.0, 2.0.0 and so on of an npm package, one for each licence.
    pub(crate) fn npm(&self, name: &str, licenses: &[&str]) {
        let mut versions = json!({});
        for (license, major) in licenses.iter().zip(1..) {
            let version = format!("{major}.0.0");
            versions[&version] = json!({"name": name, "version": version, "license": license, "dist": {"tarball": "~/file"}});
        }
        self.json(&format!("/{name}"), &json!({"versions": versions}));
        self.put("/file", "content");
    }

    /// Returns the bodies of the requests since the last call.
    pub(crate) fn take_bodies(&self) -> String {
        std::mem::take(&mut *self.bodies.lock().unwrap())
    }
}

impl Test {
    pub(crate) async fn registry(&self, settings: Value) {
        (self.send("alice", "POST /registry/registries/alice", settings, 201)).await;
    }

    /// Creates a remote that is named after its type.
    pub(crate) async fn remote(&self, kind: &str, url: &str) {
        (self.registry(json!({"name": kind, "type": kind, "kind": "remote", "url": url}))).await;
    }

    /// Creates the remote `container`, whose upstream is this forge's `alice`.
    pub(crate) async fn mirror(&self) {
        let url = format!("http://{}/alice", self.h.forge.address);
        let settings = json!({"name": "container", "type": "container", "kind": "remote", "url": url,
            "username": "alice", "password": platform_testkit::PASSWORD, "max_age_seconds": 0});
        self.registry(settings).await;
    }

    pub(crate) async fn firewall(&self, remote: &str, policy: Value, status: u16) -> Response {
        let line = format!("PUT /registry/registries/alice/{remote}/firewall");
        self.send("alice", &line, policy, status).await
    }

    /// Gets a path below alice's registries.
    pub(crate) async fn read(&self, path: &str) -> Response {
        let request = Request::get(&format!("/api/registries/alice/{path}"));
        self.h.forge.send(request.by("alice")).await
    }

    pub(crate) async fn post(&self, path: &str, body: &[u8]) -> Response {
        let request = Request::new("POST", &format!("/api/registries/alice/{path}"));
        (self
            .h
            .forge
            .send(request.by("alice").body("application/json", body)))
        .await
    }
}

pub(crate) fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut encoder, content).unwrap();
    encoder.finish().unwrap()
}
