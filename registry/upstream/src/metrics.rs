//! Metrics of the pull-through cache.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics {
    results: Family<[(&'static str, &'static str); 1], Counter>,
    pub(crate) retries: Counter,
}

impl Metrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let help = "Reads through remote registries, by result: hit, fetched, revalidated, stale, missing or failed";
        registry.register(
            "devflow_registry_upstream_reads",
            help,
            self.results.clone(),
        );
        let help = "Requests to upstreams that were repeated, and downloads that were resumed";
        registry.register(
            "devflow_registry_upstream_retries",
            help,
            self.retries.clone(),
        );
    }

    pub(crate) fn record(&self, result: &'static str) {
        self.results.get_or_create(&[("result", result)]).inc();
    }
}
