use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::AdmissionError;

/// Admission metrics of all kinds of request. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct AdmissionMetrics {
    working: Family<Kind, Gauge>,
    waiting: Family<Kind, Gauge>,
    refused: Family<Reason, Counter>,
}

/// Admission metrics of one kind of request.
#[derive(Clone, Debug)]
pub(crate) struct KindMetrics {
    /// Running requests.
    pub(super) working: Gauge,
    /// Queued requests.
    pub(super) waiting: Gauge,
    over_share: Counter,
    busy_repository: Counter,
    overloaded: Counter,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Kind {
    kind: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Reason {
    kind: &'static str,
    reason: &'static str,
}

impl AdmissionMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "admitted",
            "Requests being served, by kind",
            self.working.clone(),
        );
        registry.register(
            "waiting",
            "Requests waiting for admission, by kind",
            self.waiting.clone(),
        );
        registry.register(
            "refused",
            "Requests rejected by admission control, by kind and reason",
            self.refused.clone(),
        );
    }

    /// Returns the metrics of one kind.
    pub(crate) fn of(&self, kind: &'static str) -> KindMetrics {
        let refused = |reason| {
            let labels = Reason { kind, reason };
            self.refused.get_or_create(&labels).clone()
        };
        KindMetrics {
            working: self.working.get_or_create(&Kind { kind }).clone(),
            waiting: self.waiting.get_or_create(&Kind { kind }).clone(),
            over_share: refused("share"),
            busy_repository: refused("repository"),
            overloaded: refused("overloaded"),
        }
    }
}

impl KindMetrics {
    pub(super) fn refused(&self, reason: AdmissionError) {
        match reason {
            AdmissionError::Share => self.over_share.inc(),
            AdmissionError::Repository => self.busy_repository.inc(),
            AdmissionError::Overloaded => self.overloaded.inc(),
        };
    }
}
