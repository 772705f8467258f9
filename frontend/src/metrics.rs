//! The `/metrics` endpoint and access to it.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use frontend_core::routing::get;
use http::{HeaderMap, StatusCode, header};
use prometheus_client::encoding::text;
use prometheus_client::registry::Registry;
use ring::digest::{Digest, SHA256, digest};

const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The access rule of `/metrics` on one listener.
#[derive(Clone, Copy)]
pub enum MetricsAccess {
    /// Anyone may read it.
    Open,
    /// Requests need the bearer token with this SHA-256 digest. Comparing digests keeps response
    /// times independent of the token.
    Token(Digest),
    /// It is not served on this listener.
    Disabled,
}

impl From<Option<&str>> for MetricsAccess {
    /// Requires the bearer token, if there is one.
    fn from(token: Option<&str>) -> Self {
        token.map_or(Self::Open, |token| {
            Self::Token(digest(&SHA256, token.as_bytes()))
        })
    }
}

impl MetricsAccess {
    /// Returns the `/metrics` route for a registry.
    pub fn routes<S: Clone + Send + Sync + 'static>(self, registry: Arc<Registry>) -> Router<S> {
        let handler =
            move |headers: HeaderMap| std::future::ready(self.respond(&registry, &headers));
        Router::new().route("/metrics", get(handler))
    }

    fn respond(self, registry: &Registry, headers: &HeaderMap) -> Response {
        match self {
            Self::Disabled => return StatusCode::NOT_FOUND.into_response(),
            Self::Token(expected) if !has_token(headers, expected) => {
                let challenge = [(header::WWW_AUTHENTICATE, "Bearer realm=\"metrics\"")];
                let message = "send the metrics token as `Authorization: Bearer TOKEN`\n";
                return (StatusCode::UNAUTHORIZED, challenge, message).into_response();
            }
            Self::Open | Self::Token(_) => {}
        }
        let mut encoded = String::new();
        match text::encode(&mut encoded, registry) {
            Ok(()) => ([(header::CONTENT_TYPE, CONTENT_TYPE)], encoded).into_response(),
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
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
