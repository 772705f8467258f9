mod answers;

use git_serve::AnswerCounts;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use answers::AnswerCollector;

/// Metrics of the pack cache and of maintenance. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    pub(crate) cache: CacheMetrics,
    /// Generated packs that several clients shared.
    pub(crate) answers: AnswerCounts,
    maintained: Family<OutcomeLabel, Counter>,
}

/// Metrics of the pack cache.
#[derive(Clone, Debug, Default)]
pub(crate) struct CacheMetrics {
    /// Bytes of packs and indexes in the directory.
    pub(crate) bytes: Gauge,
    /// Repositories in the directory.
    pub(crate) repositories: Gauge,
    /// Packs that were already cached.
    pub(crate) hits: Counter,
    /// Packs downloaded from storage.
    pub(crate) fetched: Counter,
    /// Bytes downloaded from storage.
    pub(crate) fetched_bytes: Counter,
    /// Repositories evicted to free space.
    pub(crate) evicted: Counter,
    /// Files that failed hash verification.
    pub(crate) corrupt: Counter,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OutcomeLabel {
    outcome: &'static str,
}

impl Metrics {
    /// Creates the metrics and registers them.
    pub fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        metrics.register_all(registry);
        metrics
    }

    fn register_all(&self, registry: &mut Registry) {
        registry.register_collector(Box::new(AnswerCollector {
            counts: self.answers.clone(),
            corrupt: self.cache.corrupt.clone(),
        }));
        registry.register(
            "maintained",
            "Repository maintenance runs, by outcome",
            self.maintained.clone(),
        );
        let cache = &self.cache;
        registry.register(
            "cache_bytes",
            "Bytes in the pack cache",
            cache.bytes.clone(),
        );
        registry.register(
            "cache_repositories",
            "Repositories in the pack cache",
            cache.repositories.clone(),
        );
        registry.register("cache_hits", "Pack cache hits", cache.hits.clone());
        registry.register("cache_fetched", "Packs fetched", cache.fetched.clone());
        registry.register(
            "cache_fetched_bytes",
            "Bytes fetched",
            cache.fetched_bytes.clone(),
        );
        registry.register(
            "cache_evicted",
            "Repositories evicted",
            cache.evicted.clone(),
        );
    }

    /// Counts a maintenance run.
    pub(crate) fn record_maintenance(&self, outcome: &'static str) {
        let label = OutcomeLabel { outcome };
        self.maintained.get_or_create(&label).inc();
    }
}
