//! What all responses share: error bodies, entity tags and GitHub's headers.

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use domain::permissions::Means;
use domain::tokens::{Category, Level, TokenPermission};
use frontend_core::api::ApiError;
use http::{HeaderValue, StatusCode, header};
use serde_json::json;

use crate::error::is_invalid_path;
use crate::media::{add_version, asks_for_v3};
use crate::module::{MatchedRoute, ROUTE_LIST};
use crate::{ENTERPRISE_VERSION, Error, REST_PREFIX};

/// The largest response that gets an entity tag.
const TAGGED_BYTES: usize = 8 << 20;

/// GitHub's scopes, each with the scope of ours that stands for it.
const SCOPES: [(&str, Level, Need); 11] = [
    ("admin:org", Level::Write, Need::All(Category::Organization)),
    (
        "delete_repo",
        Level::Write,
        Need::One(TokenPermission::Deletion),
    ),
    (
        "notifications",
        Level::Read,
        Need::All(Category::Notification),
    ),
    ("read:org", Level::Read, Need::One(TokenPermission::Members)),
    (
        "read:packages",
        Level::Read,
        Need::One(TokenPermission::Packages),
    ),
    (
        "read:user",
        Level::Read,
        Need::One(TokenPermission::Profile),
    ),
    ("repo", Level::Write, Need::All(Category::Repository)),
    ("user", Level::Write, Need::All(Category::User)),
    (
        "user:email",
        Level::Read,
        Need::One(TokenPermission::Emails),
    ),
    (
        "workflow",
        Level::Write,
        Need::One(TokenPermission::Workflows),
    ),
    (
        "write:packages",
        Level::Write,
        Need::One(TokenPermission::Packages),
    ),
];

/// A whole category, or one permission.
enum Need {
    All(Category),
    One(TokenPermission),
}

/// Adds the token's scopes, the media type's version and the entity tag. It runs after authentication.
pub(crate) async fn annotate(request: Request, next: Next) -> Response {
    let scopes = request.extensions().get().and_then(oauth_scopes);
    let known_tags = request.headers().get(header::IF_NONE_MATCH).cloned();
    let is_read = request.method().is_safe();
    let asks_v3 = asks_for_v3(request.headers());
    let mut response = next.run(request).await;
    if asks_v3 {
        add_version(response.headers_mut());
    }
    if is_read && response.status() == StatusCode::OK {
        response = tag(response, known_tags).await;
    }
    if let Some(scopes) = scopes {
        response.headers_mut().insert("x-oauth-scopes", scopes);
    }
    response
}

/// Returns a token's scopes in GitHub's terms. `gh` refuses to sign in if the list lacks `repo` or
/// `read:org`, so a narrower token reports none, like a fine-grained one on GitHub.
fn oauth_scopes(viewer: &Viewer) -> Option<HeaderValue> {
    let caller = viewer.signed_in()?;
    let held = SCOPES.iter().filter(|(_, level, need)| match need {
        Need::All(category) => caller.scopes.allow(*level, *category),
        Need::One(permission) => caller.scopes.has(*level, *permission),
    });
    let names: Vec<_> = held.map(|(name, ..)| *name).collect();
    let is_classic = matches!(caller.means, Means::Token(_))
        && !caller.scopes.public_only()
        && names.contains(&"repo")
        && names.contains(&"read:org");
    HeaderValue::try_from(names.join(", "))
        .ok()
        .filter(|_| is_classic)
}

/// Tags a response of known size with its hash, and answers 304 if the client has it.
async fn tag(response: Response, known_tags: Option<HeaderValue>) -> Response {
    let size = response.body().size_hint().exact();
    if size.is_none_or(|size| size > TAGGED_BYTES as u64)
        || response.headers().contains_key(header::ETAG)
    {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let Ok(body) = to_bytes(body, TAGGED_BYTES).await else {
        let message = "the response could not be read; try again";
        return Error::new(StatusCode::SERVICE_UNAVAILABLE, message).into_response();
    };
    let mut hasher = blake3::Hasher::new();
    // A full page stays the same when a further one appears.
    if let Some(links) = parts.headers.get(header::LINK) {
        hasher.update(links.as_bytes());
    }
    let tag = format!("\"{}\"", hasher.update(&body).finalize());
    let known_tags = known_tags.as_ref().and_then(|tags| tags.to_str().ok());
    let is_known = known_tags.is_some_and(|tags| tags == "*" || tags.contains(&tag));
    let revalidate = HeaderValue::from_static("private, no-cache");
    parts
        .headers
        .entry(header::CACHE_CONTROL)
        .or_insert(revalidate);
    if is_known {
        parts.status = StatusCode::NOT_MODIFIED;
    }
    let body = if is_known { Body::empty() } else { body.into() };
    (parts, [(header::ETAG, tag)], body).into_response()
}

/// Gives errors GitHub's form and adds the fixed headers. It runs around authentication.
pub(crate) async fn translate(request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedRoute>().cloned();
    let (method, uri) = (request.method().clone(), request.uri().clone());
    // The path may have been rewritten to name a team that the caller does not see.
    let shown = route
        .as_ref()
        .and_then(|it| it.0.to_str().ok())
        .filter(|it| it.contains("{team_slug}"))
        .unwrap_or(uri.path())
        .to_owned();
    let refusal = request
        .extensions()
        .get::<crate::Result<crate::SignedApp>>()
        .and_then(|it| it.clone().err());
    let mut response = next.run(request).await;
    let status = response.status();
    let error = response.extensions_mut().remove::<ApiError>();
    let is_unserved = match status {
        StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => route.is_none(),
        // axum has rejected a parameter, as in `/user/gpg_keys` for `/user/{account_id}`.
        StatusCode::BAD_REQUEST => error.as_ref().is_some_and(is_invalid_path),
        _ => false,
    };
    if let Some(refusal) = refusal.filter(|_| status == StatusCode::UNAUTHORIZED) {
        replace(&mut response, refusal.into_response());
    } else if is_unserved {
        response
            .extensions_mut()
            .insert(crate::Unserved::route(&method, uri.path()));
        let message = format!(
            "Not Found: this server does not serve {method} {shown}; {REST_PREFIX}{ROUTE_LIST} lists its routes"
        );
        replace(
            &mut response,
            Error::new(StatusCode::NOT_FOUND, message).into_response(),
        );
    } else if let Some(error) = error {
        replace(&mut response, Error::from(error).into_response());
    } else if matches!(
        status,
        StatusCode::MOVED_PERMANENTLY | StatusCode::TEMPORARY_REDIRECT
    ) {
        let url = response
            .headers()
            .get(header::LOCATION)
            .and_then(|url| url.to_str().ok());
        let body = json!({ "message": "Moved Permanently", "url": url });
        replace(&mut response, crate::json(status, &body));
    }
    add_headers(&mut response, &uri, route);
    response
}

fn add_headers(response: &mut Response, uri: &http::Uri, route: Option<MatchedRoute>) {
    let resource = match uri.path() {
        "/graphql" => "graphql",
        path if path.starts_with("/search/") => "search",
        _ => "core",
    };
    let headers = response.headers_mut();
    for (name, value) in [
        ("content-security-policy", "default-src 'none'; sandbox"),
        ("vary", "Accept, Authorization"),
        ("x-github-api-version-selected", "2022-11-28"),
        ("x-github-enterprise-version", ENTERPRISE_VERSION),
        ("x-github-media-type", "github.v3"),
        ("x-ratelimit-resource", resource),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    if let Some(id) = headers.get("x-request-id").cloned() {
        headers.insert("x-github-request-id", id);
    }
    if let Some(MatchedRoute(template)) = route {
        headers.insert("x-devflow-route", template);
    }
}

/// Replaces a response, but keeps the headers that other middleware has added.
fn replace(response: &mut Response, replacement: Response) {
    let (mut parts, body) = replacement.into_parts();
    *response.status_mut() = parts.status;
    *response.body_mut() = body;
    response.headers_mut().remove(header::CONTENT_LENGTH);
    if response.headers().contains_key(header::RETRY_AFTER) {
        parts.headers.remove(header::RETRY_AFTER);
    }
    response.headers_mut().extend(parts.headers);
}
