//! A web server of fixed files, as an upstream that is not this product.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderName, StatusCode, header};
use tokio::task::JoinHandle;

#[derive(Default)]
struct Content {
    files: BTreeMap<String, (HeaderMap, Vec<u8>)>,
    requests: Vec<(String, HeaderMap)>,
    is_down: bool,
}

pub struct StaticUpstream {
    /// The server's address, without a trailing slash.
    pub url: String,
    content: Arc<Mutex<Content>>,
    task: JoinHandle<()>,
}

async fn respond(State(content): State<Arc<Mutex<Content>>>, request: Request) -> Response {
    let (mut content, path) = (content.lock().unwrap(), request.uri().path());
    content
        .requests
        .push((path.to_owned(), request.headers().clone()));
    let condition = request.headers().get(header::IF_NONE_MATCH);
    match content.files.get(path) {
        _ if content.is_down => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        Some((headers, _)) if condition.is_some() && condition == headers.get(header::ETAG) => {
            StatusCode::NOT_MODIFIED.into_response()
        }
        Some((headers, _)) if headers.contains_key(header::RETRY_AFTER) => {
            (StatusCode::SERVICE_UNAVAILABLE, headers.clone()).into_response()
        }
        Some(file) => file.clone().into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

impl StaticUpstream {
    #[boxed::future]
    pub async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, content) = (
            format!("http://{}", listener.local_addr().unwrap()),
            Arc::default(),
        );
        let router = axum::Router::new()
            .fallback(respond)
            .with_state(Arc::clone(&content));
        let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { url, content, task }
    }

    /// Serves `body` at a percent-encoded path that starts with `/`.
    pub fn put(&self, path: &str, body: impl Into<Vec<u8>>) {
        self.put_with(path, &[], body);
    }

    /// Like [`put`](Self::put), with response headers whose names are lower-case. With `retry-after`, the status is 503.
    pub fn put_with(&self, path: &str, headers: &[(&'static str, &str)], body: impl Into<Vec<u8>>) {
        let headers = headers
            .iter()
            .map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap()));
        self.content
            .lock()
            .unwrap()
            .files
            .insert(path.to_owned(), (headers.collect(), body.into()));
    }

    pub fn remove(&self, path: &str) {
        self.content.lock().unwrap().files.remove(path);
    }

    pub fn set_down(&self, is_down: bool) {
        self.content.lock().unwrap().is_down = is_down;
    }

    /// Returns the paths and headers of the requests since the last call.
    pub fn take_requests(&self) -> Vec<(String, HeaderMap)> {
        std::mem::take(&mut self.content.lock().unwrap().requests)
    }
}

impl Drop for StaticUpstream {
    fn drop(&mut self) {
        self.task.abort();
    }
}
