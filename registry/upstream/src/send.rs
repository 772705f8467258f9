//! Requests to an upstream: credentials, time limits, retries and `Retry-After`.
//!
//! Like the HTTP client's time limits, the waits here run on real time.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use headers::{Date, Header, HeaderMapExt, IfModifiedSince};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use platform_db::sql;
use platform_outbound::{HttpError, HttpRequest, HttpResponse};
use runtime::Timestamp;
use tokio::time::{sleep, timeout};

use crate::fetch::Read;
use crate::limits::{
    DEFAULT_IDLE_TIMEOUT, DEFAULT_RESPONSE_TIMEOUT, DOWNLOAD_TIMEOUT, FAILURE_PAUSE, MAX_REDIRECTS,
    MAX_RETRY_AFTER, MAX_RETRY_WAIT, RETRY_DELAYS,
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
    /// Builds the request, which is conditional if there is a cached copy.
    pub(crate) async fn request(
        &self,
        cached: Option<&Cached>,
    ) -> Result<HttpRequest, UpstreamError> {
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
        let mut patience = self.wait_for_pauses([&host, &resource]).await?;
        let mut limit = self.response_timeout();
        let mut delays = &RETRY_DELAYS[..];
        // During an outage, a build must not wait in full for each thing that the cache lacks.
        let is_down = || upstreams.down.get(&host) > Some(self.now());
        if is_down() {
            (limit, delays) = (limit.min(upstreams.http.timeout()), &delays[..1]);
        }
        let mut delays = delays.iter();
        let failed = loop {
            let Ok(sent) = timeout(limit, upstreams.http.send(request.clone())).await else {
                break Err(remote.failed(format!(
                    "no response within {limit:?}; see the remote's response_timeout_seconds"
                )));
            };
            let told = match &sent {
                Ok(response) if is_temporary(response.status()) => {
                    retry_after(response.status(), response.headers(), self.now())
                        .zip(Some(response.status()))
                }
                // Nothing listens, which a second is unlikely to change.
                Err(HttpError::Transport(cause)) if cause.contains("Connection refused") => {
                    delays.next_back();
                    None
                }
                Err(HttpError::Transport(_)) => None,
                _ => {
                    upstreams.down.remove(&host);
                    return sent.map_err(|error| remote.failed(error));
                }
            };
            if let Some((pause, status)) = told {
                let key = if status == StatusCode::TOO_MANY_REQUESTS {
                    &host
                } else {
                    &resource
                };
                upstreams
                    .paused
                    .insert(key.clone(), (self.now().plus(pause), status));
            }
            let Some(delay) = delays.next() else {
                break sent.map_err(|error| remote.failed(error));
            };
            drop(sent);
            if let Some((pause, status)) = told {
                self.wait_as_told(pause, status, &mut patience).await?;
            }
            self.back_off(*delay).await;
        };
        // Not extended, so that a host that is only slow gets its full time limit again.
        if !is_down() {
            upstreams.down.insert(host, self.now().plus(FAILURE_PAUSE));
        }
        failed
    }

    /// Waits between half and all of `delay`, so that requests that failed together do not return together.
    pub(crate) async fn back_off(&self, delay: Duration) {
        self.upstreams.metrics.retries.inc();
        let percent = 50 + self.upstreams.registry.state.runtime.random.below(50);
        sleep(delay * percent as u32 / 100).await;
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

    /// Waits for the pauses that earlier responses demanded. Returns the time that is left for more.
    async fn wait_for_pauses(&self, keys: [&String; 2]) -> Result<Duration, UpstreamError> {
        let mut patience = MAX_RETRY_WAIT;
        let [first, second] = keys.map(|key| self.upstreams.paused.get(key));
        if let Some((until, status)) = first.max(second) {
            self.wait_as_told(until.since(self.now()), status, &mut patience)
                .await?;
        }
        Ok(patience)
    }

    /// Waits for a pause that the upstream demands, or fails if clients would not wait that long.
    async fn wait_as_told(
        &self,
        pause: Duration,
        status: StatusCode,
        patience: &mut Duration,
    ) -> Result<(), UpstreamError> {
        *patience = patience.checked_sub(pause).ok_or_else(|| {
            let seconds = pause.as_secs().max(1);
            self.remote.failed(format!(
                "it responded with {status}; try again in {seconds} seconds"
            ))
        })?;
        if !pause.is_zero() {
            sleep(pause).await;
        }
        Ok(())
    }
}

/// Whether a status may pass. Those from 520 are Cloudflare's for a failure of the server behind it.
fn is_temporary(status: StatusCode) -> bool {
    matches!(status.as_u16(), 408 | 425 | 429 | 500 | 502..=504 | 520..=524)
}

/// Returns the pause in `Retry-After`, or in a header such as `RateLimit: "api";r=0;t=55`.
fn retry_after(status: StatusCode, headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let seconds = |text: &str| Duration::try_from_secs_f64(text.trim().parse().ok()?).ok();
    let pause = match headers.get(header::RETRY_AFTER) {
        Some(value) => seconds(value.to_str().ok()?).or_else(|| {
            let until = SystemTime::from(Date::decode(&mut std::iter::once(value)).ok()?);
            let now = UNIX_EPOCH + Duration::from_millis(now.millis());
            let sent = headers.typed_get::<Date>().map_or(now, SystemTime::from);
            until.duration_since(sent).ok()
        }),
        None if status == StatusCode::TOO_MANY_REQUESTS => {
            let mut parameters = headers.get("ratelimit")?.to_str().ok()?.split([';', ',']);
            parameters.find_map(|it| seconds(it.trim().strip_prefix("t=")?))
        }
        None => None,
    };
    pause.map(|pause| pause.min(MAX_RETRY_AFTER))
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, StatusCode};
    use runtime::Timestamp;

    use super::retry_after;

    #[test]
    fn a_pause_is_read_in_every_form_and_capped() {
        for (name, value, seconds) in [
            ("retry-after", "7", Some(7)),
            ("retry-after", "Thu, 01 Jan 1970 00:01:00 GMT", Some(50)),
            ("retry-after", "1700000000", Some(300)),
            ("retry-after", "-1", None),
            ("retry-after", "soon", None),
            ("ratelimit", "\"api\";r=0;t=55", Some(55)),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(name, value.parse().unwrap());
            let pause = retry_after(StatusCode::TOO_MANY_REQUESTS, &headers, Timestamp(10_000));
            assert_eq!(pause.map(|it| it.as_secs()), seconds, "{value}");
        }
    }
}
