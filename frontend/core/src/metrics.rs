//! The frontend's Prometheus metrics.

use std::time::Duration;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::admission::{AdmissionMetrics, FetchKind};

/// The outcomes of a git service.
const OUTCOMES: [&str; 5] = [
    "served",
    "refused",
    "client_gone",
    "not_committed",
    "failed",
];

/// A frontend's metrics. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Metrics {
    requests: Family<RequestLabels, Counter>,
    durations: Family<AreaLabel, Histogram>,
    /// Open connections.
    pub connections: Gauge,
    /// Connections refused or cut, by reason.
    pub(crate) cut: Family<ReasonLabel, Counter>,
    /// When the certificate of HTTPS expires, in seconds since the Unix epoch;
    /// 0 without one.
    pub certificate_expires: Gauge,
    /// Running, queued and refused requests.
    pub(crate) admission: AdmissionMetrics,
    /// Git services, by outcome.
    pub(crate) services: Family<ServiceLabels, Counter>,
    /// Requests for a pack, by kind.
    fetches: Family<[(&'static str, &'static str); 1], Counter>,
    /// Bytes of HTTP connections.
    pub http: frontend_ssh::Traffic,
    /// Failed sign-ins.
    pub(crate) failed_sign_ins: Counter,
    /// The pack cache and maintenance.
    pub(crate) git: git_store::Metrics,
    /// SSH connections and commands.
    pub ssh: frontend_ssh::Metrics,
}

/// A request's area and status.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    area: &'static str,
    status: u16,
}

/// A part of the frontend.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct AreaLabel {
    area: &'static str,
}

/// The reason why a connection was cut.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct ReasonLabel {
    pub reason: &'static str,
}

/// A git service and its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct ServiceLabels {
    pub service: &'static str,
    pub outcome: &'static str,
}

impl Metrics {
    /// Makes the metrics and registers them under `devflow_frontend_`.
    pub fn register(registry: &mut Registry) -> Self {
        // From a millisecond to two minutes.
        let histogram: fn() -> Histogram = || Histogram::new(exponential_buckets(0.001, 2.0, 18));
        let durations = Family::new_with_constructor(histogram);
        let registry = registry.sub_registry_with_prefix("devflow_frontend");
        let metrics = Self {
            requests: Family::default(),
            durations,
            connections: Gauge::default(),
            cut: Family::default(),
            certificate_expires: Gauge::default(),
            admission: AdmissionMetrics::default(),
            services: Family::default(),
            fetches: Family::default(),
            http: frontend_ssh::Traffic::default(),
            failed_sign_ins: Counter::default(),
            git: git_store::Metrics::register(registry),
            ssh: frontend_ssh::Metrics::register(registry),
        };
        metrics.register_all(registry);
        metrics.create_git_series();
        metrics
    }

    /// Starts the git counters at zero, since Prometheus misses the first increment of a new series.
    fn create_git_series(&self) {
        for kind in ["clone", "partial_clone", "fetch"] {
            drop(self.fetches.get_or_create(&[("kind", kind)]));
        }
        for service in ["upload-pack", "receive-pack"] {
            for outcome in OUTCOMES {
                let labels = ServiceLabels { service, outcome };
                drop(self.services.get_or_create(&labels));
            }
        }
    }

    fn register_all(&self, registry: &mut Registry) {
        registry.register("requests", "HTTP requests completed", self.requests.clone());
        registry.register(
            "request_seconds",
            "Time until the response headers are ready, in seconds",
            self.durations.clone(),
        );
        registry.register("connections", "Open connections", self.connections.clone());
        registry.register(
            "connections_cut",
            "Connections closed by the server, by reason",
            self.cut.clone(),
        );
        registry.register(
            "certificate_expires_seconds",
            "Unix time at which the HTTPS certificate expires",
            self.certificate_expires.clone(),
        );
        self.admission.register(registry);
        registry.register(
            "git_services",
            "Git requests, by outcome",
            self.services.clone(),
        );
        let help = "Requests for a pack over HTTP and SSH, by kind";
        registry.register("git_fetches", help, self.fetches.clone());
        self.http
            .register(registry.sub_registry_with_prefix("http"));
        registry.register(
            "failed_sign_ins",
            "Failed sign-ins",
            self.failed_sign_ins.clone(),
        );
    }

    /// Counts a request of a part of the frontend.
    pub fn request(&self, area: &'static str, status: u16, duration: Duration) {
        self.requests
            .get_or_create(&RequestLabels { area, status })
            .inc();
        self.durations
            .get_or_create(&AreaLabel { area })
            .observe(duration.as_secs_f64());
    }

    /// Counts a git service.
    pub fn service(&self, service: &'static str, outcome: &'static str) {
        self.services
            .get_or_create(&ServiceLabels { service, outcome })
            .inc();
    }

    /// Counts a request of a fetching client, unless it only lists refs.
    pub fn fetch(&self, kind: FetchKind) {
        let kind = match kind {
            FetchKind::Refs => return,
            FetchKind::News => "fetch",
            FetchKind::Part => "partial_clone",
            FetchKind::Everything => "clone",
        };
        self.fetches.get_or_create(&[("kind", kind)]).inc();
    }

    /// Counts a cut connection.
    pub fn cut(&self, reason: &'static str) {
        self.cut.get_or_create(&ReasonLabel { reason }).inc();
    }
}
