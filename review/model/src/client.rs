//! JSON requests to the model and to Hub, with retries.

use std::time::Duration;

use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderName, HeaderValue, Method, StatusCode};
use platform_outbound::{
    HttpClient, HttpError, HttpRequest, Password, RetryPolicy, Transient, Url,
};
use runtime::Runtime;
use serde_json::Value;

/// The largest response.
const RESPONSE_BYTES: u64 = 1 << 20;

/// The reason why a request failed. Users see the message, so it has neither addresses nor the response's text.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("did not respond in time")]
    Timeout,
    #[error("cannot be reached; the server's log has the cause")]
    Unreachable,
    #[error("responded with {status}{}", error_code(.body))]
    Status {
        status: StatusCode,
        body: String,
        is_transient: bool,
    },
    #[error("sent a malformed response")]
    Malformed,
}

/// Returns the provider's code of an error in parentheses, or nothing.
fn error_code(body: &str) -> String {
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    let code = ["code", "status", "type"]
        .iter()
        .find_map(|it| body["error"][it].as_str());
    let code = code
        .filter(|it| it.len() <= 40 && it.chars().all(|it| it.is_ascii_alphabetic() || it == '_'));
    code.map(|it| format!(" ({it})")).unwrap_or_default()
}

impl RequestError {
    /// Returns whether the same request may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unreachable
                | Self::Status {
                    is_transient: true,
                    ..
                }
        )
    }
}

impl From<HttpError> for RequestError {
    fn from(error: HttpError) -> Self {
        tracing::warn!(%error, "a request of an automated review failed");
        match error {
            HttpError::Timeout(_) => Self::Timeout,
            HttpError::TooLarge(_) => Self::Malformed,
            _ => Self::Unreachable,
        }
    }
}

/// One address that takes JSON.
#[derive(Clone, Debug)]
pub(crate) struct Endpoint {
    http: HttpClient,
    url: Url,
    authorization: Option<(HeaderName, HeaderValue)>,
    timeout: Duration,
}

impl Endpoint {
    /// Creates the endpoint at `path` below `base`, which keeps its query. Without a header, the token is
    /// a bearer token.
    pub(crate) fn new(
        http: &HttpClient,
        (base, path): (&str, &str),
        (header, token): (&str, Option<&Password>),
        timeout: Duration,
    ) -> Result<Self, String> {
        let mut url = Url::parse(base.trim()).map_err(|error| error.to_string())?;
        let prefix = url
            .path()
            .trim_end_matches('/')
            .trim_end_matches(path)
            .to_owned();
        url.set_path(&(prefix + path));
        http.check_url(&url).map_err(|error| error.to_string())?;
        let name = header.parse().unwrap_or(AUTHORIZATION);
        let scheme = if name == AUTHORIZATION { "Bearer " } else { "" };
        let header = token.map(|token| HeaderValue::try_from([scheme, token.0.trim()].concat()));
        let mut authorization = header
            .transpose()
            .map_err(|_| "its token has invalid characters")?;
        if let Some(value) = &mut authorization {
            value.set_sensitive(true);
        }
        Ok(Self {
            http: http.clone(),
            url,
            authorization: authorization.map(|value| (name, value)),
            timeout,
        })
    }

    /// Posts a value, again after a transient failure.
    pub(crate) async fn post(
        &self,
        runtime: &Runtime,
        body: &Value,
        policy: RetryPolicy,
    ) -> Result<Value, RequestError> {
        let mut request = HttpRequest::new(Method::POST, self.url.clone());
        request
            .headers
            .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        request.headers.extend(self.authorization.clone());
        request.body = body.to_string().into();
        (request.timeout, request.max_redirects) = (Some(self.timeout), 0);
        request.max_response_bytes = RESPONSE_BYTES;
        let mut retries = platform_outbound::Retries::new(policy);
        let (status, is_transient, bytes) = loop {
            let result = self.http.send(request.clone()).await;
            let mut failure = Transient::of(&result, runtime.clock.now());
            let result = match result {
                Ok(response) => Ok((response.status(), response.bytes().await?)),
                Err(error) => Err(error),
            };
            // A request above the quota of a minute gets 429 however long it waits.
            failure.take_if(|_| {
                result
                    .as_ref()
                    .is_ok_and(|it| crate::tokens::is_overflow(&String::from_utf8_lossy(&it.1)))
            });
            match failure {
                Some(failure) if retries.wait(failure, runtime).await => {}
                _ => break result.map(|it| (it.0, failure.is_some(), it.1))?,
            }
        };
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(|_| RequestError::Malformed);
        }
        let body = String::from_utf8_lossy(&bytes).into_owned();
        // The response to a wrong token may quote it.
        let logged = if status == StatusCode::UNAUTHORIZED {
            ""
        } else {
            &body
        };
        tracing::warn!(%status, body = scan_core::excerpt(logged, 300), "a request of an automated review failed");
        Err(RequestError::Status {
            status,
            body,
            is_transient,
        })
    }
}
