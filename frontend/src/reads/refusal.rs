//! The response to a request that a read-only frontend cannot serve.

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderValue, Method, StatusCode, Uri, header};
use platform_db::scope::ReadOnly;
use serde_json::json;

use super::Service;

/// Returns 503 with the reason why the site is read-only, for clients that read JSON.
pub(crate) fn json_refusal(reason: &str) -> Response {
    // REST and LFS clients read the first field, npm the second, and OCI and GraphQL clients the third.
    let errors = [json!({ "code": "UNAVAILABLE", "message": reason })];
    let body = json!({ "message": reason, "error": reason, "errors": errors });
    let headers = [(header::CONTENT_TYPE, "application/json")];
    (StatusCode::SERVICE_UNAVAILABLE, headers, body.to_string()).into_response()
}

impl Service {
    /// Returns 503 with the reason, in a form that the client prints.
    pub(super) async fn refuse(&self, mut parts: Parts) -> Response {
        let (path, status) = (parts.uri.path(), StatusCode::SERVICE_UNAVAILABLE);
        let accepted = parts
            .headers
            .get(header::ACCEPT)
            .and_then(|it| it.to_str().ok());
        let is_browser = accepted.is_some_and(|it| it.starts_with("text/html"))
            || parts.headers.contains_key(header::COOKIE);
        let text = || (status, format!("{ReadOnly}\n")).into_response();
        let mut response = if path.ends_with("/info/refs") || path.ends_with("-pack") {
            text()
        } else if is_browser && !path.starts_with("/api/") {
            // The middleware of pages renders this extension instead of the page.
            (parts.method, parts.uri) = (Method::GET, Uri::from_static("/"));
            parts.extensions.insert(ReadOnly);
            let attempt = || self.send(parts.clone(), Body::empty());
            match self.layer.state.reads.run(&attempt, &|_| false).await {
                Ok((page, _)) if page.status() == status => page,
                _ => text(),
            }
        } else {
            json_refusal(&ReadOnly.to_string())
        };
        response
            .headers_mut()
            .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }
}
