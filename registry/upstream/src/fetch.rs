//! Reading through a remote: single flight, revalidation, and stale content while it is down.

use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::Viewer;
use domain::quotas::QuotaKind;
use headers::{HeaderMapExt, IfModifiedSince, LastModified};
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::{BlobError, Expected};
use platform_db::{Failure, sql};
use platform_outbound::{HttpRequest, HttpResponse};
use registry_core::search_text;
use runtime::Timestamp;
use tokio::sync::watch;
use tokio::time::timeout;
use url::Url;

use crate::limits::{
    DOWNLOAD_TIMEOUT, FAILURE_PAUSE, MAX_FLIGHTS, MAX_OWNER_FLIGHTS, MAX_TEXT_BYTES, RECENT_PERIOD,
};
use crate::store::SECRET_KIND;
use crate::{Cached, Fetch, Freshness, Remote, UpstreamError, Upstreams};

type Outcome = Result<Option<Cached>, UpstreamError>;

/// A download that other requests for the same content wait for.
pub(crate) type Flight = watch::Receiver<Option<Outcome>>;

/// One read through a remote.
pub(crate) struct Read {
    pub(crate) upstreams: Arc<Upstreams>,
    pub(crate) remote: Remote,
    pub(crate) fetch: Fetch,
    pub(crate) url: Url,
    pub(crate) key: String,
}

/// Ends a flight when its task does, even by a panic.
struct FlightGuard(Arc<Upstreams>, String);

impl Drop for FlightGuard {
    fn drop(&mut self) {
        self.0.flights().remove(&self.1);
    }
}

impl Upstreams {
    /// Returns content from the cache, fetching or revalidating it if needed. `None` means that the
    /// upstream does not have it. The download continues if the caller goes away.
    #[boxed::future]
    pub async fn fetch(self: &Arc<Self>, remote: &Remote, fetch: &Fetch) -> Outcome {
        let (url, key) = fetch.locate(remote)?;
        let id = remote.scope.entry_id(&key);
        if let Some((entry, until)) = self.recent.get(&id)
            && self.registry.db.now() < until
            && entry.as_ref().is_none_or(|entry| fetch.accepts(entry))
        {
            self.metrics
                .record(entry.as_ref().map_or("missing", |_| "hit"));
            return Ok(entry);
        }
        let read = Read {
            upstreams: Arc::clone(self),
            remote: remote.clone(),
            fetch: fetch.clone(),
            url,
            key: key.clone(),
        };
        let mut flight = match self.join_flight(id, read) {
            Ok(flight) => flight,
            Err(overloaded) => {
                let cached = self.cached(&remote.scope, &key).await?;
                return cached
                    .filter(|it| fetch.accepts(it))
                    .map(Some)
                    .ok_or(overloaded);
            }
        };
        let outcome = flight
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|it| it.clone());
        outcome.unwrap_or_else(|| {
            Err(UpstreamError::Other(
                Failure::Unavailable,
                "the download was cancelled".to_owned(),
            ))
        })
    }

    /// Whether the cache has the content, however old.
    #[boxed::future]
    pub async fn is_cached(&self, remote: &Remote, fetch: &Fetch) -> Result<bool, UpstreamError> {
        let (_, key) = fetch.locate(remote)?;
        Ok(self.cached(&remote.scope, &key).await?.is_some())
    }

    fn flights(&self) -> MutexGuard<'_, std::collections::HashMap<String, Flight>> {
        self.flights.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn join_flight(self: &Arc<Self>, id: String, read: Read) -> Result<Flight, UpstreamError> {
        let owner = format!("{}/", read.remote.owner);
        let name = format!("{owner}{id} {:?}", read.fetch.expected);
        let (sender, flight) = watch::channel(None);
        {
            let mut flights = self.flights();
            if let Some(flight) = flights.get(&name) {
                return Ok(flight.clone());
            }
            let of_owner = flights.keys().filter(|it| it.starts_with(&owner)).count();
            if flights.len() >= MAX_FLIGHTS || of_owner >= MAX_OWNER_FLIGHTS {
                let message = "too many downloads from upstreams are running; try again";
                return Err(UpstreamError::Other(
                    Failure::Overloaded,
                    message.to_owned(),
                ));
            }
            flights.insert(name.clone(), flight.clone());
        }
        let guard = FlightGuard(Arc::clone(self), name);
        let task = async move {
            let (upstreams, outcome) = (&read.upstreams, read.run().await);
            upstreams
                .metrics
                .record(outcome.as_ref().map_or("failed", |(_, result)| result));
            if let Ok((entry, _)) = &outcome {
                upstreams
                    .recent
                    .insert(id, (entry.clone(), read.valid_until(entry.as_ref())));
            }
            drop(guard);
            sender.send_replace(Some(outcome.map(|(entry, _)| entry)));
        };
        self.registry
            .state
            .runtime
            .tasks
            .spawn("upstream download", Box::pin(task));
        Ok(flight)
    }
}

impl Read {
    pub(crate) fn now(&self) -> Timestamp {
        self.upstreams.registry.db.now()
    }

    /// Returns the time until which a result is used without asking the database.
    fn valid_until(&self, entry: Option<&Cached>) -> Timestamp {
        let (limit, max_age) = (self.now().plus(RECENT_PERIOD), self.remote.max_age());
        match (entry, self.fetch.freshness) {
            (Some(_), Freshness::Immutable) => limit,
            (Some(entry), Freshness::Revalidate) => limit.min(entry.checked.plus(max_age)),
            (None, _) => limit.min(self.now().plus(max_age)),
        }
    }

    /// Returns the content and the `result` label of the metric.
    async fn run(&self) -> Result<(Option<Cached>, &'static str), UpstreamError> {
        let (upstreams, remote) = (&self.upstreams, &self.remote);
        let cached = upstreams.cached(&remote.scope, &self.key).await?;
        let cached = cached.filter(|entry| self.fetch.accepts(entry));
        if let Some(entry) = &cached {
            if self.fetch.freshness == Freshness::Immutable
                || self.now() < entry.checked.plus(remote.max_age())
            {
                return Ok((cached, "hit"));
            }
            if upstreams
                .failing
                .get(&remote.id)
                .is_some_and(|until| self.now() < until)
            {
                return Ok((cached, "stale"));
            }
        }
        match Box::pin(self.download(cached.as_ref())).await {
            Err(error) if cached.is_some() => {
                tracing::warn!(%error, "revalidation failed, serving cached content");
                upstreams
                    .failing
                    .insert(remote.id, self.now().plus(FAILURE_PAUSE));
                Ok((cached, "stale"))
            }
            outcome => outcome,
        }
    }

    async fn download(
        &self,
        cached: Option<&Cached>,
    ) -> Result<(Option<Cached>, &'static str), UpstreamError> {
        let request = self.request(cached).await?;
        let response = match (self.remote.is_container, cached) {
            (false, _) => Some(self.send(request).await?),
            (true, Some(entry)) if self.is_same_manifest(entry).await? => {
                return self.confirm(entry).await;
            }
            (true, _) => self.send_to_registry(request).await?,
        };
        let Some(response) = response else {
            return match cached {
                Some(_) => Err(self.remote.failed("it denies access to the image")),
                None => Ok((None, "missing")),
            };
        };
        if let Some(value) = response.headers().get(self.fetch.header)
            && response.status().is_success()
        {
            let (upstreams, scope) = (&self.upstreams, &self.remote.scope);
            let content = value.as_bytes().to_vec().into();
            upstreams.cache_bytes(scope, &self.key, "", content).await?;
            return Ok((upstreams.cached(scope, &self.key).await?, "fetched"));
        }
        match (response.status(), cached) {
            (StatusCode::OK, _) => Ok((Some(self.receive(response, cached).await?), "fetched")),
            (StatusCode::NOT_MODIFIED, Some(entry)) => self.confirm(entry).await,
            (StatusCode::NOT_FOUND | StatusCode::GONE, _) => {
                // Withdrawn content must not come back during an outage.
                if cached.is_some() {
                    let id = self.remote.scope.entry_id(&self.key);
                    let remove = self.upstreams.remove_entries(&[id]);
                    self.upstreams.registry.db.execute(remove).await?;
                }
                Ok((None, "missing"))
            }
            (StatusCode::UNAUTHORIZED, None)
                if self.fetch.hides_missing && !self.remote.settings.has_password =>
            {
                Ok((None, "missing"))
            }
            (status, _) => Err(self.remote.failed(format!("it responded with {status}"))),
        }
    }

    /// Records that the upstream still has the cached content.
    async fn confirm(
        &self,
        entry: &Cached,
    ) -> Result<(Option<Cached>, &'static str), UpstreamError> {
        let (id, mut entry) = (self.remote.scope.entry_id(&self.key), entry.clone());
        entry.checked = self.now();
        let confirm = "UPDATE registry_cache SET checked = $1 WHERE id = $2 AND sha256 = $3";
        let confirm = sql!(confirm, entry.checked, id, entry.checksums.sha256);
        self.upstreams.registry.db.execute(confirm).await?;
        Ok((Some(entry), "revalidated"))
    }

    pub(crate) async fn request(
        &self,
        cached: Option<&Cached>,
    ) -> Result<HttpRequest, UpstreamError> {
        let mut request = HttpRequest::new(Method::GET, self.url.clone());
        request.timeout = Some(DOWNLOAD_TIMEOUT);
        request.max_response_bytes = self.upstreams.registry.config.max_file_bytes;
        // Credentials are for the upstream itself, not for other hosts that its indexes name.
        let is_upstream = self.url.origin() == self.remote.url("")?.origin();
        let authorization = if is_upstream {
            self.credentials().await?
        } else {
            None
        };
        for (name, value) in [
            (
                header::USER_AGENT,
                concat!("DevFlow-Code/", env!("CARGO_PKG_VERSION")),
            ),
            (header::ACCEPT, self.fetch.accept),
            (
                header::IF_NONE_MATCH,
                cached.map_or("", |entry| &entry.etag),
            ),
            (
                header::AUTHORIZATION,
                authorization.as_deref().unwrap_or_default(),
            ),
        ] {
            if let Some(value) = HeaderValue::from_str(value)
                .ok()
                .filter(|it| !it.is_empty())
            {
                request.headers.insert(name, value);
            }
        }
        if let Some(modified) = cached
            .filter(|it| it.etag.is_empty())
            .and_then(|it| it.modified)
        {
            let time = UNIX_EPOCH + Duration::from_secs(modified.seconds());
            request.headers.typed_insert(IfModifiedSince::from(time));
        }
        Ok(request)
    }

    /// Returns the remote's `Authorization` header.
    async fn credentials(&self) -> Result<Option<String>, UpstreamError> {
        let (secrets, settings) = (
            &self.upstreams.registry.state.forge.secrets,
            &self.remote.settings,
        );
        if !settings.has_password {
            return Ok(None);
        }
        let password = secrets.load(SECRET_KIND, self.remote.id.0).await?;
        // After a change, the password may be meant for another address.
        let unchanged = "SELECT id FROM registry_registries WHERE id = $1 AND updated = $2";
        let unchanged = sql!(unchanged, self.remote.id, self.remote.updated);
        let found: Option<i64> = self.upstreams.registry.db.fetch_optional(unchanged).await?;
        found.ok_or_else(|| {
            self.remote
                .failed("its settings changed during the request")
        })?;
        Ok(password.map(|password| match settings.username.as_str() {
            "" => format!("Bearer {password}"),
            name => format!("Basic {}", STANDARD.encode(format!("{name}:{password}"))),
        }))
    }

    pub(crate) async fn send(&self, request: HttpRequest) -> Result<HttpResponse, UpstreamError> {
        let http = &self.upstreams.http;
        let sent = timeout(http.timeout(), http.send(request)).await;
        let sent = sent.map_err(|_| {
            self.remote
                .failed(format!("no response within {:?}", http.timeout()))
        })?;
        sent.map_err(|error| self.remote.failed(error))
    }

    /// Stores a response's body. Nothing is cached unless all of it arrives with the expected hashes.
    async fn receive(
        &self,
        response: HttpResponse,
        cached: Option<&Cached>,
    ) -> Result<Cached, UpstreamError> {
        let (upstreams, scope) = (&self.upstreams, &self.remote.scope);
        let (headers, patience) = (response.headers().clone(), upstreams.http.timeout());
        let length = headers
            .typed_get::<headers::ContentLength>()
            .map(|length| length.0);
        self.charge(length.unwrap_or(0), false).await?;
        let body = futures_util::stream::try_unfold(response, move |mut response| async move {
            let chunk = timeout(patience, response.chunk()).await;
            let chunk = chunk.map_err(|_| "the download has stalled".to_owned())?;
            Ok::<_, String>(
                chunk
                    .map_err(|error| error.to_string())?
                    .map(|chunk| (chunk, response)),
            )
        });
        // Without a length, the quota can be checked only at the end.
        let config = &upstreams.registry.config;
        let limit = length.map_or(config.max_upload_bytes, |_| config.max_file_bytes);
        let options = scope.write_options(limit);
        let expected = Expected {
            size: length,
            ..Expected::default()
        };
        let staged = match upstreams
            .registry
            .state
            .forge
            .blobs
            .put(&options, &expected, body)
            .await
        {
            Err(BlobError::Body(cause)) => return Err(self.remote.failed(cause)),
            Err(error) if error.failure() == Failure::Invalid => {
                return Err(self.remote.failed(error));
            }
            staged => staged?,
        };
        let text = |name| {
            let value = headers
                .get(name)
                .and_then(|value: &HeaderValue| value.to_str().ok());
            search_text(
                value
                    .filter(|it| it.len() <= MAX_TEXT_BYTES)
                    .unwrap_or_default(),
            )
        };
        let modified = headers
            .typed_get::<LastModified>()
            .map(std::time::SystemTime::from);
        let modified = modified.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let mut entry = Cached {
            content_type: text(header::CONTENT_TYPE),
            etag: text(header::ETAG),
            modified: modified.map(|since| Timestamp(0).plus(since)),
            ..Cached::new(&staged, scope, self.now())
        };
        (entry.checksums.verify(&self.fetch.expected))
            .map_err(|cause| self.remote.failed(cause))?;
        match cached.filter(|old| old.checksums == entry.checksums) {
            Some(old) => entry.stored = old.stored,
            None => self.charge(staged.blob.size, true).await?,
        }
        upstreams.store(scope, &self.key, &staged, &entry).await?;
        Ok(entry)
    }

    /// Checks the owner's quota, and uses it up if the bytes are about to be stored.
    async fn charge(&self, bytes: u64, is_stored: bool) -> Result<(), UpstreamError> {
        let forge = &self.upstreams.registry.state.forge;
        let found = forge
            .organizations
            .follow_namespace_even_hidden(&Viewer::Anonymous, &self.remote.owner);
        let owner = found.await?.ok_or(UpstreamError::NotFound)?.owner;
        match is_stored {
            true => {
                forge
                    .quotas
                    .charge(&owner, QuotaKind::Packages, bytes)
                    .await?
            }
            false => {
                forge
                    .quotas
                    .check(&owner, QuotaKind::Packages, bytes)
                    .await?
            }
        }
        Ok(())
    }
}
