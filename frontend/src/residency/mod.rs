//! Relays requests for confined content to a frontend in its region, without storing anything.
//!
//! A request is relayed at once if it names a confined owner. Any other runs here until it needs confined content,
//! and is then cancelled and relayed with the part of its body that it had read.

mod body;
pub(crate) mod caches;
mod relay;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use http::request::Parts;
use platform_db::residency::divertible;
use tower::ServiceExt;

use self::body::Replayable;

/// The paths that are followed by an owner's name, the most specific first.
const OWNER_PREFIXES: [&str; 8] = [
    "/api/v1/repos/",
    "/api/v3/repos/",
    "/api/uploads/repos/",
    "/api/v1/packages/",
    "/api/packages/",
    "/api/registries/",
    "/v2/",
    "/",
];

pub(crate) async fn serve(state: Arc<AppState>, site: Router, request: Request) -> Response {
    let residency = state.storage.residency();
    if residency.refused_domains().is_empty() || request.headers().contains_key(relay::RELAYED) {
        return site.oneshot(request).await.into_response();
    }
    let (parts, body) = request.into_parts();
    let body = Replayable::new(body);
    let domain = state.dedup_domain(&named_owner(&state, &parts, &body).await.unwrap_or_default());
    let confined = match residency.check(domain) {
        Err(confined) if residency.route(domain).is_some() && !state.reads.is_offline() => confined,
        _ => {
            let local = site.oneshot(Request::from_parts(parts.clone(), Body::new(body.rewind())));
            match divertible(parts.method.is_safe(), Box::pin(local)).await {
                Ok(response) => return response.into_response(),
                Err(confined) => confined,
            }
        }
    };
    relay::send(&state, &confined, parts, body).await
}

/// Returns the owner in a request's path, or in the form that creates a repository.
async fn named_owner(state: &AppState, request: &Parts, body: &Replayable) -> Option<String> {
    const FORM_BYTES: usize = 64 << 10;
    let path = request.uri.path();
    if path.starts_with("/repo/") && !request.method.is_safe() {
        let form =
            frontend_core::request::read_body(Body::new(body.rewind()), &state.runtime, FORM_BYTES)
                .await
                .ok()?;
        return form_urlencoded::parse(&form)
            .find(|it| it.0 == "owner")
            .map(|it| it.1.into_owned());
    }
    let rest = OWNER_PREFIXES.iter().find_map(|it| path.strip_prefix(it))?;
    Some(rest.split_once('/')?.0.to_owned())
}
