use std::net::{IpAddr, Ipv4Addr};

use http::Extensions;

/// The address at the other end of the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Peer(pub IpAddr);

impl Peer {
    /// The peer of a request; of one that came over no connection, none.
    pub fn of(extensions: &Extensions) -> Self {
        let unspecified = Self(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        extensions.get::<Self>().copied().unwrap_or(unspecified)
    }

    /// What one client can have all of: its address, or of version 6 the network of its first 64 bits,
    /// since each site has as many addresses below as it likes.
    pub fn state(self) -> Self {
        const HOST: u128 = u64::MAX as u128;
        Self(match self.0.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6((u128::from(address) & !HOST).into()),
            address @ IpAddr::V4(_) => address,
        })
    }
}
