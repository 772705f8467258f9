use std::fmt;
use std::sync::Arc;

use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderName, HeaderValue, header};
use platform_db::scope;
use trace_context::TraceParent;
use tracing::field::Empty;
use tracing::{Instrument, Span};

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
#[boxed::future]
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
    let span = request_span(&request, id, peer, area);
    let mut response = next.run(request).instrument(span.clone()).await;
    let took = clock.monotonic().saturating_sub(started);
    let status = response.status().as_u16();
    span.record("status", status);
    if response.status().is_server_error() {
        trace_context::record_failure(&span, &response.status());
    }
    span.in_scope(|| {
        tracing::debug!(
            status,
            ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
            "answered"
        );
    });
    scope::defer(Box::new(move || {
        state.metrics.request(area.0, status, took)
    }));
    if let Ok(value) = HeaderValue::from_str(&id.to_string()) {
        response.headers_mut().insert(X_REQUEST_ID, value);
    }
    response
}

/// Returns a request's span, which continues the trace in its `traceparent` header.
fn request_span(request: &Request, id: RequestId, peer: Peer, area: Area) -> Span {
    let is_traced = trace_context::is_enabled();
    let route = request.extensions().get::<MatchedPath>();
    let route = route.map_or(area.0, MatchedPath::as_str);
    // The query is not logged, since it may hold secrets.
    let span = tracing::info_span!(
        "request",
        req.id = %id,
        method = %request.method(),
        path = request.uri().path(),
        peer = %peer.0,
        status = Empty,
        otel.kind = is_traced.then_some("server"),
        otel.name = is_traced.then(|| format!("{} {route}", request.method())),
        trace.id = Empty,
    );
    let header = request.headers().get("traceparent").filter(|_| is_traced);
    if let Some(parent) = header.and_then(|value| TraceParent::parse(value.to_str().ok()?)) {
        parent.adopt(&span);
    }
    trace_context::record_trace_id(&span);
    span
}

/// Middleware that forbids content sniffing, framing and cross-site referrers.
#[boxed::future]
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
