use std::sync::Arc;

use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, Uri, header};

use crate::request::Scheme;

/// `scheme://authority` as the client sees this server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BaseUrl(Arc<str>);

impl BaseUrl {
    /// Returns the configured URL, or else the one that the request was sent to.
    pub fn of(configured: Option<&str>, scheme: Scheme, uri: &Uri, headers: &HeaderMap) -> Self {
        if let Some(url) = configured {
            return Self(url.into());
        }
        let host = headers
            .get(header::HOST)
            .and_then(|host| host.to_str().ok());
        let authority = uri.authority().map(Authority::as_str).or(host);
        let valid = authority
            .and_then(|text| text.parse::<Authority>().ok())
            .filter(|authority| !authority.as_str().contains('@'));
        let authority = valid.as_ref().map_or("localhost", Authority::as_str);
        Self(format!("{}://{authority}", scheme.as_str()).into())
    }

    /// Returns the URL that `observe` stored in the request.
    pub fn from_parts(parts: &Parts) -> Self {
        let noted = parts.extensions.get::<Self>().cloned();
        noted.unwrap_or_else(|| {
            let scheme = Scheme::of(&parts.extensions);
            Self::of(None, scheme, &parts.uri, &parts.headers)
        })
    }

    /// Returns the URL, without a trailing slash.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether browsers reach it over TLS.
    pub fn is_secure(&self) -> bool {
        self.0.starts_with("https:")
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, Uri, header};

    use super::BaseUrl;
    use crate::request::Scheme;

    #[test]
    fn the_configured_address_goes_before_the_requests() {
        let uri = Uri::from_static("/a/b");
        let host = |host: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::HOST, HeaderValue::from_static(host));
            headers
        };
        let of = |configured, headers: &HeaderMap| {
            let base = BaseUrl::of(configured, Scheme::Http, &uri, headers);
            base.0.to_string()
        };
        assert_eq!(of(None, &host("example.org:81")), "http://example.org:81");
        assert_eq!(of(None, &HeaderMap::new()), "http://localhost");
        assert_eq!(of(None, &host("a\"><script>")), "http://localhost");
        assert_eq!(of(None, &host("user@evil")), "http://localhost");
        assert_eq!(of(Some("https://x"), &host("example.org")), "https://x");
        let over_tls = BaseUrl::of(None, Scheme::Https, &uri, &host("example.org"));
        assert_eq!(over_tls.as_str(), "https://example.org");
        assert!(over_tls.is_secure());
    }
}
