//! Counts the work that concurrent transactions cause each other.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

/// A process's counters. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    retries: Family<[(&'static str, &'static str); 1], Counter>,
    pub(crate) conflicts: Counter,
    pub(crate) locked_rows: Counter,
    pub(crate) violations: Counter,
    pub(crate) queries: Counter,
    pub(crate) exclusive: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        let retries = Family::<_, Counter>::default();
        let [conflicts, locked_rows, violations, queries] =
            ["conflict", "locked_row", "constraint", "query"]
                .map(|cause| retries.get_or_create_owned(&[("cause", cause)]));
        Self {
            retries,
            conflicts,
            locked_rows,
            violations,
            queries,
            exclusive: Counter::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("devflow_database");
        let help = "Transactions that were rolled back to be repeated";
        registry.register("retries", help, self.retries.clone());
        let help = "Batches that ran alone after repeated conflicts";
        registry.register("exclusive_batches", help, self.exclusive.clone());
    }
}
