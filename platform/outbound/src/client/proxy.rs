//! The choice of a proxy by `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.

use std::collections::HashMap;
use std::fmt;

use url::Url;

use super::guard::{entries, parse_network};
use super::send::literal_address;

/// The proxies for outbound requests. The default is none.
#[derive(Clone, Default)]
pub struct Proxies {
    http: Option<String>,
    https: Option<String>,
    exceptions: String,
}

impl Proxies {
    /// Reads the proxy variables of an environment. Names in lower case have priority.
    pub fn from_variables(variables: impl IntoIterator<Item = (String, String)>) -> Self {
        let variables: HashMap<String, String> = variables.into_iter().collect();
        let get = |name: &str| {
            let values = [name.to_ascii_lowercase(), name.to_owned()].map(|it| variables.get(&it));
            let mut values = values.into_iter().flatten().map(|value| value.trim());
            values.find(|value| !value.is_empty()).map(str::to_owned)
        };
        Self {
            http: get("HTTP_PROXY"),
            https: get("HTTPS_PROXY"),
            exceptions: get("NO_PROXY").unwrap_or_default().to_ascii_lowercase(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.http.is_none() && self.https.is_none()
    }

    /// Returns the proxy for a URL, as it was configured.
    pub(super) fn select(&self, url: &Url) -> Option<&str> {
        let (host, address) = (url.host_str()?, literal_address(url));
        let is_exception = |entry: &str| match (parse_network(entry), address) {
            (Some(network), Some(address)) => network.contains(&address),
            _ => {
                let rest = host.strip_suffix(entry.trim_start_matches(['*', '.']));
                entry == "*" || rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
            }
        };
        let proxy = match url.scheme() {
            "https" => self.https.as_deref(),
            _ => self.http.as_deref(),
        };
        proxy.filter(|_| !entries(&self.exceptions).any(is_exception))
    }
}

/// Parses a proxy's address, whose scheme may be left out.
pub(super) fn parse_proxy(text: &str) -> Option<Url> {
    let url = match text.contains("://") {
        true => Url::parse(text),
        false => Url::parse(&format!("http://{text}")),
    };
    url.ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"))
}

/// A proxy's address may contain a password.
impl fmt::Debug for Proxies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxies").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::Proxies;

    #[test]
    fn the_scheme_and_the_exceptions_select_the_proxy() {
        let variables = [
            ("HTTP_PROXY", "ignored"),
            ("http_proxy", "plain"),
            ("HTTPS_PROXY", "secure"),
            ("NO_PROXY", ".Example.org, 10.0.0.0/8,::1"),
        ];
        let proxies = Proxies::from_variables(variables.map(|(a, b)| (a.into(), b.into())));
        for (url, expected) in [
            ("http://example.com", Some("plain")),
            ("https://notexample.org", Some("secure")),
            ("https://example.org", None),
            ("http://ci.example.org:81", None),
            ("http://10.1.2.3", None),
            ("http://[::1]", None),
        ] {
            assert_eq!(proxies.select(&url.parse().unwrap()), expected, "{url}");
        }
    }
}
