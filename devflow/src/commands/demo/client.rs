//! Requests to the REST API of the site that gets the sample.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpRequest, OutboundConfig, Proxies, Url};
use serde_json::Value;

use crate::config::environment;

const TIMEOUT: Duration = Duration::from_secs(120);

/// A client with credentials. Paths are below `/api/v1`, unless they start with a slash.
#[derive(Clone)]
pub(super) struct Client {
    http: HttpClient,
    url: String,
    headers: HeaderMap,
}

impl Client {
    /// Creates an anonymous client, which uses the environment's proxy except for this machine.
    pub(super) fn new(url: &str, ca_file: Option<&Path>) -> anyhow::Result<Self> {
        let url = url.trim().trim_end_matches('/');
        let parsed = Url::parse(url).ok();
        let parsed = parsed.filter(|it| matches!(it.scheme(), "http" | "https"));
        let parsed = parsed.context("--url must start with https:// or http://")?;
        let http = HttpClient::new(&OutboundConfig {
            // The user of this command chooses the site, which may be on any network.
            allow: "0.0.0.0/0, ::/0".parse().map_err(anyhow::Error::msg)?,
            ca_file: ca_file.map(Path::to_owned),
            timeout: TIMEOUT,
            proxies: match parsed.host_str() {
                Some("localhost" | "127.0.0.1" | "[::1]") => Proxies::default(),
                _ => Proxies::from_variables(environment()),
            },
        })?;
        Ok(Self {
            http,
            url: url.to_owned(),
            headers: HeaderMap::new(),
        })
    }

    /// Returns the site's address, without a slash at its end.
    pub(super) fn url(&self) -> &str {
        &self.url
    }

    pub(super) fn with_token(&self, token: &str) -> anyhow::Result<Self> {
        let value = HeaderValue::from_str(&format!("token {token}")).ok();
        let value = value.filter(|_| !token.is_empty());
        let value = value.context("the token file must have one line with the token")?;
        Ok(self.with_header("authorization", value))
    }

    pub(super) fn with_password(&self, user: &str, password: &str) -> anyhow::Result<Self> {
        let value = format!("Basic {}", STANDARD.encode(format!("{user}:{password}")));
        Ok(self.with_header("authorization", HeaderValue::from_str(&value)?))
    }

    /// Returns a client through which an administrator acts as another user.
    pub(super) fn acting_as(&self, user: &'static str) -> Self {
        self.with_header("sudo", HeaderValue::from_static(user))
    }

    fn with_header(&self, name: &'static str, value: HeaderValue) -> Self {
        let mut client = self.clone();
        client.headers.insert(name, value);
        client
    }

    /// Sends a request, with a body unless that is null. Returns `None` for the status `tolerated`.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        body: Value,
        tolerated: Option<StatusCode>,
    ) -> anyhow::Result<Option<Value>> {
        let prefix = if path.starts_with('/') {
            ""
        } else {
            "/api/v1/"
        };
        let url = format!("{}{prefix}{path}", self.url);
        let mut request = HttpRequest::new(method.clone(), Url::parse(&url)?);
        // A redirect would turn a POST into a GET, or lead from a former name to another account.
        request.max_redirects = 0;
        request.headers.extend(self.headers.clone());
        if !body.is_null() {
            let json = HeaderValue::from_static("application/json");
            request.headers.insert(header::CONTENT_TYPE, json);
            request.body = body.to_string().into();
        }
        let context = || format!("cannot reach {}", self.url);
        let response = Box::pin(self.http.send(request)).await;
        let response = response.with_context(context)?;
        let status = response.status();
        let bytes = response.bytes().await.with_context(context)?;
        let json: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        if Some(status) == tolerated {
            return Ok(None);
        }
        if status.is_success() && (bytes.is_empty() || !json.is_null()) {
            return Ok(Some(json));
        }
        let message = json["message"].as_str().or(json["error"].as_str());
        let message = message.unwrap_or("unexpected response; check the site's address");
        bail!("{method} {url}: {message} ({status})")
    }

    /// Sends a request that must succeed.
    pub(super) async fn call(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let response = Box::pin(self.send(method, path, body, None)).await?;
        Ok(response.unwrap_or_default())
    }

    pub(super) async fn get(&self, path: &str) -> anyhow::Result<Value> {
        self.call(Method::GET, path, Value::Null).await
    }

    pub(super) async fn post(&self, path: &str, body: Value) -> anyhow::Result<Value> {
        self.call(Method::POST, path, body).await
    }

    /// Sends a request without a body. Returns `None` if its target does not exist.
    pub(super) async fn call_if_exists(
        &self,
        method: Method,
        path: &str,
    ) -> anyhow::Result<Option<Value>> {
        Box::pin(self.send(method, path, Value::Null, Some(StatusCode::NOT_FOUND))).await
    }

    pub(super) async fn exists(&self, path: &str) -> anyhow::Result<bool> {
        Ok(self.call_if_exists(Method::GET, path).await?.is_some())
    }

    /// Returns the item of a list that has the body's value of `key`, and creates it if there is none.
    pub(super) async fn find_or_create(
        &self,
        path: &str,
        key: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let list = self.get(&format!("{path}?state=all&limit=50")).await?;
        match items(&list).iter().find(|item| item[key] == body[key]) {
            Some(item) => Ok(item.clone()),
            None => self.post(path, body).await,
        }
    }
}

/// Returns the elements of a JSON array, and nothing for any other value.
pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
