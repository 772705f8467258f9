use std::sync::Arc;

use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, Uri, header};

use crate::request::Scheme;

/// The URL of this server's front page as the client sees it: scheme, authority and sub-path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BaseUrl(Arc<str>);

impl BaseUrl {
    pub(crate) fn new(url: Arc<str>) -> Self {
        Self(url)
    }

    /// Returns the configured URL, or else the one that the request was sent to.
    pub fn of(configured: Option<&str>, scheme: Scheme, uri: &Uri, headers: &HeaderMap) -> Self {
        if let Some(url) = configured {
            return Self(url.into());
        }
        let authority = request_authority(uri, headers);
        Self(format!("{}://{authority}", scheme.as_str()).into())
    }

    /// Returns the URL that [`Ingress`](super::Ingress) stored in the request.
    pub fn from_parts(parts: &Parts) -> Self {
        let stored = parts.extensions.get::<Self>().cloned();
        stored.unwrap_or_else(|| {
            let scheme = Scheme::of(&parts.extensions);
            Self::of(None, scheme, &parts.uri, &parts.headers)
        })
    }

    /// Returns the URL, without a trailing slash.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the URL without its sub-path.
    pub fn origin(&self) -> &str {
        let third_slash = self.0.match_indices('/').nth(2);
        third_slash.map_or(self.as_str(), |(at, _)| &self.0[..at])
    }

    /// Returns the path below which the server is published, such as `/git`; empty at the root.
    pub fn sub_path(&self) -> &str {
        &self.0[self.origin().len()..]
    }

    /// Whether browsers reach it over TLS.
    pub fn is_secure(&self) -> bool {
        self.0.starts_with("https:")
    }
}

/// Returns the authority that a request was sent to; `localhost` if it names no valid one.
pub(super) fn request_authority(uri: &Uri, headers: &HeaderMap) -> Authority {
    let host = || headers.get(header::HOST)?.to_str().ok();
    let text = uri.authority().map(Authority::as_str).or_else(host);
    let valid = text.and_then(parse_authority);
    valid.unwrap_or_else(|| Authority::from_static("localhost"))
}

/// Parses a host with an optional port.
pub(super) fn parse_authority(text: &str) -> Option<Authority> {
    text.parse().ok().filter(|_| !text.contains('@'))
}

/// Checks a sub-path and removes its trailing slash. A valid one needs no escaping in a URL, a
/// header or HTML, and does not hide the container registry.
pub(crate) fn parse_sub_path(text: &str) -> Option<String> {
    let path = text.trim_end_matches('/');
    let is_plain = |segment: &str| {
        let is_unreserved = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        !matches!(segment, "" | "." | "..") && segment.bytes().all(is_unreserved)
    };
    let is_valid = path.is_empty() || path.strip_prefix('/')?.split('/').all(is_plain);
    (is_valid && path != "/v2").then(|| path.to_owned())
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
