//! The settings of a stream, and their rules.

use std::net::IpAddr;

use http::{HeaderName, HeaderValue};
use platform_outbound::{HttpClient, Url};
use serde::Deserialize;
use utoipa::ToSchema;

use super::error::StreamError;
use super::format::Format;

const URL_BYTES: usize = 2048;
const HEADER_BYTES: usize = 100;
const SECRET_BYTES: usize = 4096;

/// The headers that describe the request or the connection.
const RESERVED_HEADERS: [&str; 11] = [
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "host",
    "keep-alive",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// The settings of an audit stream.
#[derive(Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct AuditStreamSettings {
    /// The collector's `https` address; `http` only on the loopback interface.
    pub(super) url: String,
    /// `ndjson` (the default), `json` or `splunk`.
    #[schema(value_type = String)]
    pub(super) format: Format,
    /// The header that carries the secret: `Authorization` by default, or empty for none.
    pub(super) header: String,
    /// The header's whole value. If it is empty, the stored one stays, but only for the same server.
    pub(super) secret: String,
}

impl Default for AuditStreamSettings {
    fn default() -> Self {
        Self {
            url: String::new(),
            format: Format::default(),
            header: "Authorization".to_owned(),
            secret: String::new(),
        }
    }
}

/// Settings that passed the checks.
pub(super) struct Checked<'a> {
    pub(super) url: String,
    pub(super) format: Format,
    pub(super) header: &'a str,
    /// The new secret, if one was given.
    pub(super) secret: Option<&'a str>,
}

/// Returns the scheme, host and port of an address. Its other parts may hold a secret.
pub(super) fn origin(url: &str) -> String {
    let origin = Url::parse(url).map(|url| url.origin().ascii_serialization());
    origin.unwrap_or_default()
}

fn require(is_met: bool, field: &'static str, rule: &str) -> Result<(), StreamError> {
    match is_met {
        true => Ok(()),
        false => Err(StreamError::Invalid(field, rule.to_owned())),
    }
}

fn check_url(text: &str, http: &HttpClient) -> Result<Url, StreamError> {
    let invalid = |rule: String| StreamError::Invalid("url", rule);
    let url = Url::parse(text).map_err(|error| invalid(format!("enter a whole URL ({error})")))?;
    let rule = format!("use at most {URL_BYTES} characters");
    require(url.as_str().len() <= URL_BYTES, "url", &rule)?;
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host.parse::<IpAddr>().is_ok_and(|it| it.is_loopback());
    require(
        url.scheme() == "https" || (url.scheme() == "http" && is_loopback),
        "url",
        "use https; plain http is only for a loopback address such as 127.0.0.1",
    )?;
    require(
        url.username().is_empty() && url.password().is_none(),
        "url",
        "put credentials into the secret, which is stored encrypted",
    )?;
    http.check_url(&url)
        .map_err(|error| invalid(error.to_string()))?;
    Ok(url)
}

impl AuditStreamSettings {
    /// Checks the settings. `secret_url` is the address for which a secret is stored, if there is one.
    pub(super) fn check(
        &self,
        http: &HttpClient,
        secret_url: Option<&str>,
    ) -> Result<Checked<'_>, StreamError> {
        let url = String::from(check_url(self.url.trim(), http)?);
        let (header, secret) = (self.header.trim(), self.secret.trim());
        if header.is_empty() {
            let rule = "name the header that carries the secret";
            require(secret.is_empty(), "header", rule)?;
        } else {
            let name = HeaderName::from_bytes(header.as_bytes());
            let is_free = name.is_ok_and(|name| !RESERVED_HEADERS.contains(&name.as_str()));
            let rule = "use the name of a header for credentials, such as Authorization";
            require(is_free && header.len() <= HEADER_BYTES, "header", rule)?;
            // A user who changes the address must not receive a secret that they do not know.
            let keeps_secret = secret_url.is_some_and(|old| origin(old) == origin(&url));
            let rule = "enter the secret for this server, or leave the header's name empty";
            require(keeps_secret || !secret.is_empty(), "secret", rule)?;
            let is_value = secret.is_ascii() && HeaderValue::from_str(secret).is_ok();
            let rule = format!("use at most {SECRET_BYTES} printable ASCII characters");
            require(is_value && secret.len() <= SECRET_BYTES, "secret", &rule)?;
        }
        Ok(Checked {
            url,
            format: self.format,
            header,
            secret: (!secret.is_empty()).then_some(secret),
        })
    }
}
