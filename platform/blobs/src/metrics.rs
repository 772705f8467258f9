//! Prometheus metrics of the blob service.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

/// Counters of the blob service. Clones share their values.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    /// Segments served from memory or disk.
    pub cache_hits: Counter,
    /// Segments fetched from the storage nodes.
    pub cache_misses: Counter,
    /// Cached segments that failed verification.
    pub cache_corrupt: Counter,
    /// Bytes charged to the disk cache.
    pub cache_bytes: Gauge,
    /// Bytes fetched from the storage nodes.
    pub fetched_bytes: Counter,
    /// Blobs and session parts stored.
    pub uploads: Counter,
    /// Bytes of those blobs and parts.
    pub uploaded_bytes: Counter,
    /// Upload sessions that expired.
    pub expired_sessions: Counter,
    /// Owner records that collection removed.
    pub collected: Counter,
    /// Blobs that were replaced by their recipes.
    pub converted: Counter,
    /// Bytes restored from recipes.
    pub restored_bytes: Counter,
    /// Segments that a recipe failed to restore.
    pub damaged_recipes: Counter,
}

impl Metrics {
    /// Creates the metrics and adds them to `registry`.
    pub fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let registry = registry.sub_registry_with_prefix("devflow_blob");
        let mut counter = |name, help, counter: &Counter| {
            registry.register(name, help, counter.clone());
        };
        let m = &metrics;
        counter("cache_hits", "Segments served from cache", &m.cache_hits);
        counter("cache_misses", "Segments fetched", &m.cache_misses);
        counter("cache_corrupt", "Damaged segments", &m.cache_corrupt);
        counter("fetched_bytes", "Bytes read from nodes", &m.fetched_bytes);
        counter("uploads", "Blobs and parts stored", &m.uploads);
        counter("uploaded_bytes", "Bytes stored", &m.uploaded_bytes);
        counter("expired_sessions", "Uploads expired", &m.expired_sessions);
        counter("collected", "Unreferenced blobs removed", &m.collected);
        counter("converted", "Archives replaced by recipes", &m.converted);
        counter("restored_bytes", "Bytes restored", &m.restored_bytes);
        counter("damaged_recipes", "Failed restores", &m.damaged_recipes);
        let cache_bytes = m.cache_bytes.clone();
        registry.register("cache_bytes", "Size of the disk cache", cache_bytes);
        metrics
    }
}
