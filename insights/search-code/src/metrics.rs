//! Prometheus metrics of code search.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

#[derive(Debug)]
pub(crate) struct Metrics {
    pub(crate) seconds: Histogram,
    pub(crate) timeouts: Counter,
    pub(crate) index_bytes: Gauge,
    pub(crate) pending: Gauge,
    pub(crate) omitted: Gauge,
    pub(crate) indexed_bytes: Counter,
    pub(crate) failures: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            seconds: Histogram::new(exponential_buckets(0.005, 2.0, 11)),
            timeouts: Counter::default(),
            index_bytes: Gauge::default(),
            pending: Gauge::default(),
            omitted: Gauge::default(),
            indexed_bytes: Counter::default(),
            failures: Counter::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("devflow_code_search");
        let help = "Time spent reading the index for a search";
        registry.register("duration_seconds", help, self.seconds.clone());
        for (name, help, counter) in [
            ("timeouts", "Searches that were cut short", &self.timeouts),
            (
                "indexed_bytes",
                "Text that was indexed",
                &self.indexed_bytes,
            ),
            ("failures", "Failed updates of the index", &self.failures),
        ] {
            registry.register(name, help, counter.clone());
        }
        for (name, help, gauge) in [
            ("index_bytes", "Size of the index", &self.index_bytes),
            (
                "pending_repositories",
                "Waiting to be indexed",
                &self.pending,
            ),
            (
                "omitted_repositories",
                "Beyond the size limit",
                &self.omitted,
            ),
        ] {
            registry.register(name, help, gauge.clone());
        }
    }
}
