//! Metrics of the package protocols.

use std::time::Duration;

use http::StatusCode;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct ByType {
    pub(crate) package_type: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByStatus {
    package_type: &'static str,
    status: u16,
}

#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    requests: Family<ByStatus, Counter>,
    duration: Family<ByType, Histogram>,
    pub(crate) downloads: Family<ByType, Counter>,
    pub(crate) publishes: Family<ByType, Counter>,
    pub(crate) renders: Family<ByType, Counter>,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            requests: Family::default(),
            duration: Family::new_with_constructor(|| {
                Histogram::new(exponential_buckets(0.000_25, 4.0, 10))
            }),
            downloads: Family::default(),
            publishes: Family::default(),
            renders: Family::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("devflow_registry");
        registry.register(
            "requests",
            "Requests of package clients",
            self.requests.clone(),
        );
        let help = "Time until a package client gets the response headers";
        registry.register("request_seconds", help, self.duration.clone());
        for (name, help, family) in [
            (
                "downloads",
                "Whole downloads of package files",
                &self.downloads,
            ),
            ("publishes", "Successful publishes", &self.publishes),
            (
                "index_renders",
                "Indexes that were rendered and not found in the cache",
                &self.renders,
            ),
        ] {
            registry.register(name, help, family.clone());
        }
    }

    pub(crate) fn record(&self, package_type: &'static str, status: StatusCode, elapsed: Duration) {
        let status = status.as_u16();
        self.requests
            .get_or_create(&ByStatus {
                package_type,
                status,
            })
            .inc();
        (self.duration.get_or_create(&ByType { package_type })).observe(elapsed.as_secs_f64());
    }
}
