//! The signing keys of issuers, by OpenID Connect discovery.

use std::net::IpAddr;
use std::sync::Arc;

use http::{HeaderValue, Method, header};
use platform_jwt::KeySet;
use platform_outbound::{HttpClient, HttpRequest, RetryPolicy, Url};
use quick_cache::sync::Cache;
use runtime::Runtime;
use serde_json::Value;

use crate::error::{Result, TrustError};

const CACHED_ISSUERS: usize = 256;
/// The time for which keys, or the failure to get them, are kept. It bounds the requests that forged tokens can cause.
const CACHE_SECONDS: u64 = 30;
const DOCUMENT_BYTES: u64 = 256 << 10;

/// Parses an address that uses TLS or is on this machine.
pub(crate) fn secure_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let is_local = url
        .host_str()?
        .parse::<IpAddr>()
        .is_ok_and(|it| it.is_loopback())
        || url.domain() == Some("localhost");
    (url.scheme() == "https" || is_local && url.scheme() == "http").then_some(url)
}

#[derive(Debug)]
pub(crate) struct Issuers {
    http: HttpClient,
    runtime: Runtime,
    keys: Cache<(String, u64), Option<Arc<KeySet>>>,
}

impl Issuers {
    pub(crate) fn new(http: HttpClient, runtime: Runtime) -> Self {
        Self {
            http,
            runtime,
            keys: Cache::new(CACHED_ISSUERS),
        }
    }

    /// Returns the keys of an issuer that a rule names.
    pub(crate) async fn keys(&self, issuer: &str) -> Result<Arc<KeySet>> {
        let key = (
            issuer.to_owned(),
            self.runtime.clock.now().seconds() / CACHE_SECONDS,
        );
        let fetch = async {
            let keys = self.discover(issuer).await.inspect_err(
                |error| tracing::warn!(issuer, %error, "the keys of an issuer cannot be read"),
            );
            Ok::<_, TrustError>(keys.ok().map(Arc::new))
        };
        self.keys
            .get_or_insert_async(&key, fetch)
            .await?
            .ok_or(TrustError::Issuer)
    }

    async fn discover(&self, issuer: &str) -> Result<KeySet, String> {
        let configuration = self
            .json(&format!("{issuer}/.well-known/openid-configuration"))
            .await?;
        if configuration["issuer"]
            .as_str()
            .map(|it| it.trim_end_matches('/'))
            != Some(issuer)
        {
            return Err("its configuration names another issuer".to_owned());
        }
        let keys = self
            .json(configuration["jwks_uri"].as_str().unwrap_or_default())
            .await?;
        serde_json::from_value(keys).map_err(|it| it.to_string())
    }

    async fn json(&self, url: &str) -> Result<Value, String> {
        let mut request = HttpRequest::new(
            Method::GET,
            secure_url(url).ok_or("its keys have no https address")?,
        );
        request.max_response_bytes = DOCUMENT_BYTES;
        request
            .headers
            .insert(header::USER_AGENT, HeaderValue::from_static("DevFlow-Code"));
        let response = self
            .http
            .send_with_retries(request, RetryPolicy::INTERACTIVE, &self.runtime)
            .await
            .map_err(|it| it.to_string())?;
        if !response.status().is_success() {
            return Err(format!("it responded with {}", response.status()));
        }
        serde_json::from_slice(&response.bytes().await.map_err(|it| it.to_string())?)
            .map_err(|it| it.to_string())
    }
}
