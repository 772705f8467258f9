//! Requests to a provider, through the outbound guard.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpRequest, Url};
use runtime::Runtime;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;

use crate::error::SsoError;
use crate::limits::{DOCUMENT_LIFE, PROVIDER_TIMEOUT, RESPONSE_BYTES};

/// The HTTP client of one provider. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ProviderHttp {
    client: HttpClient,
    pub(super) runtime: Runtime,
    /// The provider's description of itself, and its expiry.
    document: Arc<Mutex<Option<(String, Duration)>>>,
}

impl ProviderHttp {
    pub(crate) fn new(client: HttpClient, runtime: Runtime) -> Self {
        Self {
            client,
            runtime,
            document: Arc::default(),
        }
    }

    /// Sends a POST request, and returns the response of any status. Redirects are not followed,
    /// since the request has secrets.
    pub(super) async fn post(
        &self,
        url: &Url,
        headers: &[(HeaderName, &str)],
        body: String,
    ) -> Result<(StatusCode, Vec<u8>), SsoError> {
        let mut request = HttpRequest {
            body: body.into(),
            max_redirects: 0,
            ..limited(Method::POST, url.clone())
        };
        for (name, value) in headers {
            let value = HeaderValue::from_str(value).map_err(SsoError::provider(name.as_str()))?;
            request.headers.insert(name, value);
        }
        let response = self.client.send(request).await;
        let response = response.map_err(SsoError::provider(url.path()))?;
        let (status, body) = (response.status(), response.bytes().await);
        Ok((status, body.map_err(SsoError::provider(url.path()))?))
    }

    /// Returns the provider's discovery document or metadata, which is cached.
    pub(super) async fn document(&self, url: &Url) -> Result<String, SsoError> {
        let now = self.runtime.clock.monotonic();
        let cached = self.document.lock().await.clone();
        if let Some((text, _)) = cached.filter(|(_, until)| now < *until) {
            return Ok(text);
        }
        let text = String::from_utf8_lossy(&self.get(url, None).await?).into_owned();
        *self.document.lock().await = Some((text.clone(), now + DOCUMENT_LIFE));
        Ok(text)
    }

    /// Reads JSON, with an access token if one is given.
    pub(super) async fn json<T: DeserializeOwned>(
        &self,
        url: &Url,
        token: Option<&str>,
    ) -> Result<T, SsoError> {
        let body = self.get(url, token).await?;
        serde_json::from_slice(&body).map_err(SsoError::provider(url.path()))
    }

    async fn get(&self, url: &Url, token: Option<&str>) -> Result<Vec<u8>, SsoError> {
        let mut request = limited(Method::GET, url.clone());
        if let Some(token) = token {
            let value = HeaderValue::from_str(&format!("Bearer {token}"));
            let value = value.map_err(SsoError::provider("the access token"))?;
            request.headers.insert(header::AUTHORIZATION, value);
        }
        let response = self.client.send(request).await;
        let response = response.map_err(SsoError::provider(url.path()))?;
        if !response.status().is_success() {
            let (path, status) = (url.path(), response.status());
            return Err(SsoError::Provider(format!("{path}: status {status}")));
        }
        let body = response.bytes().await;
        body.map_err(SsoError::provider(url.path()))
    }
}

fn limited(method: Method, url: Url) -> HttpRequest {
    // GitHub refuses requests without a user agent.
    let agent = (header::USER_AGENT, HeaderValue::from_static("DevFlow-Code"));
    HttpRequest {
        headers: [agent].into_iter().collect(),
        timeout: Some(PROVIDER_TIMEOUT),
        max_response_bytes: RESPONSE_BYTES as u64,
        ..HttpRequest::new(method, url)
    }
}

/// Parses the setting `url`.
pub(super) fn parse_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).ok();
    url.filter(|url| matches!(url.scheme(), "http" | "https"))
        .ok_or_else(|| format!("url {text:?}: use the form https://id.example.org/path"))
}

/// Appends a path to a URL's own.
pub(super) fn below(base: &Url, path: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}/{path}", base.path().trim_end_matches('/')));
    url
}
