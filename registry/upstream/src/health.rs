//! How long a read waits for an upstream before it falls back on the stored response.

use std::time::Duration;

use runtime::Timestamp;

use crate::limits::{FAILURE_PAUSE, PROBE_INTERVAL};
use crate::{Remote, Upstreams};

/// The state of an upstream, as one frontend has seen it in revalidations.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Health {
    /// The time of the last attempt, unless it succeeded.
    failed: Option<Timestamp>,
    /// A maximum of its response times that fades with each response.
    latency: Duration,
    /// Whether the last check of an absence failed.
    is_suspect: bool,
}

impl Upstreams {
    fn health(&self, remote: &Remote) -> Health {
        self.health
            .get(&(remote.id, remote.updated))
            .unwrap_or_default()
    }

    pub(crate) fn note_failure(&self, remote: &Remote) {
        let health = Health {
            failed: Some(self.registry.db.now()),
            ..self.health(remote)
        };
        self.health.insert((remote.id, remote.updated), health);
    }

    /// Notes a failed check of an absence. It takes two in a row, since one odd path does not make an outage.
    pub(crate) fn note_failed_check(&self, remote: &Remote) {
        match self.health(remote) {
            Health {
                is_suspect: true, ..
            } => self.note_failure(remote),
            health => self.health.insert(
                (remote.id, remote.updated),
                Health {
                    is_suspect: true,
                    ..health
                },
            ),
        }
    }

    pub(crate) fn note_response(&self, remote: &Remote, latency: Duration) {
        let latency = latency.max(self.health(remote).latency * 7 / 8);
        self.health.insert(
            (remote.id, remote.updated),
            Health {
                failed: None,
                is_suspect: false,
                latency,
            },
        );
    }

    /// Returns whether the upstream has just failed.
    pub(crate) fn is_failing(&self, remote: &Remote) -> bool {
        self.health(remote)
            .failed
            .is_some_and(|it| self.registry.db.now().since(it) < FAILURE_PAUSE)
    }

    /// Returns the wait for a revalidation, or `None` if none is to be sent. It continues after the wait.
    pub(crate) fn begin_revalidation(&self, remote: &Remote) -> Option<Duration> {
        let (health, limit) = (self.health(remote), self.http.timeout());
        match health.failed.map(|it| self.registry.db.now().since(it)) {
            None => Some((health.latency * 4).clamp(limit / 5, limit)),
            Some(age) if age < PROBE_INTERVAL => None,
            Some(age) if age < FAILURE_PAUSE => {
                self.note_failure(remote);
                Some(Duration::ZERO)
            }
            Some(_) => Some(limit / 20),
        }
    }
}
