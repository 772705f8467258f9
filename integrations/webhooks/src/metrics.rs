//! The metrics whose names begin with `webhook_`.

use std::time::Duration;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::delivery::State;

#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    /// The deliveries that were stored.
    pub(crate) queued: Counter,
    attempts: Family<[(&'static str, &'static str); 1], Counter>,
    durations: Histogram,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            queued: Counter::default(),
            attempts: Family::default(),
            durations: Histogram::new(exponential_buckets(0.005, 4.0, 8)),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let (registry, all) = (registry.sub_registry_with_prefix("webhook"), self.clone());
        registry.register("deliveries", "Webhook deliveries queued", all.queued);
        let help = "Webhook attempts by the state in which they left the delivery";
        registry.register("attempts", help, all.attempts);
        let help = "Duration of webhook attempts";
        registry.register("attempt_seconds", help, all.durations);
    }

    pub(crate) fn record_attempt(&self, state: State, duration: Duration) {
        let labels = [("state", state.as_str())];
        self.attempts.get_or_create(&labels).inc();
        self.durations.observe(duration.as_secs_f64());
    }
}
