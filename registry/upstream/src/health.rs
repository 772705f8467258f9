//! Whether an upstream is available, and how long a read waits for it before it falls back on the stored response.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use platform_db::scope;
use platform_outbound::RetryPolicy;
use runtime::Timestamp;
use tokio::sync::oneshot;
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
    /// The address of a cached file. A response for it shows that the upstream is available.
    sample: String,
    is_file: bool,
    /// The time from which the sample is requested again.
    due: Timestamp,
    /// The time until which it counts. Further attempts do not extend that, since the sample may fail for ever.
    until: Timestamp,
}

impl Read {
    /// Notes an outage, unless only this read's address fails, or there is nothing to steer clients to.
    #[boxed::future]
    pub(crate) async fn note_unreachable(&self, mode: Mode) {
        let (upstreams, remote, is_file) = (&self.upstreams, &self.remote, self.is_file(mode));
        let known = upstreams.failed_read(remote);
        if known.is_some_and(|it| it.is_file || !is_file) {
            return;
        }
        let Ok(Some(sample)) = upstreams.sample_address(remote).await else {
            return;
        };
        // A rate limit may not cover the request for the sample.
        let (pause, limit) = (self.host_pause(), upstreams.http.timeout() / 5);
        if pause.is_none() && upstreams.responds(remote, &sample, limit).await {
            return;
        }
        let failed = FailedRead {
            sample,
            is_file,
            due: pause.unwrap_or_else(|| self.now().plus(PROBE_INTERVAL)),
            until: self.now().plus(match is_file {
                true => FAILED_DOWNLOAD_PERIOD,
                false => FAILURE_PAUSE,
            }),
        };
        upstreams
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
        if let Some(mut failed) = self.failed_read(remote).filter(|it| it.due <= now) {
            failed.due = now.plus(PROBE_INTERVAL);
            self.failed_reads.insert(key, failed.clone());
            let (this, remote, limit) = (Arc::clone(self), remote.clone(), self.http.timeout());
            let (running, ended) = oneshot::channel::<()>();
            let task = async move {
                if this.responds(&remote, &failed.sample, limit).await {
                    this.failed_reads.remove(&key);
                }
                drop(running);
            };
            let tasks = &self.registry.state.runtime.tasks;
            tasks.spawn("upstream probe", Box::pin(task));
            _ = timeout(limit / 20, ended).await;
        }
        self.failed_read(remote).is_some()
    }

    /// Whether a `HEAD` gets a response in time, other than a transient failure.
    #[boxed::future]
    async fn responds(self: &Arc<Self>, remote: &Remote, address: &str, limit: Duration) -> bool {
        let probe = async {
            let mut read = Read::new(self, remote, &Fetch::index(address))?;
            read.retries = RetryPolicy::BRIEF;
            let mut request = read.request(None).await?;
            request.method = Method::HEAD;
            read.exchange(request).await
        };
        matches!(timeout(limit, Box::pin(probe)).await, Ok(Ok(_)))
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
