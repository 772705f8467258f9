use std::fmt;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderName, HeaderValue, header};
use tracing::Instrument;

use crate::AppState;
use crate::request::Peer;

const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The id that links a request's log lines to the response's `X-Request-Id`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestId(u64);

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The metric label of the part of the frontend that handles a request.
#[derive(Clone, Copy, Debug)]
pub struct Area(pub &'static str);

/// Middleware that gives a request an id and a span, and counts it.
pub async fn observe(
    State((state, area)): State<(Arc<AppState>, Area)>,
    mut request: Request,
    next: Next,
) -> Response {
    let clock = Arc::clone(&state.runtime.clock);
    let started = clock.monotonic();
    let id = RequestId(state.runtime.random.u64());
    let peer = Peer::of(request.extensions());
    request.extensions_mut().insert(id);
    // The query is not logged, since it may hold secrets.
    let span = tracing::info_span!(
        "request",
        req.id = %id,
        method = %request.method(),
        path = request.uri().path(),
        peer = %peer.0,
        status = tracing::field::Empty,
    );
    let mut response = next.run(request).instrument(span.clone()).await;
    let took = clock.monotonic().saturating_sub(started);
    let status = response.status().as_u16();
    span.record("status", status);
    span.in_scope(|| {
        tracing::debug!(
            status,
            ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
            "answered"
        );
    });
    state.metrics.request(area.0, status, took);
    if let Ok(value) = HeaderValue::from_str(&id.to_string()) {
        response.headers_mut().insert(X_REQUEST_ID, value);
    }
    response
}

/// Middleware that forbids content sniffing, framing and cross-site referrers.
pub async fn security_headers(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(
        header::X_CONTENT_TYPE_OPTIONS,
        HeaderValue::from_static("nosniff"),
    );
    headers.insert(header::X_FRAME_OPTIONS, HeaderValue::from_static("DENY"));
    headers.insert(
        header::REFERRER_POLICY,
        HeaderValue::from_static("same-origin"),
    );
    response
}
