//! Metrics of the distribution API.

use std::time::Duration;

use http::{Method, StatusCode};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Operation {
    endpoint: &'static str,
    method: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Failure {
    endpoint: &'static str,
    status: u16,
}

/// Rate, errors and duration by endpoint.
#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    requests: Family<Operation, Counter>,
    errors: Family<Failure, Counter>,
    duration: Family<Operation, Histogram>,
    pulls: Counter,
    pushes: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            requests: Family::default(),
            errors: Family::default(),
            duration: Family::new_with_constructor(|| {
                Histogram::new(exponential_buckets(0.000_25, 4.0, 10))
            }),
            pulls: Counter::default(),
            pushes: Counter::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("devflow_oci");
        registry.register(
            "requests",
            "Requests to the container registry",
            self.requests.clone(),
        );
        registry.register(
            "errors",
            "Error responses of the container registry",
            self.errors.clone(),
        );
        let help = "Time until the container registry sends the response headers";
        registry.register("request_seconds", help, self.duration.clone());
        registry.register("pulls", "Manifests downloaded", self.pulls.clone());
        registry.register("pushes", "Manifests stored", self.pushes.clone());
    }

    pub(crate) fn record(
        &self,
        endpoint: &'static str,
        method: &Method,
        status: StatusCode,
        elapsed: Duration,
    ) {
        // Clients choose the method, so only known ones become labels.
        let known = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
        let method = known
            .into_iter()
            .find(|name| method == name)
            .unwrap_or("other");
        let operation = Operation { endpoint, method };
        self.requests.get_or_create(&operation).inc();
        self.duration
            .get_or_create(&operation)
            .observe(elapsed.as_secs_f64());
        if endpoint == "manifest" && status.is_success() {
            if method == "GET" {
                self.pulls.inc();
            } else if method == "PUT" {
                self.pushes.inc();
            }
        }
        if status.as_u16() >= 400 {
            let status = status.as_u16();
            self.errors
                .get_or_create(&Failure { endpoint, status })
                .inc();
        }
    }
}
