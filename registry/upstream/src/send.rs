//! Requests to an upstream: credentials, time limits, retries and `Retry-After`.
//!
//! Like the HTTP client's time limits, the waits here run on real time.

use std::time::{Duration, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use headers::{HeaderMapExt, IfModifiedSince};
use http::{HeaderValue, Method, StatusCode, header};
use platform_db::sql;
use platform_outbound::{HttpRequest, HttpResponse, Retries, RetryPolicy, Transient};
use runtime::Timestamp;
use tokio::time::timeout;

use crate::fetch::Read;
use crate::limits::{
    DEFAULT_IDLE_TIMEOUT, DEFAULT_RESPONSE_TIMEOUT, DOWNLOAD_TIMEOUT, FAILURE_PAUSE, MAX_REDIRECTS,
    MAX_RETRY_AFTER,
};
use crate::store::SECRET_KIND;
use crate::{Cached, Remote, UpstreamError, Upstreams, ecr};

impl Upstreams {
    /// Returns a remote's `Authorization` header.
    pub(crate) async fn credentials(
        &self,
        remote: &Remote,
    ) -> Result<Option<String>, UpstreamError> {
        let (secrets, settings) = (&self.registry.state.forge.secrets, &remote.settings);
        if !settings.has_password {
            return Ok(None);
        }
        let password = secrets.load(SECRET_KIND, remote.id.0).await?;
        // After a change, the password may be meant for another address.
        let unchanged = "SELECT id FROM registry_registries WHERE id = $1 AND updated = $2";
        let unchanged = sql!(unchanged, remote.id, remote.updated);
        let found: Option<i64> = self.registry.db.fetch_optional(unchanged).await?;
        found.ok_or_else(|| remote.failed("its settings changed during the request"))?;
        let Some(password) = password else {
            return Ok(None);
        };
        if let Some(api) = ecr::Api::of(&remote.url("")?, &settings.username) {
            return Box::pin(self.ecr_credentials(remote, &api, &password))
                .await
                .map(Some);
        }
        Ok(Some(match settings.username.as_str() {
            "" => format!("Bearer {password}"),
            name => format!("Basic {}", STANDARD.encode(format!("{name}:{password}"))),
        }))
    }
}

impl Read {
    /// Builds the request, which is conditional if there is a cached copy. Every exchange with an upstream
    /// starts here, so this fails for an offline remote.
    pub(crate) async fn request(
        &self,
        cached: Option<&Cached>,
    ) -> Result<HttpRequest, UpstreamError> {
        self.remote.require_online()?;
        let mut request = HttpRequest::new(Method::GET, self.url.clone());
        request.timeout = Some(DOWNLOAD_TIMEOUT);
        request.max_redirects = MAX_REDIRECTS;
        request.max_response_bytes = self.upstreams.registry.config.max_file_bytes;
        // Credentials are for the upstream itself, not for other hosts that its indexes name.
        let authorization = match self.url.origin() == self.remote.url("")?.origin() {
            true => self.upstreams.credentials(&self.remote).await?,
            false => None,
        };
        let etag = cached.map_or("", |entry| &entry.etag);
        // Apache adds this suffix when it compresses, and then does not recognise the tag.
        let both = etag
            .strip_suffix("-gzip\"")
            .map(|start| format!("{etag}, {start}\""));
        for (name, value) in [
            (
                header::USER_AGENT,
                concat!("DevFlow-Code/", env!("CARGO_PKG_VERSION")),
            ),
            (header::ACCEPT, self.fetch.accept),
            (header::ACCEPT_ENCODING, "identity"),
            (header::IF_NONE_MATCH, both.as_deref().unwrap_or(etag)),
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

    /// Sends a request to any kind of upstream. `None` means that a container registry denies access.
    pub(crate) async fn exchange(
        &self,
        request: HttpRequest,
    ) -> Result<Option<HttpResponse>, UpstreamError> {
        match self.remote.is_container {
            true => Box::pin(self.send_to_registry(request)).await,
            false => self.send(request).await.map(Some),
        }
    }

    /// Returns the longest wait for a response to begin.
    pub(crate) fn response_timeout(&self) -> Duration {
        self.time_limit(
            self.remote.settings.response_timeout_seconds,
            DEFAULT_RESPONSE_TIMEOUT,
        )
    }

    /// Returns the longest wait for the next piece of a body.
    pub(crate) fn idle_timeout(&self) -> Duration {
        self.time_limit(
            self.remote.settings.idle_timeout_seconds,
            DEFAULT_IDLE_TIMEOUT,
        )
    }

    fn time_limit(&self, seconds: u32, default: Duration) -> Duration {
        match seconds {
            0 => default.max(self.upstreams.http.timeout()),
            seconds => Duration::from_secs(seconds.into()),
        }
    }

    /// Sends a request that has no effects, again if it fails in a way that may pass.
    #[boxed::future]
    pub(crate) async fn send(&self, request: HttpRequest) -> Result<HttpResponse, UpstreamError> {
        let (upstreams, remote) = (&self.upstreams, &self.remote);
        let (host, resource) = self.pause_keys(&request);
        // During an outage, a build must not wait in full for each thing that the cache lacks.
        let is_down = || upstreams.down.get(&host) > Some(self.now());
        let (limit, mut retries) = match is_down() {
            true => (
                self.response_timeout().min(upstreams.http.timeout()),
                Retries::new(RetryPolicy::BRIEF),
            ),
            false => (self.response_timeout(), Retries::new(self.retries)),
        };
        let pauses = [&host, &resource]
            .into_iter()
            .filter_map(|key| upstreams.paused.get(key));
        if let Some((until, status, kind)) =
            pauses.max_by_key(|it| it.0).filter(|it| it.0 > self.now())
        {
            let failure = Transient {
                kind,
                pause: Some(until.since(self.now())),
            };
            if !Retries::new(self.retries)
                .wait(failure, &upstreams.registry.state.runtime)
                .await
            {
                return Err(remote.busy(status, failure));
            }
        }
        let error = loop {
            let Ok(sent) = timeout(limit, upstreams.http.send(request.clone())).await else {
                break remote.failed(format!(
                    "no response within {limit:?}; see the remote's response_timeout_seconds"
                ));
            };
            let Some(mut failure) = Transient::of(&sent, self.now()) else {
                upstreams.down.remove(&host);
                return sent.map_err(|error| remote.failed(error));
            };
            let status = sent.map(|it| it.status());
            failure.pause = failure.pause.map(|it| it.min(MAX_RETRY_AFTER));
            if let (Some(pause), &Ok(status)) = (failure.pause, &status) {
                let key = if status == StatusCode::TOO_MANY_REQUESTS {
                    &host
                } else {
                    &resource
                };
                upstreams
                    .paused
                    .insert(key.clone(), (self.now().plus(pause), status, failure.kind));
            }
            if !self.back_off(&mut retries, failure).await {
                if status == Ok(StatusCode::FORBIDDEN) {
                    upstreams.note_refusal(remote);
                }
                break status.map_or_else(
                    |error| remote.failed(error),
                    |status| remote.busy(status, failure),
                );
            }
        };
        // Not extended, so that a host that is only slow gets its full time limit again.
        if !is_down() && self.retries != RetryPolicy::BRIEF {
            upstreams.down.insert(host, self.now().plus(FAILURE_PAUSE));
        }
        Err(error)
    }

    /// Whether a recent `GET` at this read's host has failed in spite of its retries.
    pub(crate) fn is_host_down(&self) -> bool {
        self.upstreams.down.get(&self.host_key()) > Some(self.now())
    }

    /// Returns the end of the pause that this read's host has demanded for `GET`.
    pub(crate) fn host_pause(&self) -> Option<Timestamp> {
        let (until, ..) = self.upstreams.paused.get(&self.host_key())?;
        (until > self.now()).then_some(until)
    }

    fn host_key(&self) -> String {
        self.pause_keys(&HttpRequest::new(Method::GET, self.url.clone()))
            .0
    }

    /// Waits before another attempt, or returns false if there is to be none.
    pub(crate) async fn back_off(&self, retries: &mut Retries, failure: Transient) -> bool {
        let is_repeated = retries
            .wait(failure, &self.upstreams.registry.state.runtime)
            .await;
        self.upstreams.metrics.retries.inc_by(is_repeated.into());
        is_repeated
    }

    /// Returns the keys of the requests that a rate limit covers, and of this request alone. Docker Hub
    /// limits only `GET` of manifests.
    fn pause_keys(&self, request: &HttpRequest) -> (String, String) {
        let (remote, url) = (&self.remote, &request.url);
        let is_manifest = remote.is_container && url.path().contains("/manifests/");
        let host = format!(
            "{} {} {} {} {is_manifest}",
            remote.id.0,
            remote.updated,
            request.method,
            url.authority()
        );
        let resource = remote.scope.entry_id(&format!("{host} {}", url.path()));
        (host, resource)
    }
}
