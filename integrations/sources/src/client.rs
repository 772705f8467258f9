//! Requests to a source, and the meaning of its refusals.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use http::{HeaderMap, HeaderValue, Method, header};
use platform_outbound::{
    DEFAULT_PAUSE, HttpClient, HttpRequest, HttpResponse, Transient, TransientKind, Url,
    quota_reset,
};
use runtime::{Runtime, Timestamp};
use serde_json::Value;

use crate::error::{Result, SourceError};
use crate::json::Fields;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(3600);
/// The largest page of JSON.
pub(crate) const RESPONSE_BYTES: u64 = 64 << 20;
/// The most characters that are quoted of a source's error message.
const MESSAGE_CHARS: usize = 300;

/// An authenticated client for one API.
#[derive(Debug)]
pub(crate) struct Client {
    http: HttpClient,
    runtime: Runtime,
    authorization: Option<HeaderValue>,
    /// The same credentials as a user name and a password, as package clients send them.
    pub(crate) basic: Option<HeaderValue>,
    /// The end of the rate limit in milliseconds, once a response has said that no request is left.
    blocked_until: AtomicU64,
}

impl Client {
    pub(crate) fn new(
        http: HttpClient,
        runtime: Runtime,
        authorization: Option<String>,
        basic: Option<String>,
    ) -> Result<Self> {
        let invalid = |_| SourceError::Refused("the token contains a control character".to_owned());
        let header = |text: String| -> Result<HeaderValue> {
            let mut value = HeaderValue::try_from(text).map_err(invalid)?;
            value.set_sensitive(true);
            Ok(value)
        };
        Ok(Self {
            http,
            runtime,
            authorization: authorization.map(header).transpose()?,
            basic: basic.map(header).transpose()?,
            blocked_until: AtomicU64::new(0),
        })
    }

    /// Reads a JSON document.
    pub(crate) async fn get(&self, url: &str) -> Result<(Value, HeaderMap)> {
        self.read_json(self.json_request(url)?).await
    }

    pub(crate) async fn read_json(&self, request: HttpRequest) -> Result<(Value, HeaderMap)> {
        let path = request.url.path().to_owned();
        let response = Box::pin(self.send(request)).await?;
        let headers = response.headers().clone();
        let json = serde_json::from_slice(&response.bytes().await?);
        let json = json.map_err(|_| SourceError::Malformed(format!("{path} is not JSON")))?;
        Ok((json, headers))
    }

    /// Starts the download of a file. The caller limits its size.
    pub(crate) async fn download(&self, url: &str) -> Result<HttpResponse> {
        self.send(self.file_request(url, "application/octet-stream")?)
            .await
    }

    pub(crate) fn json_request(&self, url: &str) -> Result<HttpRequest> {
        let mut request = self.request(url, "application/json")?;
        (request.timeout, request.max_response_bytes) = (Some(REQUEST_TIMEOUT), RESPONSE_BYTES);
        Ok(request)
    }

    pub(crate) fn file_request(&self, url: &str, accept: &'static str) -> Result<HttpRequest> {
        let mut request = self.request(url, accept)?;
        (request.timeout, request.max_response_bytes) = (Some(DOWNLOAD_TIMEOUT), u64::MAX);
        Ok(request)
    }

    pub(crate) fn use_basic(&self, request: &mut HttpRequest) {
        if let Some(value) = &self.basic {
            request.headers.insert(header::AUTHORIZATION, value.clone());
        }
    }

    fn request(&self, url: &str, accept: &'static str) -> Result<HttpRequest> {
        let url = Url::parse(url).map_err(|error| SourceError::Address(error.to_string()))?;
        let mut request = HttpRequest::new(Method::GET, url);
        let headers = &mut request.headers;
        headers.insert(header::ACCEPT, HeaderValue::from_static(accept));
        headers.insert(
            header::USER_AGENT,
            HeaderValue::from_static("devflow-import"),
        );
        if let Some(value) = &self.authorization {
            headers.insert(header::AUTHORIZATION, value.clone());
        }
        Ok(request)
    }

    pub(crate) async fn send(&self, request: HttpRequest) -> Result<HttpResponse> {
        let path = request.url.path().to_owned();
        let response = self.send_unchecked(request).await?;
        Box::pin(self.check(response, &path)).await
    }

    /// Sends a request and returns a response of any status.
    pub(crate) async fn send_unchecked(&self, request: HttpRequest) -> Result<HttpResponse> {
        let blocked_until = Timestamp(self.blocked_until.load(Ordering::Relaxed));
        if self.runtime.clock.now() < blocked_until {
            return Err(SourceError::RateLimited(blocked_until));
        }
        Ok(Box::pin(self.http.send(request)).await?)
    }

    /// Turns a refusal into an error, and notes an exhausted rate limit.
    pub(crate) async fn check(&self, response: HttpResponse, path: &str) -> Result<HttpResponse> {
        let (status, headers) = (response.status(), response.headers());
        let now = self.runtime.clock.now();
        // The extra second covers the rounding of the source's clock.
        let end_of = |pause: Duration| now.plus(pause + Duration::from_secs(1));
        if status.is_success() {
            if let Some(pause) = quota_reset(headers, now) {
                self.blocked_until
                    .store(end_of(pause).millis(), Ordering::Relaxed);
            }
            return Ok(response);
        }
        let transient = Transient::of_response(status, headers, now);
        let until = end_of(transient.and_then(|it| it.pause).unwrap_or(DEFAULT_PAUSE));
        let message = message_of(response).await;
        // GitHub names its secondary limits only in the message.
        if transient.is_some_and(|it| it.kind == TransientKind::RateLimited)
            || status == 403 && message.to_lowercase().contains("rate limit")
        {
            return Err(SourceError::RateLimited(until));
        }
        let refusal = format!("the source refused {path} ({status}{message})");
        Err(match status.as_u16() {
            401 => SourceError::Unauthorized(message),
            404 | 410 => SourceError::NotFound(path.to_owned()),
            405 | 422 => SourceError::Capped(refusal),
            _ if transient.is_some() || status.is_server_error() => {
                SourceError::Unavailable(format!("{status} for {path}"))
            }
            _ => SourceError::Refused(refusal),
        })
    }
}

pub(crate) fn number(headers: &HeaderMap, name: &str) -> Option<u64> {
    headers.get(name)?.to_str().ok()?.trim().parse().ok()
}

/// Returns `: ` and the message of an error response, or nothing.
async fn message_of(mut response: HttpResponse) -> String {
    let mut body = Vec::new();
    while body.len() < 16 << 10
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk);
    }
    let json: Value = serde_json::from_slice(&body).unwrap_or_default();
    let message = json.first_text(&[
        "/message",
        "/error/message",
        "/error_description",
        "/error",
        "/errors/0/message",
    ]);
    let printable = message.chars().filter(|it| !it.is_control());
    match String::from_iter(printable.take(MESSAGE_CHARS)) {
        message if message.is_empty() => message,
        message => format!(": {message}"),
    }
}

/// Moves a URL from a response to the origin of `own`, so that the credentials go nowhere else. It
/// also repairs the links of a server that does not know its public address.
pub(crate) fn on_origin(own: &str, url: &str) -> Result<String> {
    let invalid = || SourceError::Malformed("a link is not a URL".to_owned());
    let mut own = Url::parse(own).map_err(|_| invalid())?;
    let url = own.join(url).map_err(|_| invalid())?;
    own.set_path(url.path());
    own.set_query(url.query());
    Ok(own.into())
}
