use std::net::IpAddr;
use std::sync::Arc;

use frontend_ssh::is_in_networks;

/// The proxies whose forwarding and PROXY headers are trusted. Such headers from other peers are ignored.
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
}

#[cfg(test)]
mod tests {
    use super::Proxies;

    #[test]
    fn networks_are_checked() {
        assert!(Proxies::parse("10.0.0.0/33").is_none());
        assert!(Proxies::parse("proxy.example").is_none());
        let nobody = Proxies::parse("").unwrap();
        assert!(!nobody.includes([127, 0, 0, 1].into()));
    }
}
