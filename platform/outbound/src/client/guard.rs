//! The check that keeps users' URLs away from the server's own network.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;

use ipnet::IpNet;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use serde::Deserialize;

/// The IPv4 networks that are not reachable from the internet, with their prefix lengths.
const NON_PUBLIC_V4: [([u8; 4], u32); 15] = [
    ([0, 0, 0, 0], 8),
    ([10, 0, 0, 0], 8),
    ([100, 64, 0, 0], 10),
    ([127, 0, 0, 0], 8),
    // Azure's platform services.
    ([168, 63, 129, 16], 32),
    ([169, 254, 0, 0], 16),
    ([172, 16, 0, 0], 12),
    ([192, 0, 0, 0], 24),
    ([192, 0, 2, 0], 24),
    ([192, 88, 99, 0], 24),
    ([192, 168, 0, 0], 16),
    ([198, 18, 0, 0], 15),
    ([198, 51, 100, 0], 24),
    ([203, 0, 113, 0], 24),
    // Multicast, reserved and broadcast.
    ([224, 0, 0, 0], 3),
];

fn is_public_v4(address: Ipv4Addr) -> bool {
    let is_within = |&(network, length): &([u8; 4], u32)| {
        (address.to_bits() ^ u32::from_be_bytes(network)).leading_zeros() >= length
    };
    !NON_PUBLIC_V4.iter().any(is_within)
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    match address.segments() {
        // NAT64 and 6to4 lead to the IPv4 address that they contain.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => {
            is_public_v4(Ipv4Addr::from((u32::from(high) << 16) | u32::from(low)))
        }
        // Protocol assignments such as Teredo, and documentation.
        [0x2001, 0..0x200 | 0xdb8, ..] | [0x3fff, 0..0x1000, ..] => false,
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

/// An address that is neither public nor allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0} is not a public address; an administrator can add its network to outbound.allow")]
pub struct RefusedAddress(pub IpAddr);

/// A list of networks, written as text with commas or as a list. An address stands for itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Written")]
pub struct Networks(Arc<[IpNet]>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected networks such as \"10.0.0.0/8,::1\"")]
enum Written {
    Text(String),
    List(Vec<String>),
}

impl TryFrom<Written> for Networks {
    type Error = String;

    fn try_from(written: Written) -> Result<Self, String> {
        match written {
            Written::Text(text) => text.parse(),
            Written::List(list) => list.join(",").parse(),
        }
    }
}

impl FromStr for Networks {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = |entry| {
            parse_network(entry)
                .ok_or_else(|| format!("{entry:?} is not a network such as 10.0.0.0/8 or ::1"))
        };
        entries(text).map(parse).collect::<Result<_, _>>().map(Self)
    }
}

/// Splits a list at commas and white space.
pub(super) fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c == ',' || c.is_whitespace())
        .filter(|entry| !entry.is_empty())
}

pub(super) fn parse_network(text: &str) -> Option<IpNet> {
    let address = || text.parse::<IpAddr>().ok().map(IpNet::from);
    text.parse().ok().or_else(address)
}

impl Networks {
    /// Accepts an address that is public or in one of the networks.
    pub fn check(&self, address: IpAddr) -> Result<(), RefusedAddress> {
        let address = address.to_canonical();
        let is_public = match address {
            IpAddr::V4(address) => is_public_v4(address),
            IpAddr::V6(address) => is_public_v6(address),
        };
        match is_public || self.0.iter().any(|network| network.contains(&address)) {
            true => Ok(()),
            false => Err(RefusedAddress(address)),
        }
    }

    /// Returns the addresses of a host that pass the check, and fails if none does. Connect to exactly these.
    #[boxed::future]
    pub async fn resolve(&self, host: &str, port: u16) -> std::io::Result<Vec<SocketAddr>> {
        let (accepted, refused): (Vec<SocketAddr>, Vec<SocketAddr>) =
            tokio::net::lookup_host((host.trim_matches(['[', ']']), port))
                .await?
                .partition(|address| self.check(address.ip()).is_ok());
        match refused.first().filter(|_| accepted.is_empty()) {
            Some(address) => Err(std::io::Error::other(RefusedAddress(address.ip()))),
            None => Ok(accepted),
        }
    }
}

/// Resolves a name to those of its addresses that pass the check. The connection uses exactly
/// these, so a second DNS response cannot lead elsewhere.
pub(super) struct GuardedResolver(pub(super) Networks);

impl Resolve for GuardedResolver {
    fn resolve(&self, name: Name) -> Resolving {
        let allowed = self.0.clone();
        Box::pin(async move {
            match allowed.resolve(name.as_str(), 0).await {
                Ok(accepted) => Ok(Box::new(accepted.into_iter()) as Addrs),
                Err(error) => Err(error
                    .downcast::<RefusedAddress>()
                    .map_or_else(Into::into, Into::into)),
            }
        })
    }
}
