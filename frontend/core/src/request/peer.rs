use std::net::{IpAddr, Ipv4Addr};

use http::Extensions;

/// The address at the other end of the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Peer(pub IpAddr);

impl Peer {
    /// Returns a request's peer; the unspecified address if it came over no connection.
    pub fn of(extensions: &Extensions) -> Self {
        let unspecified = Self(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        extensions.get::<Self>().copied().unwrap_or(unspecified)
    }

    /// Returns the IPv4 address or the IPv6 /64 network, since one client can use every address in
    /// the latter.
    pub fn network(self) -> Self {
        const HOST: u128 = u64::MAX as u128;
        Self(match self.0.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6((u128::from(address) & !HOST).into()),
            address @ IpAddr::V4(_) => address,
        })
    }
}
