//! One read through a remote: revalidation, and stale content while the upstream is down.

use std::sync::Arc;
use std::time::Duration;

use http::StatusCode;
use platform_db::{SqlBuilder, sql};
use platform_outbound::HttpResponse;
use platform_outbound::RetryPolicy;
use runtime::Timestamp;
use tokio::time::timeout;
use url::Url;

use crate::flight::{FlightState, Found, Mode, Waiters};
use crate::limits::RECENT_PERIOD;
use crate::pending::Pending;
use crate::receive::Attempt;
use crate::{Cached, Fetch, Freshness, Remote, UpstreamError, Upstreams};

/// An entry, and the `result` label of the metric.
type Labelled = Result<(Option<Cached>, &'static str), UpstreamError>;

/// The cause for not sending a request.
pub(crate) const JUST_FAILED: &str = "a request to it has just failed";

/// One read through a remote.
#[derive(Clone)]
pub(crate) struct Read {
    pub(crate) upstreams: Arc<Upstreams>,
    pub(crate) remote: Remote,
    pub(crate) fetch: Fetch,
    pub(crate) url: Url,
    pub(crate) key: String,
    pub(crate) retries: RetryPolicy,
}

/// The meaning of an upstream's response.
enum Answer {
    Content(Box<HttpResponse>),
    Unchanged,
    Missing,
}

impl Read {
    pub(crate) fn new(
        upstreams: &Arc<Upstreams>,
        remote: &Remote,
        fetch: &Fetch,
    ) -> Result<Self, UpstreamError> {
        let (url, key) = fetch.locate(remote)?;
        Ok(Self {
            upstreams: Arc::clone(upstreams),
            remote: remote.clone(),
            fetch: fetch.clone(),
            url,
            key,
            retries: RetryPolicy::INTERACTIVE,
        })
    }

    /// Returns the id of its entry.
    pub(crate) fn id(&self) -> String {
        self.remote.scope.entry_id(&self.key)
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.upstreams.registry.db.now()
    }

    /// Returns the time until which a result is used without asking the database.
    pub(crate) fn valid_until(&self, entry: Option<&Cached>) -> Timestamp {
        let (limit, max_age) = (self.now().plus(RECENT_PERIOD), self.remote.max_age());
        match entry {
            Some(entry) if self.is_final(entry) => limit,
            Some(entry) if !self.remote.settings.offline => limit.min(entry.checked.plus(max_age)),
            _ => limit.min(self.now().plus(max_age)),
        }
    }

    /// Whether an entry is never revalidated.
    fn is_final(&self, entry: &Cached) -> bool {
        self.fetch.freshness == Freshness::Immutable
            && (entry.removed.is_none() || self.fetch.keeps_removed)
    }

    /// Whether an entry is served without asking the upstream.
    pub(crate) fn is_fresh(&self, entry: &Cached, mode: Mode) -> bool {
        self.remote.settings.offline
            || self.is_final(entry)
            || match mode {
                Mode::Force(since) => entry.checked > since,
                _ => self.now() < entry.checked.plus(self.remote.max_age()),
            }
    }

    /// Returns the upstream's last response, however old: an entry, an absence, or neither.
    pub(crate) async fn stored(&self) -> Result<Found, UpstreamError> {
        let entry = self.upstreams.cached(&self.remote.scope, &self.key).await?;
        // What an offline remote lacks is missing, unless a public package could then replace a private one.
        let is_complete = self.remote.settings.offline && !self.remote.has_private_settings();
        let was_absent = entry.is_none() && (self.was_absent().await? || is_complete);
        Ok(Found {
            was_absent,
            ..Found::current(entry.filter(|it| self.fetch.accepts(it)))
        })
    }

    /// Returns the result and the `result` label of the metric.
    pub(crate) async fn run(&self, waiters: &Waiters) -> (Found, &'static str) {
        let mut stored = match self.stored().await {
            Ok(stored) => stored,
            Err(error) => return (Found::current(None).after(error), "failed"),
        };
        let error = match Box::pin(self.refresh(&mut stored, waiters)).await {
            Ok((entry, result)) => return (Found::current(entry), result),
            Err(error) => error,
        };
        let result = match stored.is_known() {
            _ if error.is_full() => "relayed",
            true => "stale",
            false => "failed",
        };
        (stored.after(error), result)
    }

    async fn refresh(&self, stored: &mut Found, waiters: &Waiters) -> Labelled {
        let (upstreams, remote, mut patience) = (&self.upstreams, &self.remote, None);
        if let Some(entry) = &stored.entry {
            self.note_cached(entry);
            self.note_source(entry, waiters.mode).await;
            if self.is_fresh(entry, waiters.mode) {
                return Ok((stored.entry.take(), "hit"));
            }
        } else if let Some(entry) = self.find_by_digest().await? {
            let _pending = self.respond_early(&entry, waiters);
            self.share(&entry).await;
            return Ok((Some(entry), "hit"));
        }
        remote.require_online()?;
        let mut read = self.clone();
        if stored.is_known() {
            patience = Some(
                upstreams
                    .begin_revalidation(remote)
                    .ok_or_else(|| remote.failed(JUST_FAILED))?,
            );
            read.retries = RetryPolicy::BRIEF;
        }
        if self.url.scheme() == "oci" {
            let Some(layer) = Box::pin(self.artifact_layer()).await? else {
                return Ok((stored.entry.take(), "missing"));
            };
            read = layer;
        }
        let mut attempt = Attempt::default();
        let mut outcome = Box::pin(read.download(stored, patience, waiters, &mut attempt)).await;
        if outcome.is_err() && attempt.is_worth_repeating {
            outcome = Box::pin(read.download(stored, None, waiters, &mut attempt)).await;
        }
        match &outcome {
            Err(error @ UpstreamError::Unavailable { .. }) if stored.is_known() => {
                tracing::warn!(%error, "revalidation failed, serving the stored response");
                match stored.was_absent {
                    true => upstreams.note_failed_check(remote),
                    false => upstreams.note_failure(remote),
                }
            }
            Err(UpstreamError::Unavailable { .. }) if read.is_host_down() => {
                read.note_unreachable(waiters.mode).await;
            }
            _ if patience.is_some() => upstreams.note_success(remote),
            _ => {}
        }
        outcome
    }

    /// On a remote frontend, gives the waiters an entry whose row is about to be written.
    pub(crate) fn respond_early(&self, entry: &Cached, waiters: &Waiters) -> Option<Pending> {
        let id = self.remote.scope.entry_id(&self.key);
        let pending = self.upstreams.publish_early(id.clone(), entry)?;
        self.upstreams.recent.remove(&id);
        waiters.state.send_replace(FlightState {
            arriving: None,
            found: Some(Found::current(Some(entry.clone()))),
        });
        Some(pending)
    }

    async fn download(
        &self,
        stored: &mut Found,
        patience: Option<Duration>,
        waiters: &Waiters,
        attempt: &mut Attempt,
    ) -> Labelled {
        let answer = self.ask_or_serve_stale(stored, patience, waiters).await?;
        self.note_reachable(waiters.mode);
        let response = match (answer, &stored.entry) {
            (Answer::Content(response), _) => response,
            (_, None) if stored.was_absent => return Ok((None, "missing")),
            (_, None) => {
                if self.upstreams.registry.state.reads.is_remote() {
                    waiters
                        .state
                        .send_modify(|it| it.found = Some(Found::current(None)));
                }
                self.record_absence().await;
                return Ok((None, "missing"));
            }
            (Answer::Unchanged, Some(entry)) => return self.confirm(entry, None, waiters).await,
            (Answer::Missing, Some(entry)) => {
                return self
                    .confirm(entry, entry.removed.or(Some(self.now())), waiters)
                    .await;
            }
        };
        // The content exists now, even if its download fails. A maintenance page proves nothing.
        let is_page = crate::denial::has_type(&response, "text/html");
        attempt.guards_absence = stored.was_absent && self.fetch.is_marked;
        if !is_page && !attempt.guards_absence {
            self.end_absence(stored, waiters).await?;
        }
        let received =
            Box::pin(self.receive(*response, stored.entry.as_ref(), waiters, attempt)).await;
        if !is_page && !attempt.is_notice {
            self.end_absence(stored, waiters).await?;
        }
        Ok((Some(received?), "fetched"))
    }

    async fn end_absence(
        &self,
        stored: &mut Found,
        waiters: &Waiters,
    ) -> Result<(), UpstreamError> {
        if std::mem::take(&mut stored.was_absent) {
            waiters.state.send_modify(|it| it.found = None);
            self.forget_absence().await?;
        }
        Ok(())
    }

    /// Asks the upstream. If that takes longer than `patience`, the waiters get the stored response meanwhile.
    async fn ask_or_serve_stale(
        &self,
        stored: &Found,
        patience: Option<Duration>,
        waiters: &Waiters,
    ) -> Result<Answer, UpstreamError> {
        let (cached, start) = (stored.entry.as_ref(), tokio::time::Instant::now());
        let mut asking = Box::pin(self.ask(cached.is_some_and(|it| it.removed.is_none()), cached));
        let Some(patience) = patience else {
            return asking.await;
        };
        let answer = match timeout(patience, &mut asking).await {
            Ok(answer) => answer?,
            Err(_) => {
                self.upstreams.note_failure(&self.remote);
                let stale = stored
                    .clone()
                    .after(self.remote.failed("it is slow to respond"));
                waiters.state.send_modify(|it| it.found = Some(stale));
                asking.await?
            }
        };
        self.upstreams.note_latency(&self.remote, start.elapsed());
        Ok(answer)
    }

    /// Asks the upstream. A denial of content that it `has_served` is always a failure.
    async fn ask(
        &self,
        has_served: bool,
        cached: Option<&Cached>,
    ) -> Result<Answer, UpstreamError> {
        if let Some(entry) = cached.filter(|_| self.remote.is_container)
            && Box::pin(self.is_same_manifest(entry)).await?
        {
            return Ok(Answer::Unchanged);
        }
        let mut request = self.request(cached).await?;
        self.accept_gzip(&mut request);
        let Some(response) = self.exchange(request).await? else {
            if has_served || Box::pin(self.is_of_served_image()).await? {
                self.upstreams.note_refusal(&self.remote);
                return Err(self.remote.failed("it denies access to the image"));
            }
            Box::pin(self.check_login()).await?;
            self.check_anonymous_access().await?;
            Box::pin(self.check_access()).await?;
            return Ok(Answer::Missing);
        };
        let has_header = response.headers().contains_key(self.fetch.header);
        match response.status() {
            status if status == StatusCode::OK || status.is_success() && has_header => {
                self.note_served();
                return Ok(Answer::Content(Box::new(response)));
            }
            StatusCode::NOT_MODIFIED if cached.is_some() => {
                self.note_served();
                return Ok(Answer::Unchanged);
            }
            StatusCode::NOT_FOUND | StatusCode::GONE => {}
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN if !has_served => {
                let checked = Box::pin(self.check_denial(&response)).await;
                checked.inspect_err(|_| self.upstreams.note_refusal(&self.remote))?;
            }
            status => return Err(self.remote.failed(format!("it responded with {status}"))),
        }
        Box::pin(self.check_access()).await?;
        Ok(Answer::Missing)
    }

    /// Records that the upstream still has the cached content, or the time since which it lacks it.
    async fn confirm(
        &self,
        entry: &Cached,
        removed: Option<Timestamp>,
        waiters: &Waiters,
    ) -> Labelled {
        let mut entry = entry.clone();
        (entry.checked, entry.removed) = (self.now(), removed);
        let confirm = "UPDATE registry_cache SET checked = $1, removed = $2, source_url = coalesce(source_url, $3) \
             WHERE sha256 = $4";
        let (source, sha256) = (self.url.as_str(), &entry.checksums.sha256);
        let confirm = SqlBuilder::new(sql!(confirm, entry.checked, removed, source, sha256))
            .push_in("AND id", self.remote.scope.entry_ids(&self.key))
            .build();
        let _pending = self.respond_early(&entry, waiters);
        self.upstreams.registry.db.execute(confirm).await?;
        Ok((Some(entry), removed.map_or("revalidated", |_| "missing")))
    }
}
