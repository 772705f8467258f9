//! A server with the documents of Nexus, Artifactory or Harbor. It matches queries exactly, and every
//! link in its documents has the wrong address, as behind a proxy.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use crate::integrations_import::samples::{self, INDEX, MANIFEST, digest};

/// The user `u` with the password `p`.
const BASIC: &str = "Basic dTpw";
pub(super) const TIME: &str = "2020-01-01T12:00:00.000+02:00";

/// Files by their paths, which start with the repository. Its name is also its format.
pub(super) type Files = Vec<(&'static str, Vec<u8>)>;

#[derive(Default)]
pub(super) struct Content {
    responses: HashMap<String, (StatusCode, HeaderMap, Vec<u8>)>,
    pub(super) requests: Vec<String>,
    /// The status of every response.
    pub(super) outage: Option<StatusCode>,
}

pub(super) struct Server {
    pub(super) url: String,
    content: Mutex<Content>,
}

async fn respond(State(server): State<Arc<Server>>, request: Request) -> Response {
    let (mut content, target) = (server.content(), request.uri().to_string());
    let expected = if target.starts_with("/v2/") {
        "Bearer pull"
    } else {
        BASIC
    };
    content.requests.push(target.clone());
    if let Some(status) = content.outage {
        status.into_response()
    } else if request
        .headers()
        .get(header::AUTHORIZATION)
        .is_none_or(|it| it != expected)
    {
        let challenge = format!("Bearer realm=\"{}/service/token\"", server.url);
        (
            StatusCode::UNAUTHORIZED,
            [(header::WWW_AUTHENTICATE, challenge)],
        )
            .into_response()
    } else if target.starts_with("/service/token") {
        r#"{"token": "pull"}"#.into_response()
    } else {
        content
            .responses
            .get(&target)
            .cloned()
            .ok_or(StatusCode::NOT_FOUND)
            .into_response()
    }
}

impl Server {
    pub(super) async fn start() -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = Arc::new(Self {
            url,
            content: Mutex::default(),
        });
        let router = Router::new()
            .fallback(respond)
            .with_state(Arc::clone(&server));
        tokio::spawn(async move { axum::serve(listener, router).await });
        server
    }

    pub(super) fn content(&self) -> MutexGuard<'_, Content> {
        self.content.lock().unwrap()
    }

    pub(super) fn put(
        &self,
        target: &str,
        status: u16,
        headers: &[(&str, &str)],
        body: impl Into<Vec<u8>>,
    ) {
        let headers = headers
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        let response = (
            StatusCode::from_u16(status).unwrap(),
            headers.collect(),
            body.into(),
        );
        self.content()
            .responses
            .insert(target.replace(' ', "%20"), response);
    }

    pub(super) fn json(&self, target: &str, body: Value) {
        self.put(target, 200, &[], body.to_string());
    }

    /// Serves the sample image with the tag `v1`.
    pub(super) fn image(&self, base: &str) {
        let image = samples::image();
        for blob in image.blobs {
            self.put(&format!("{base}/blobs/{}", digest(&blob)), 200, &[], blob);
        }
        self.manifest(base, "child", MANIFEST, &image.manifest);
        self.manifest(base, "v1", INDEX, &image.index);
        self.json(&format!("{base}/tags/list?n=100"), json!({"tags": ["v1"]}));
    }

    pub(super) fn manifest(&self, base: &str, tag: &str, kind: &str, content: &[u8]) {
        let digest = digest(content);
        let headers = [("content-type", kind), ("docker-content-digest", &digest)];
        for reference in [tag, &digest] {
            self.put(
                &format!("{base}/manifests/{reference}"),
                200,
                &headers,
                content,
            );
        }
    }

    /// Serves a Nexus below `/nexus`. Its lists have one asset on a page, after an empty first page.
    /// Some paths have a leading slash, and there is no hash but SHA-1.
    pub(super) fn nexus(&self, files: &Files, others: &[(&str, &str)]) {
        let (api, mut repositories) = ("/nexus/service/rest/v1", BTreeMap::<_, Vec<_>>::new());
        for (index, (path, content)) in files.iter().enumerate() {
            self.put(
                &format!("/nexus/repository/{path}"),
                200,
                &[],
                content.clone(),
            );
            let (repository, path) = path.split_once('/').unwrap();
            let checksum = (!path.contains("unhashed"))
                .then(|| json!({"sha1": hex::encode(Sha1::digest(content))}));
            let asset = json!({"path": "/".repeat(index % 2) + path, "checksum": checksum, "blobCreated": TIME,
                "downloadUrl": format!("{}/wrong", self.url)});
            repositories.entry(repository).or_default().push(asset);
        }
        for (name, assets) in &repositories {
            let list = format!("{api}/assets?repository={name}");
            self.json(&list, json!({"items": [], "continuationToken": "0"}));
            for (page, asset) in assets.iter().enumerate() {
                let next = (page + 1 < assets.len()).then(|| (page + 1).to_string());
                self.json(
                    &format!("{list}&continuationToken={page}"),
                    json!({"items": [asset], "continuationToken": next}),
                );
            }
        }
        let all = repositories
            .keys()
            .map(|it| (*it, "hosted"))
            .chain(others.iter().copied());
        let all = all.map(|(name, class)| json!({"name": name, "format": name, "type": class}));
        self.json(&format!("{api}/repositories"), all.collect());
    }

    /// Serves an Artifactory without the deep list of the paid editions.
    pub(super) fn artifactory(&self, files: &Files) {
        let mut folders = BTreeMap::<_, BTreeSet<_>>::new();
        for (path, content) in files {
            self.put(&format!("/artifactory/{path}"), 200, &[], content.clone());
            let info = json!({"created": TIME, "size": content.len().to_string(), "checksums": {"sha256": digest(content)[7..]}});
            self.json(&format!("/artifactory/api/storage/{path}"), info);
            let mut child = *path;
            while let Some((parent, name)) = child.rsplit_once('/') {
                folders
                    .entry(parent)
                    .or_default()
                    .insert((name, child != *path));
                child = parent;
            }
        }
        let mut repositories =
            vec![json!({"key": "central", "type": "REMOTE", "packageType": "Maven"})];
        for (path, children) in folders {
            let is_root = !path.contains('/');
            let flag = |it: bool| {
                if is_root {
                    json!(it.to_string())
                } else {
                    json!(it)
                }
            };
            let children = children.into_iter().map(
                |(name, is_folder)| json!({"uri": format!("/{name}"), "folder": flag(is_folder)}),
            );
            let target = format!(
                "/artifactory/api/storage/{path}{}",
                if is_root { "/" } else { "" }
            );
            self.json(&target, json!({"children": Vec::from_iter(children)}));
            repositories.extend(is_root.then(
                || json!({"key": path, "type": "LOCAL", "packageType": path.to_uppercase()}),
            ));
        }
        self.json("/artifactory/api/repositories", json!(repositories));
    }
}
