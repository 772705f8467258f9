//! The URLs of one protocol, as shown to clients of the other.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use http::Uri;

use crate::AppState;
use crate::request::{BaseUrl, Scheme};

/// The addresses that a frontend listens on.
#[derive(Clone, Copy, Debug)]
pub struct Endpoints {
    /// The HTTP listener.
    pub http: SocketAddr,
    /// Whether that listener uses TLS.
    pub scheme: Scheme,
    /// The SSH listener, if SSH is enabled.
    pub ssh: Option<SocketAddr>,
}

impl AppState {
    /// Returns the server's URL for work without a request: the configured one, or else the HTTP
    /// listener's.
    pub fn base_url(&self) -> BaseUrl {
        let listener = || {
            self.endpoints
                .get()?
                .http_url(None, Ipv4Addr::LOCALHOST.into())
        };
        let url = self.config.public_url.clone().or_else(listener);
        BaseUrl::new(url.as_deref().unwrap_or("https://localhost").into())
    }

    /// Returns the SSH URL without a path: the configured one, or else the request's host with the
    /// SSH listener's port. Returns `None` if there is neither.
    pub fn ssh_base_url(&self, base: &BaseUrl) -> Option<String> {
        let configured = self.config.ssh.public_url.clone();
        configured.or_else(|| self.endpoints.get()?.ssh_url(base.as_str()))
    }

    /// Returns the HTTP URL for a client whose SSH connection arrived at `local_address`. Returns
    /// `None` if `https://` and the host name that the client used is the better guess.
    pub fn http_url_for_ssh_client(&self, local_address: IpAddr) -> Option<String> {
        if self.config.public_url.is_some() || !self.config.trusted_proxies.trim().is_empty() {
            return self.config.public_url.clone();
        }
        let host = self.config.ssh.public_url.as_deref().and_then(host_of);
        self.endpoints.get()?.http_url(host, local_address)
    }
}

impl Endpoints {
    fn ssh_url(&self, base: &str) -> Option<String> {
        let host = host_of(base)?;
        Some(match self.ssh?.port() {
            22 => format!("ssh://git@{host}"),
            port => format!("ssh://git@{host}:{port}"),
        })
    }

    fn http_url(&self, host: Option<String>, local_address: IpAddr) -> Option<String> {
        let (bound, port) = (self.http.ip(), self.http.port());
        let is_behind_proxy = bound.is_loopback() && !local_address.is_loopback();
        if is_behind_proxy || (self.scheme == Scheme::Https && port == 443) {
            return None;
        }
        let authority = match host {
            Some(host) => format!("{host}:{port}"),
            None if bound.is_unspecified() => SocketAddr::new(local_address, port).to_string(),
            None => self.http.to_string(),
        };
        Some(format!("{}://{authority}", self.scheme.as_str()))
    }
}

fn host_of(url: &str) -> Option<String> {
    url.parse::<Uri>().ok()?.host().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::Endpoints;
    use crate::request::Scheme;

    fn endpoints(scheme: Scheme, http: &str, ssh: &str) -> Endpoints {
        Endpoints {
            http: http.parse().unwrap(),
            scheme,
            ssh: ssh.parse().ok(),
        }
    }

    #[test]
    fn the_ssh_url_has_the_host_of_the_request_and_the_port_of_the_listener() {
        for (ssh, base, expected) in [
            (
                "0.0.0.0:2222",
                "https://a.example/git",
                Some("ssh://git@a.example:2222"),
            ),
            ("[::]:22", "http://[::1]:3000", Some("ssh://git@[::1]")),
            ("off", "http://a.example", None),
        ] {
            let url = endpoints(Scheme::Http, "0.0.0.0:3000", ssh).ssh_url(base);
            assert_eq!(url.as_deref(), expected);
        }
    }

    #[test]
    fn an_ssh_client_gets_an_http_url_that_it_can_reach() {
        for (scheme, http, host, local, expected) in [
            (
                Scheme::Http,
                "0.0.0.0:3000",
                None,
                "192.0.2.1",
                Some("http://192.0.2.1:3000"),
            ),
            (
                Scheme::Http,
                "[::]:80",
                None,
                "2001:db8::1",
                Some("http://[2001:db8::1]:80"),
            ),
            (
                Scheme::Http,
                "192.0.2.2:80",
                None,
                "192.0.2.1",
                Some("http://192.0.2.2:80"),
            ),
            (
                Scheme::Https,
                "[::]:8443",
                Some("a.example"),
                "::1",
                Some("https://a.example:8443"),
            ),
            (Scheme::Https, "0.0.0.0:443", None, "192.0.2.1", None),
            (Scheme::Http, "127.0.0.1:3000", None, "192.0.2.1", None),
        ] {
            let (host, local) = (host.map(str::to_owned), local.parse().unwrap());
            let url = endpoints(scheme, http, "0.0.0.0:22").http_url(host, local);
            assert_eq!(url.as_deref(), expected);
        }
    }
}
