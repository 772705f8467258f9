//! Carries an OpenTelemetry trace from a request to the storage nodes.
//!
//! A `tracing` span is exported if it has the field `otel.kind`. The binary sets up the exporter.
//! Without one, no function here creates a span.

mod parent;

use std::sync::atomic::{AtomicBool, Ordering};

use opentelemetry::trace::{Status, TraceContextExt};
pub use parent::TraceParent;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

/// The target of spans that are exported, but not logged.
pub const TARGET: &str = "otel";

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Records that this process exports traces.
pub fn enable() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

/// Returns whether this process exports traces.
pub fn is_enabled() -> bool {
    IS_ENABLED.load(Ordering::Relaxed)
}

/// Returns whether the caller runs within a sampled trace.
pub fn is_sampled() -> bool {
    TraceParent::current().is_some()
}

/// Returns the span of a call to a storage node, which is disabled outside a sampled trace.
pub fn client_span(operation: &'static str, node: u64) -> Span {
    if !is_sampled() {
        return Span::none();
    }
    tracing::info_span!(
        target: TARGET,
        "call",
        otel.kind = "client",
        otel.name = format!("call {operation}"),
        node.id = node,
    )
}

/// Returns the span in which a storage node serves a call, which is disabled without a parent.
pub fn server_span(operation: &'static str, parent: Option<TraceParent>) -> Span {
    let Some(parent) = parent.filter(|_| is_enabled()) else {
        return Span::none();
    };
    let span = tracing::info_span!(
        target: TARGET,
        "serve",
        otel.kind = "server",
        otel.name = format!("node {operation}"),
    );
    parent.adopt(&span);
    span
}

/// Writes the id of a sampled span's trace to its field `trace.id`, so that log lines show it.
/// The span's parent is fixed from then on.
pub fn record_trace_id(span: &Span) {
    if !is_enabled() {
        return;
    }
    let context = span.context().span().span_context().clone();
    if context.is_sampled() {
        span.record("trace.id", tracing::field::display(context.trace_id()));
    }
}

/// Marks a span as failed.
pub fn record_failure(span: &Span, cause: &dyn std::fmt::Display) {
    if is_enabled() && !span.is_none() {
        span.set_status(Status::error(cause.to_string()));
    }
}
