//! Translation between the addresses that clients use and the paths that routes match.
//!
//! Handlers work as if the server were at the root of its host. The sub-path is removed from each
//! request here, and added to redirects and cookies; the page layout adds it to links.

use std::net::IpAddr;
use std::sync::Arc;

use cookie::Cookie;
use http::header::Entry;
use http::{HeaderMap, HeaderValue, Request, Uri, header};

use crate::config::{CheckedConfig, Proxies};
use crate::request::base_url::request_authority;
use crate::request::forwarded::Forwarded;
use crate::request::{BaseUrl, Peer, Scheme};

/// The container registry's paths. Its clients cannot use a sub-path, and slashes matter there.
const REGISTRY: &str = "/v2";

/// The REST API's paths. Many of its clients do not follow redirects.
const REST: &str = "/api/v1";

/// Prepares requests for routing, and responses for the client. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Ingress {
    proxies: Proxies,
    public_url: Option<Arc<str>>,
}

impl Ingress {
    /// Takes the trusted proxies and the public URL from the settings.
    pub fn new(config: &CheckedConfig) -> Self {
        Self {
            proxies: config.proxies.clone(),
            public_url: config.public_url.as_deref().map(Arc::from),
        }
    }

    /// Returns the same, but ignoring all forwarding headers.
    #[must_use]
    pub fn without_proxies(self) -> Self {
        Self {
            proxies: Proxies::default(),
            ..self
        }
    }

    /// Returns whether the address is a trusted proxy.
    pub fn is_proxy(&self, address: IpAddr) -> bool {
        self.proxies.includes(address)
    }

    /// Normalizes the path of a request that came over this connection, and stores the client's
    /// [`Peer`], [`Scheme`] and [`BaseUrl`] in its extensions.
    pub fn receive<B>(&self, (peer, scheme): (Peer, Scheme), request: &mut Request<B>) -> BaseUrl {
        let forwarded = match self.is_proxy(peer.0) {
            true => Forwarded::parse(request.headers(), &self.proxies),
            false => Forwarded::default(),
        };
        let peer = forwarded.client.map_or(peer, Peer);
        let scheme = forwarded.scheme.unwrap_or(scheme);
        let base = match &self.public_url {
            Some(url) => BaseUrl::new(Arc::clone(url)),
            None => client_url(scheme, forwarded, request),
        };
        if let Some(uri) = normalize(request.uri(), base.sub_path()) {
            *request.uri_mut() = uri;
        }
        let extensions = request.extensions_mut();
        extensions.insert(peer);
        extensions.insert(scheme);
        extensions.insert(base.clone());
        base
    }

    /// Adds the sub-path to a response's redirect and cookies.
    pub fn respond(base: &BaseUrl, headers: &mut HeaderMap) {
        let sub_path = base.sub_path();
        // The other frontend has added it to a relayed response.
        if sub_path.is_empty() || headers.contains_key(super::RELAYED_HEADER) {
            return;
        }
        rewrite(headers.entry(header::LOCATION), |target| {
            let is_local = target.starts_with('/') && !target.starts_with("//");
            (is_local && below(target, REGISTRY).is_none()).then(|| format!("{sub_path}{target}"))
        });
        rewrite(headers.entry(header::SET_COOKIE), |text| {
            let mut cookie = Cookie::parse(text).ok()?;
            let path = format!("{sub_path}{}", cookie.path()?.trim_end_matches('/'));
            cookie.set_path(path);
            Some(cookie.to_string())
        });
    }
}

/// Returns the base URL that the client used, according to the proxy and the request.
fn client_url<B>(scheme: Scheme, forwarded: Forwarded, request: &Request<B>) -> BaseUrl {
    let own_host = || request_authority(request.uri(), request.headers());
    let host = forwarded.host.unwrap_or_else(own_host);
    let port = forwarded.port.filter(|_| host.port().is_none());
    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
    let sub_path = forwarded.sub_path.unwrap_or_default();
    BaseUrl::new(format!("{}://{host}{port}{sub_path}", scheme.as_str()).into())
}

/// Returns the rest of a path that is `directory` or lies below it.
fn below<'a>(path: &'a str, directory: &str) -> Option<&'a str> {
    let rest = path.strip_prefix(directory)?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

/// Removes the sub-path, unless the proxy did, and superfluous slashes. Returns `None` if the URI
/// stays as it is. A page's single trailing slash is left to the router, which redirects.
fn normalize(uri: &Uri, sub_path: &str) -> Option<Uri> {
    let merged;
    let mut path = uri.path();
    if path.contains("//") && below(path, REGISTRY).is_none() {
        let segments = path.split('/').filter(|segment| !segment.is_empty());
        merged = segments
            .flat_map(|segment| ["/", segment])
            .collect::<String>();
        path = &merged;
    }
    path = below(path, sub_path).unwrap_or(path);
    if below(path, REST).is_some() {
        path = path.trim_end_matches('/');
    }
    let encoded = encode_status_ref(path);
    path = encoded.as_deref().unwrap_or(path);
    if path == uri.path() {
        return None;
    }
    let path = if path.is_empty() { "/" } else { path };
    let target = match uri.query() {
        Some(query) => format!("{path}?{query}"),
        None => path.to_owned(),
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(target.parse().ok()?);
    Uri::from_parts(parts).ok()
}

/// Encodes the slashes of the ref in `…/commits/{ref}/status` and `statuses`, as a route can have
/// a wildcard only at its end. Returns `None` for other paths.
fn encode_status_ref(path: &str) -> Option<String> {
    let repository = below(path, REST)?.strip_prefix("/repos/")?;
    let rest = repository.splitn(3, '/').nth(2)?.strip_prefix("commits/")?;
    let (name, route) = rest.rsplit_once('/')?;
    (name.contains('/') && matches!(route, "status" | "statuses")).then(|| {
        let start = &path[..path.len() - rest.len()];
        format!("{start}{}/{route}", name.replace('/', "%2F"))
    })
}

/// Replaces those values of a header for which `change` returns a new one.
fn rewrite(entry: Entry<'_, HeaderValue>, change: impl Fn(&str) -> Option<String>) {
    let Entry::Occupied(mut entry) = entry else {
        return;
    };
    for value in &mut entry {
        let changed = value.to_str().ok().and_then(&change);
        if let Some(mut changed) = changed.and_then(|text| HeaderValue::try_from(text).ok()) {
            changed.set_sensitive(value.is_sensitive());
            *value = changed;
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, Request, header};

    use super::{Ingress, normalize};
    use crate::config::Proxies;
    use crate::request::{BaseUrl, Peer, Scheme};

    /// Returns the client's address and base URL for a request with these header lines.
    fn receive(peer: &str, lines: &str) -> String {
        let ingress = Ingress {
            proxies: Proxies::parse("10.0.0.0/8,192.0.2.1").unwrap(),
            public_url: None,
        };
        let mut request = Request::get("/").header("host", "inner");
        for (name, value) in lines.lines().filter_map(|line| line.split_once(": ")) {
            request = request.header(name, value);
        }
        let mut request = request.body(()).unwrap();
        let base = ingress.receive((Peer(peer.parse().unwrap()), Scheme::Http), &mut request);
        format!("{} {}", Peer::of(request.extensions()).0, base.as_str())
    }

    #[test]
    fn only_a_proxy_is_trusted_and_only_for_the_hops_it_saw() {
        let all = "x-forwarded-for: 198.51.100.1\nx-forwarded-proto: https\nx-forwarded-host: a\n\
                   x-forwarded-port: 8443\nx-forwarded-prefix: /git/";
        assert_eq!(receive("10.1.1.1", all), "198.51.100.1 https://a:8443/git");
        for lines in [all, "forwarded: for=198.51.100.1;proto=https;host=a"] {
            assert_eq!(receive("203.0.113.9", lines), "203.0.113.9 http://inner");
        }
        for lines in [
            "x-forwarded-for: 198.51.100.1, 203.0.113.9\nx-forwarded-for: 192.0.2.1",
            "x-forwarded-for: 203.0.113.9:4711",
            "x-forwarded-for: 203.0.113.9\nforwarded: for=198.51.100.1;host=forged",
            "forwarded: for=198.51.100.1;host=forged, For=203.0.113.9\nforwarded: for=192.0.2.1",
            "forwarded: for=198.51.100.1;x=\", for=203.0.113.9",
            "forwarded: for=203.0.113.9;x=\"\\\",for=198.51.100.1;y=\"",
        ] {
            let origin = receive("10.1.1.1", lines);
            assert_eq!(origin, "203.0.113.9 http://inner", "{lines}");
        }
    }

    #[test]
    fn forwarding_headers_are_read_as_proxies_write_them() {
        for (lines, expected) in [
            ("", "10.1.1.1 http://inner"),
            ("x-forwarded-for: nonsense", "10.1.1.1 http://inner"),
            ("x-forwarded-proto: HTTPS, http", "10.1.1.1 https://inner"),
            ("x-forwarded-host: a:81, b", "10.1.1.1 http://a:81"),
            ("x-forwarded-port: 443", "10.1.1.1 http://inner"),
            ("x-forwarded-host: a/\"><b>", "10.1.1.1 http://inner"),
            (
                "x-forwarded-prefix: //other.example",
                "10.1.1.1 http://inner",
            ),
            ("x-forwarded-prefix: /a\"b", "10.1.1.1 http://inner"),
            (
                "forwarded: for=_hidden;proto=https",
                "10.1.1.1 https://inner",
            ),
            (
                "forwarded: for=\"[2001:db8::1]:4711\";proto=https;host=\"a:81\", \
                 for=10.0.0.2;proto=http;host=b",
                "2001:db8::1 https://a:81",
            ),
        ] {
            assert_eq!(receive("10.1.1.1", lines), expected, "{lines}");
        }
    }

    #[test]
    fn paths_lose_the_sub_path_and_superfluous_slashes() {
        for (uri, expected) in [
            ("/git", Some("/")),
            ("/git/?page=2", Some("/?page=2")),
            ("/git/git/a", Some("/git/a")),
            ("/github/a", None),
            ("/a/b/", None),
            ("//git//a/b/?q=//", Some("/a/b?q=//")),
            ("/api/v1/user/", Some("/api/v1/user")),
            ("https://a/git/api/v1/user/", Some("https://a/api/v1/user")),
            ("/v2/a//b/", None),
            ("*", None),
            (
                "/api/v1/repos/a/b/commits/c/d/statuses?page=2",
                Some("/api/v1/repos/a/b/commits/c%2Fd/statuses?page=2"),
            ),
            ("/api/v1/repos/a/b/commits/c/status", None),
            ("/api/v1/repos/a/b/raw/commits/c/d/status", None),
        ] {
            let normalized = normalize(&uri.parse().unwrap(), "/git").map(|uri| uri.to_string());
            assert_eq!(normalized.as_deref(), expected, "{uri}");
        }
    }

    #[test]
    fn only_local_redirects_get_the_sub_path() {
        for (target, expected) in [
            ("/", "/git/"),
            ("/v2x/a", "/git/v2x/a"),
            ("/v2/a/blobs/uploads/1", "/v2/a/blobs/uploads/1"),
            ("https://a/git/b", "https://a/git/b"),
        ] {
            let mut headers = HeaderMap::from_iter([(header::LOCATION, target.parse().unwrap())]);
            Ingress::respond(&BaseUrl::new("https://a/git".into()), &mut headers);
            assert_eq!(headers[header::LOCATION], expected);
        }
    }
}
