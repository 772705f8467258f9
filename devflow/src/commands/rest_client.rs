//! Requests to the forge's REST API.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use http::{HeaderValue, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpRequest, OutboundConfig, Proxies, Url};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::config::{environment, read_text};

/// A request that failed.
#[derive(Debug)]
pub(super) struct RequestError {
    /// `None` if there was no response.
    pub(super) status: Option<StatusCode>,
    message: String,
}

impl RequestError {
    pub(super) fn is_temporary(&self) -> bool {
        let is_busy = |it: StatusCode| it.is_server_error() || it == StatusCode::TOO_MANY_REQUESTS;
        self.status.is_none_or(is_busy)
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for RequestError {}

pub(super) fn read_token(path: &Path) -> anyhow::Result<String> {
    let text = read_text(path)?;
    anyhow::ensure!(!text.trim().is_empty(), "{} is empty", path.display());
    Ok(text.trim().to_owned())
}

#[derive(Clone)]
pub(super) struct Client {
    http: HttpClient,
    api: Url,
    authorization: HeaderValue,
}

impl Client {
    pub(super) fn new(
        url: &str,
        token_file: &Path,
        ca_file: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let http = HttpClient::new(&OutboundConfig {
            // The user of this command chooses the forge, which may be on any network.
            allow: "0.0.0.0/0, ::/0".parse().map_err(anyhow::Error::msg)?,
            ca_file: ca_file.map(Path::to_owned),
            timeout: Duration::from_secs(300),
            proxies: Proxies::from_variables(environment()),
        })?;
        let api = format!("{}/api/v1/", url.trim().trim_end_matches('/'));
        let api = Url::parse(&api)
            .ok()
            .filter(|it| matches!(it.scheme(), "http" | "https"));
        let authorization = format!("token {}", read_token(token_file)?).parse();
        Ok(Self {
            http,
            api: api.context("--url must start with https:// or http://")?,
            authorization: authorization.context("the token file must have one line")?,
        })
    }

    /// Returns a client of another API with the same token. `api` may be relative to `/api/v1/`.
    pub(super) fn at(&self, api: &str) -> anyhow::Result<Self> {
        Ok(Self {
            api: self.api.join(api)?,
            ..self.clone()
        })
    }

    /// Sends a request below `/api/v1`, with a body unless that is null.
    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &Value,
    ) -> Result<T, RequestError> {
        let unreachable = |error: &dyn fmt::Display| RequestError {
            status: None,
            message: format!("cannot reach {}: {error}", self.api),
        };
        let mut request =
            HttpRequest::new(method, self.api.join(path).map_err(|it| unreachable(&it))?);
        // A redirect would turn a POST into a GET, or carry the source's token elsewhere.
        request.max_redirects = 0;
        request
            .headers
            .insert(header::AUTHORIZATION, self.authorization.clone());
        if !body.is_null() {
            request.headers.insert(
                header::CONTENT_TYPE,
                HeaderValue::from_static("application/json"),
            );
            request.body = body.to_string().into();
        }
        let response = Box::pin(self.http.send(request))
            .await
            .map_err(|it| unreachable(&it))?;
        let status = response.status();
        let bytes = response.bytes().await.map_err(|it| unreachable(&it))?;
        let json: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let message = match json["errors"][0]["message"]
            .as_str()
            .or(json["message"].as_str())
        {
            Some(message) if status == StatusCode::UNAUTHORIZED => {
                format!("--token-file: {message}")
            }
            Some(message) => message.to_owned(),
            None => format!(
                "unexpected response from {} ({status}); check --url",
                self.api
            ),
        };
        let parsed = serde_json::from_value(json)
            .ok()
            .filter(|_| status.is_success());
        let status = Some(status);
        parsed.ok_or(RequestError { status, message })
    }

    /// Returns the value of `--owner`, or else the token's user.
    pub(super) async fn owner(&self, given: Option<&str>) -> anyhow::Result<String> {
        if let Some(owner) = given {
            return Ok(owner.trim().to_owned());
        }
        let user: Value = self.send(Method::GET, "user", &Value::Null).await?;
        Ok(user["login"]
            .as_str()
            .context("name the owner with --owner")?
            .to_owned())
    }
}
