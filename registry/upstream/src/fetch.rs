//! One read through a remote: revalidation, and stale content while the upstream is down.

use std::sync::Arc;

use http::StatusCode;
use platform_db::sql;
use platform_outbound::HttpResponse;
use runtime::Timestamp;
use tokio::time::timeout;
use url::Url;

use crate::flight::{FlightState, Found, Mode, Waiters};
use crate::limits::{FAILURE_PAUSE, RECENT_PERIOD};
use crate::pending::Pending;
use crate::receive::Attempt;
use crate::{Cached, Fetch, Freshness, Remote, UpstreamError, Upstreams};

/// An entry, and the `result` label of the metric.
type Labelled = Result<(Option<Cached>, &'static str), UpstreamError>;

/// One read through a remote.
#[derive(Clone)]
pub(crate) struct Read {
    pub(crate) upstreams: Arc<Upstreams>,
    pub(crate) remote: Remote,
    pub(crate) fetch: Fetch,
    pub(crate) url: Url,
    pub(crate) key: String,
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
        })
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.upstreams.registry.db.now()
    }

    /// Returns the time until which a result is used without asking the database.
    pub(crate) fn valid_until(&self, entry: Option<&Cached>) -> Timestamp {
        let (limit, max_age) = (self.now().plus(RECENT_PERIOD), self.remote.max_age());
        match entry {
            Some(entry) if self.is_final(entry) => limit,
            Some(entry) => limit.min(entry.checked.plus(max_age)),
            None => limit.min(self.now().plus(max_age)),
        }
    }

    /// Whether an entry is never revalidated.
    fn is_final(&self, entry: &Cached) -> bool {
        self.fetch.freshness == Freshness::Immutable
            && (entry.removed.is_none() || self.fetch.keeps_removed)
    }

    /// Whether an entry is served without asking the upstream.
    pub(crate) fn is_fresh(&self, entry: &Cached, mode: Mode) -> bool {
        self.is_final(entry)
            || match mode {
                Mode::Force(since) => entry.checked > since,
                _ => self.now() < entry.checked.plus(self.remote.max_age()),
            }
    }

    /// Returns the result and the `result` label of the metric.
    pub(crate) async fn run(&self, waiters: &Waiters) -> (Found, &'static str) {
        let (upstreams, remote) = (&self.upstreams, &self.remote);
        let cached = match upstreams.cached(&remote.scope, &self.key).await {
            Ok(cached) => cached.filter(|entry| self.fetch.accepts(entry)),
            Err(error) => return (Found::failed(None, error), "failed"),
        };
        if let Some(entry) = &cached {
            self.note_source(entry, waiters.mode).await;
            if self.is_fresh(entry, waiters.mode) {
                return (Found::current(cached), "hit");
            }
            if upstreams
                .failing
                .get(&remote.id)
                .is_some_and(|until| self.now() < until)
            {
                let failure = remote.failed("a request to it has just failed");
                return (Found::failed(cached, failure), "stale");
            }
        }
        let layer = match self.url.scheme() {
            "oci" => match Box::pin(self.artifact_layer()).await {
                Ok(None) => return (Found::current(cached), "missing"),
                Ok(layer) => layer,
                Err(error) => return (Found::failed(cached, error), "failed"),
            },
            _ => None,
        };
        let (read, mut attempt) = (layer.as_ref().unwrap_or(self), Attempt::default());
        let mut outcome = Box::pin(read.download(cached.as_ref(), waiters, &mut attempt)).await;
        if outcome.is_err() && attempt.is_worth_repeating {
            outcome = Box::pin(read.download(cached.as_ref(), waiters, &mut attempt)).await;
        }
        match outcome {
            Ok((entry, result)) => (Found::current(entry), result),
            Err(error) if error.is_full() => (Found::failed(cached, error), "relayed"),
            Err(error) if cached.is_some() => {
                tracing::warn!(%error, "revalidation failed, serving cached content");
                self.pause_revalidation();
                (Found::failed(cached, error), "stale")
            }
            Err(error) => (Found::failed(None, error), "failed"),
        }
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

    fn pause_revalidation(&self) {
        let until = self.now().plus(FAILURE_PAUSE);
        self.upstreams.failing.insert(self.remote.id, until);
    }

    async fn download(
        &self,
        cached: Option<&Cached>,
        waiters: &Waiters,
        attempt: &mut Attempt,
    ) -> Labelled {
        let response = match (self.ask_or_serve_stale(cached, waiters).await?, cached) {
            (Answer::Content(response), _) => response,
            (_, None) => return Ok((None, "missing")),
            (Answer::Unchanged, Some(entry)) => return self.confirm(entry, None, waiters).await,
            (Answer::Missing, Some(entry)) => {
                return self
                    .confirm(entry, entry.removed.or(Some(self.now())), waiters)
                    .await;
            }
        };
        let entry = Box::pin(self.receive(*response, cached, waiters, attempt)).await?;
        Ok((Some(entry), "fetched"))
    }

    /// Asks the upstream. If it is slow to respond, the waiters get the cached copy meanwhile.
    async fn ask_or_serve_stale(
        &self,
        cached: Option<&Cached>,
        waiters: &Waiters,
    ) -> Result<Answer, UpstreamError> {
        let mut asking = Box::pin(self.ask(cached.is_some_and(|it| it.removed.is_none()), cached));
        if cached.is_some() {
            let limit = self.upstreams.http.timeout();
            if let Ok(answer) = timeout(limit, &mut asking).await {
                return answer;
            }
            self.pause_revalidation();
            let failure = self.remote.failed(format!("no response within {limit:?}"));
            let stale = Found::failed(cached.cloned(), failure);
            waiters.state.send_modify(|it| it.found = Some(stale));
        }
        asking.await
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
            Box::pin(self.check_access()).await?;
            return Ok(Answer::Missing);
        };
        let has_header = response.headers().contains_key(self.fetch.header);
        match response.status() {
            status if status == StatusCode::OK || status.is_success() && has_header => {
                return Ok(Answer::Content(Box::new(response)));
            }
            StatusCode::NOT_MODIFIED if cached.is_some() => return Ok(Answer::Unchanged),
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
        let (id, mut entry) = (self.remote.scope.entry_id(&self.key), entry.clone());
        (entry.checked, entry.removed) = (self.now(), removed);
        let confirm =
            "UPDATE registry_cache SET checked = $1, removed = $2 WHERE id = $3 AND sha256 = $4";
        let confirm = sql!(confirm, entry.checked, removed, id, entry.checksums.sha256);
        let _pending = self.respond_early(&entry, waiters);
        self.upstreams.registry.db.execute(confirm).await?;
        Ok((Some(entry), removed.map_or("revalidated", |_| "missing")))
    }
}
