//! Network addresses as people write them.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;

use anyhow::Context;
use serde::Deserialize;
use tokio::net::TcpListener;

/// The longest DNS name.
const MAX_HOST_BYTES: usize = 253;

/// A host name or IP address, and a port. `:3000` stands for all IPv4 interfaces.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Address {
    /// An IPv6 address keeps its brackets.
    host: String,
    port: u16,
}

impl Address {
    /// Returns a port on the IPv4 loopback interface.
    pub(crate) fn loopback(port: u16) -> Self {
        let host = "127.0.0.1".to_owned();
        Self { host, port }
    }

    /// Parses the address of another process, which needs a host.
    pub(crate) fn parse_peer(text: &str) -> Result<Self, String> {
        if text.trim().starts_with(':') {
            return Err(format!("{text:?} has no host: expected HOST:PORT"));
        }
        text.parse()
    }

    /// Returns the same port on another host.
    pub(crate) fn with_host(&self, host: &str) -> Self {
        let (host, port) = (host.to_owned(), self.port);
        Self { host, port }
    }

    /// Returns another port on the same host.
    pub(crate) fn with_port(&self, port: u16) -> Self {
        let host = self.host.clone();
        Self { host, port }
    }

    pub(crate) fn host(&self) -> &str {
        &self.host
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// Returns the host, if it is an IP address.
    pub(crate) fn ip(&self) -> Option<IpAddr> {
        let literal = self.to_string().parse::<SocketAddr>();
        literal.ok().map(|address| address.ip())
    }

    /// Reports whether the host is `0.0.0.0` or `[::]`.
    pub(crate) fn is_unspecified(&self) -> bool {
        let literal = self.to_string().parse::<SocketAddr>();
        literal.is_ok_and(|address| address.ip().is_unspecified())
    }

    /// Reports whether the host is `localhost` or a loopback IP address.
    pub(crate) fn is_localhost(&self) -> bool {
        let literal = self.to_string().parse::<SocketAddr>();
        self.host == "localhost" || literal.is_ok_and(|address| address.ip().is_loopback())
    }

    /// Returns the socket addresses of the host, IPv4 first. Blocks.
    pub(crate) fn resolve(&self) -> anyhow::Result<Vec<SocketAddr>> {
        let found = self.to_string().to_socket_addrs();
        let found = found.with_context(|| format!("cannot resolve the host {:?}", self.host))?;
        let mut addresses: Vec<_> = found.collect();
        addresses.sort_by_key(SocketAddr::is_ipv6);
        Ok(addresses)
    }

    /// Listens on the first socket address of the host that belongs to this machine.
    pub(crate) async fn bind(&self, purpose: &str) -> anyhow::Result<TcpListener> {
        let context = || format!("listen on {self} for {purpose}");
        let mut error = std::io::ErrorKind::AddrNotAvailable.into();
        for address in self.resolve().with_context(context)? {
            match TcpListener::bind(address).await {
                Ok(listener) => return Ok(listener),
                Err(failure) => error = failure,
            }
            // Sharing a name and port with another process would split the clients between them.
            if error.kind() == std::io::ErrorKind::AddrInUse {
                break;
            }
        }
        Err(error).with_context(context)
    }
}

/// Parses a host name or IP address without a port.
pub(crate) fn parse_host(text: &str) -> Result<String, String> {
    if let Ok(IpAddr::V6(address)) = text.parse() {
        return Ok(format!("[{address}]"));
    }
    let inner = text
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'));
    let is_ipv6 = inner.is_some_and(|inner| inner.parse::<Ipv6Addr>().is_ok());
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if is_ipv6 || ((1..=MAX_HOST_BYTES).contains(&text.len()) && text.bytes().all(is_allowed)) {
        return Ok(text.to_ascii_lowercase());
    }
    Err(format!("{text:?} is not a host name or IP address"))
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || {
            format!(
                "{text:?} is not an address: expected HOST:PORT or :PORT, such as localhost:3000, \
                 [::1]:3000 or :3000"
            )
        };
        let literal = text.trim().parse::<SocketAddr>();
        let canonical = literal.as_ref().map(ToString::to_string);
        let whole = canonical.as_deref().unwrap_or(text.trim());
        let (host, port) = whole.rsplit_once(':').ok_or_else(invalid)?;
        let host = match host {
            _ if literal.is_ok() => host.to_owned(),
            "" => "0.0.0.0".to_owned(),
            _ if host.contains(':') => return Err(invalid()),
            _ => parse_host(host).map_err(|_| invalid())?,
        };
        let port = port.parse().map_err(|_| invalid())?;
        Ok(Self { host, port })
    }
}

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::{Address, parse_host};

    #[test]
    fn addresses_take_names_literals_or_only_a_port() {
        for (text, expected) in [
            ("localhost:3000", "localhost:3000"),
            (" Node_1.Example.org:7000 ", "node_1.example.org:7000"),
            (":3000", "0.0.0.0:3000"),
            ("127.0.0.1:0", "127.0.0.1:0"),
            ("[0::1]:22", "[::1]:22"),
            ("[fe80::1%2]:22", "[fe80::1%2]:22"),
        ] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), expected);
        }
        for text in [
            "",
            "3000",
            "host",
            "a:65536",
            "::1:22",
            "http://a:1",
            "a b:1",
        ] {
            let error = text.parse::<Address>().unwrap_err();
            assert!(error.contains("expected HOST:PORT"), "{text}: {error}");
        }
        assert!(Address::parse_peer(":7000").is_err());
        assert_eq!(parse_host("::1").unwrap(), "[::1]");
        assert!(parse_host("host:7000").is_err());
    }
}
