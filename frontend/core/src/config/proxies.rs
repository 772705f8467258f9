use std::net::IpAddr;
use std::sync::Arc;

use frontend_ssh::is_in_networks;
use http::{HeaderMap, HeaderName};

use crate::request::{Peer, Scheme};

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// The proxies whose forwarding headers are trusted. Such headers from other peers are ignored.
#[derive(Clone, Debug, Default)]
pub struct Proxies(Option<Arc<str>>);

impl Proxies {
    /// Parses a list of networks, such as `10.0.0.0/8,2001:db8::7`.
    pub fn parse(networks: &str) -> Option<Self> {
        if networks.trim().is_empty() {
            return Some(Self::default());
        }
        is_in_networks(networks, IpAddr::from([0, 0, 0, 0]))?;
        Some(Self(Some(networks.into())))
    }

    /// Returns whether the address is a trusted proxy.
    pub fn includes(&self, address: IpAddr) -> bool {
        let networks = self.0.as_deref();
        networks.is_some_and(|networks| is_in_networks(networks, address) == Some(true))
    }

    /// Returns the client's address and scheme for a request that came over this connection.
    pub fn origin(&self, (peer, scheme): (Peer, Scheme), headers: &HeaderMap) -> (Peer, Scheme) {
        if !self.includes(peer.0) {
            return (peer, scheme);
        }
        let said = headers.get(FORWARDED_PROTO);
        let scheme = match said.map(|scheme| scheme.as_bytes()) {
            Some(b"https") => Scheme::Https,
            Some(b"http") => Scheme::Http,
            _ => scheme,
        };
        // Each proxy appends its peer: the last entry that is not a trusted proxy is the client.
        let lines = headers.get_all(FORWARDED_FOR).iter();
        let lines = lines.map(|line| line.to_str().unwrap_or_default());
        let heard: Vec<&str> = lines.flat_map(|line| line.split(',')).collect();
        let mut client = peer;
        for address in heard.iter().rev() {
            let Ok(address) = address.trim().parse::<IpAddr>() else {
                break;
            };
            client = Peer(address);
            if !self.includes(address) {
                break;
            }
        }
        (client, scheme)
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue};

    use super::{FORWARDED_FOR, FORWARDED_PROTO, Proxies};
    use crate::request::{Peer, Scheme};

    #[test]
    fn only_a_proxy_is_believed_and_only_what_it_has_seen() {
        let proxies = Proxies::parse("10.0.0.0/8,192.0.2.1").unwrap();
        let origin = |peer: &str, lines: &[&'static str]| {
            let mut headers = HeaderMap::new();
            headers.insert(FORWARDED_PROTO, HeaderValue::from_static("https"));
            for line in lines {
                headers.append(FORWARDED_FOR, HeaderValue::from_static(line));
            }
            let peer = Peer(peer.parse().unwrap());
            let (client, scheme) = proxies.origin((peer, Scheme::Http), &headers);
            (client.0.to_string(), scheme)
        };
        let https = |client: &str| (client.to_owned(), Scheme::Https);
        let liar = origin("203.0.113.9", &["198.51.100.1"]);
        assert_eq!(liar, ("203.0.113.9".to_owned(), Scheme::Http));
        assert_eq!(origin("10.1.1.1", &["198.51.100.1"]), https("198.51.100.1"));
        let forged = ["198.51.100.1, 203.0.113.9", "192.0.2.1"];
        assert_eq!(origin("10.1.1.1", &forged), https("203.0.113.9"));
        assert_eq!(origin("10.1.1.1", &["nonsense"]), https("10.1.1.1"));
        assert_eq!(origin("10.1.1.1", &[]), https("10.1.1.1"));
    }

    #[test]
    fn networks_are_checked() {
        assert!(Proxies::parse("10.0.0.0/33").is_none());
        assert!(Proxies::parse("proxy.example").is_none());
        let nobody = Proxies::parse("").unwrap();
        assert!(!nobody.includes([127, 0, 0, 1].into()));
    }
}
