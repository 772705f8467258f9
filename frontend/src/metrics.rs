//! The `/metrics` endpoint and access to it.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::auth::authenticate;
use frontend_core::request::Peer;
use frontend_core::routing::get;
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use prometheus_client::encoding::text;
use prometheus_client::registry::Registry;
use ring::digest::{Digest, SHA256, digest};

const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The access rule of `/metrics` on one listener.
#[derive(Clone, Copy)]
pub enum MetricsAccess {
    /// Requests need an administrator's credentials, or the bearer token with this SHA-256 digest.
    /// Comparing digests keeps response times independent of the token.
    Protected(Option<Digest>),
    /// It is not served on this listener.
    Disabled,
}

impl From<Option<&str>> for MetricsAccess {
    /// Also accepts the bearer token, if there is one.
    fn from(token: Option<&str>) -> Self {
        Self::Protected(token.map(|token| digest(&SHA256, token.as_bytes())))
    }
}

impl MetricsAccess {
    /// Returns the `/metrics` route for a registry. A storage node has no `site` whose
    /// administrators it could admit.
    pub fn routes<S: Clone + Send + Sync + 'static>(
        self,
        registry: Arc<Registry>,
        site: Option<Arc<AppState>>,
    ) -> Router<S> {
        let handler = move |request: Parts| {
            let (registry, site) = (Arc::clone(&registry), site.clone());
            async move {
                match self.refusal(site.as_deref(), &request).await {
                    Some(refusal) => refusal,
                    None => encode(&registry),
                }
            }
        };
        Router::new().route("/metrics", get(handler))
    }

    /// Checks the token first, which works while the database is down.
    async fn refusal(self, site: Option<&AppState>, request: &Parts) -> Option<Response> {
        let Self::Protected(token) = self else {
            return Some(StatusCode::NOT_FOUND.into_response());
        };
        if token.is_some_and(|token| has_token(&request.headers, token)) {
            return None;
        }
        let Some(state) = site else {
            return Some(challenge(
                "set metrics.token_file on this node, and send that token as `Authorization: Bearer TOKEN`\n",
            ));
        };
        let viewer = authenticate(state, &request.headers, Peer::of(&request.extensions)).await;
        let error = viewer
            .map_err(ApiError::from)
            .and_then(|viewer| ApiError::require(authorize_administration(&viewer, Level::Read)))
            .err()?;
        Some(match error.status() {
            StatusCode::UNAUTHORIZED => challenge(
                "send the token of metrics.token_file as `Authorization: Bearer TOKEN`, or an administrator's credentials\n",
            ),
            _ => error.into_response(),
        })
    }
}

fn challenge(message: &'static str) -> Response {
    let challenge = [(header::WWW_AUTHENTICATE, "Bearer realm=\"metrics\"")];
    (StatusCode::UNAUTHORIZED, challenge, message).into_response()
}

fn encode(registry: &Registry) -> Response {
    let mut encoded = String::new();
    let headers = [
        (header::CONTENT_TYPE, CONTENT_TYPE),
        (header::CACHE_CONTROL, "private, no-store"),
    ];
    match text::encode(&mut encoded, registry) {
        Ok(()) => (headers, encoded).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

fn has_token(headers: &HeaderMap, expected: Digest) -> bool {
    let value = headers.get(header::AUTHORIZATION);
    let credentials = value.and_then(|value| value.to_str().ok()?.split_once(' '));
    credentials.is_some_and(|(scheme, token)| {
        scheme.eq_ignore_ascii_case("bearer")
            && digest(&SHA256, token.trim().as_bytes()).as_ref() == expected.as_ref()
    })
}
