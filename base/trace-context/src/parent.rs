//! The reference to a span in another process.

use opentelemetry::Context;
use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt, TraceFlags, TraceId, TraceState};
use serde::{Deserialize, Serialize};
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

/// The span on whose behalf a call is made. Its serialized form is part of the protocol between
/// releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceParent {
    trace_id: [u8; 16],
    span_id: [u8; 8],
    is_sampled: bool,
}

impl TraceParent {
    /// Returns the current span, if its trace is sampled.
    pub fn current() -> Option<Self> {
        if !crate::is_enabled() {
            return None;
        }
        Context::map_current(|context| {
            let span = context.span();
            let span = span.span_context();
            span.is_sampled().then(|| Self {
                trace_id: span.trace_id().to_bytes(),
                span_id: span.span_id().to_bytes(),
                is_sampled: true,
            })
        })
    }

    /// Parses a W3C `traceparent` header. The standard has an invalid one ignored.
    pub fn parse(header: &str) -> Option<Self> {
        let mut fields = header.trim().split('-');
        let mut next = |digits: usize| {
            let field = fields.next().filter(|field| field.len() == digits)?;
            let is_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
            u128::from_str_radix(field, 16)
                .ok()
                .filter(|_| field.bytes().all(is_hex))
        };
        let (version, trace_id, span_id, flags) = (next(2)?, next(32)?, next(16)?, next(2)?);
        // Later versions may add fields.
        let is_valid = version != 0xff && (version > 0 || fields.next().is_none());
        (is_valid && trace_id != 0 && span_id != 0).then_some(Self {
            trace_id: trace_id.to_be_bytes(),
            span_id: u64::try_from(span_id).ok()?.to_be_bytes(),
            is_sampled: flags & 1 == 1,
        })
    }

    /// Makes this the parent of a span that has not been entered yet.
    pub fn adopt(self, span: &Span) {
        let remote = SpanContext::new(
            TraceId::from_bytes(self.trace_id),
            SpanId::from_bytes(self.span_id),
            TraceFlags::default().with_sampled(self.is_sampled),
            true,
            TraceState::default(),
        );
        // This fails only for a span that is not exported.
        let _ = span.set_parent(Context::new().with_remote_span_context(remote));
    }
}

#[cfg(test)]
mod tests {
    use super::TraceParent;

    const IDS: &str = "0102030405060708090a0b0c0d0e0f10-00000000000000ff";

    #[test]
    fn a_header_gives_the_ids_and_the_sampling_decision() {
        let parent = TraceParent::parse(&format!("00-{IDS}-01")).unwrap();
        assert_eq!(parent.trace_id[..3], [1, 2, 3]);
        assert_eq!(parent.span_id, [0, 0, 0, 0, 0, 0, 0, 255]);
        assert!(parent.is_sampled);
        assert_eq!(TraceParent::parse(&format!("01-{IDS}-03-x")), Some(parent));
        let unsampled = TraceParent::parse(&format!("00-{IDS}-02")).unwrap();
        assert!(!unsampled.is_sampled);
    }

    #[test]
    fn an_invalid_header_is_ignored() {
        for header in [
            String::new(),
            format!("00-{IDS}"),
            format!("ff-{IDS}-01"),
            format!("00-{IDS}-01-x"),
            format!("00-{IDS}-+1"),
            format!("00-{}-01", IDS.to_uppercase()),
            format!("00-{}-00000000000000ff-01", "0".repeat(32)),
            format!("00-{}-{}-01", "1".repeat(32), "0".repeat(16)),
        ] {
            assert_eq!(TraceParent::parse(&header), None, "{header}");
        }
    }
}
