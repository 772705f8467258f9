//! Whether an upstream is available, and how long a read waits for it before it falls back on the stored response.

use std::sync::Arc;
use std::time::Duration;

use platform_db::scope;
use runtime::Timestamp;
use tokio::time::timeout;

use crate::fetch::Read;
use crate::flight::Mode;
use crate::limits::{FAILED_DOWNLOAD_PERIOD, FAILURE_PAUSE, PROBE_INTERVAL};
use crate::{Fetch, Remote, Upstreams};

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

/// A read that could not reach its host. It shows an outage while the indexes are fresh, or come from another host.
#[derive(Clone, Debug)]
pub(crate) struct FailedRead {
    fetch: Fetch,
    is_file: bool,
    /// The time of the last attempt.
    tried: Timestamp,
    /// The time until which it counts. Repeating it does not extend that, since one address may fail for ever.
    until: Timestamp,
}

impl Read {
    pub(crate) fn note_unreachable(&self, mode: Mode) {
        let (remote, is_file, now) = (&self.remote, self.is_file(mode), self.now());
        let is_kept =
            |it: FailedRead| it.is_file && !is_file || it.fetch.location == self.fetch.location;
        if self.upstreams.failed_read(remote).is_some_and(is_kept) {
            return;
        }
        let failed = FailedRead {
            fetch: self.fetch.clone(),
            is_file,
            tried: now,
            until: now.plus(match is_file {
                true => FAILED_DOWNLOAD_PERIOD,
                false => FAILURE_PAUSE,
            }),
        };
        self.upstreams
            .failed_reads
            .insert((remote.id, remote.updated), failed);
    }

    /// Forgets a failed read. An index proves nothing about files, which may have another host.
    pub(crate) fn note_reachable(&self, mode: Mode) {
        let (remote, upstreams) = (&self.remote, &self.upstreams);
        if upstreams
            .failed_read(remote)
            .is_some_and(|it| self.is_file(mode) || !it.is_file)
        {
            upstreams.failed_reads.remove(&(remote.id, remote.updated));
        }
    }
}

impl Upstreams {
    /// Whether a remote cannot be expected to get what it has not cached. Read the index first, since its
    /// revalidation may be what meets the outage.
    #[boxed::future]
    pub async fn is_unavailable(self: &Arc<Self>, remote: &Remote) -> bool {
        if remote.settings.offline
            || scope::offline_age().is_some()
            || remote.earlier_failure().is_some()
            || self.is_failing(remote)
        {
            return true;
        }
        // Clients that are steered to the cache request nothing that would show the end of the outage.
        let (key, now) = ((remote.id, remote.updated), self.registry.db.now());
        let is_due = |it: &FailedRead| now.since(it.tried) >= PROBE_INTERVAL;
        if let Some(mut failed) = self.failed_read(remote).filter(is_due) {
            failed.tried = now;
            self.failed_reads.insert(key, failed.clone());
            let mode = if failed.is_file {
                Mode::Stream
            } else {
                Mode::Whole
            };
            let retry = Box::pin(self.follow(remote, &failed.fetch, mode));
            if let Ok(Ok(state)) = timeout(self.http.timeout() / 20, retry).await
                && state.found.as_ref().is_none_or(|it| it.failure.is_none())
            {
                self.failed_reads.remove(&key);
            }
        }
        self.failed_read(remote).is_some()
    }

    fn failed_read(&self, remote: &Remote) -> Option<FailedRead> {
        let failed = self.failed_reads.get(&(remote.id, remote.updated));
        failed.filter(|it| self.registry.db.now() < it.until)
    }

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

    pub(crate) fn note_latency(&self, remote: &Remote, latency: Duration) {
        let mut health = self.health(remote);
        health.latency = latency.max(health.latency * 7 / 8);
        self.health.insert((remote.id, remote.updated), health);
    }

    /// Notes a revalidation whose reply was accepted.
    pub(crate) fn note_success(&self, remote: &Remote) {
        let health = Health {
            latency: self.health(remote).latency,
            ..Health::default()
        };
        self.health.insert((remote.id, remote.updated), health);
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
