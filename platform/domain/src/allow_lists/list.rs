use std::net::IpAddr;

use ipnet::{IpNet, Ipv4Net};
use platform_db::{DbError, Failure};

use crate::limits::{ALLOW_LIST_NETWORKS, ALLOW_LISTS};

/// The networks from which an organisation may be used. An empty list restricts nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AllowList(Vec<IpNet>);

/// An error from parsing or saving an allow list.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AllowListError {
    /// An entry is malformed.
    #[error(
        "\"{0:.60}\" is neither an IP address nor a network such as 192.0.2.0/24 or 2001:db8::/32"
    )]
    Malformed(String),
    /// An entry has bits beyond its prefix, so it may be wider than was meant.
    #[error("{entry} is not the first address of its network: write {network} or {address}", network = entry.trunc(), address = entry.addr())]
    HostBits {
        /// The entry.
        entry: IpNet,
    },
    /// The list is too long.
    #[error("an allow list has at most {ALLOW_LIST_NETWORKS} networks")]
    TooManyNetworks,
    /// The site has too many lists.
    #[error("at most {ALLOW_LISTS} organisations of a site can have an allow list")]
    TooManyLists,
    /// The list would lock out the client that saves it.
    #[error("the list does not include your own address {0}, so it would lock you out: add it")]
    ExcludesClient(IpAddr),
    /// The organisation was deleted.
    #[error("the organisation does not exist")]
    NotFound,
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl AllowListError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}

impl AllowList {
    /// Parses addresses and networks, and drops repeated ones.
    pub fn parse<'a>(entries: impl IntoIterator<Item = &'a str>) -> Result<Self, AllowListError> {
        let mut networks = Vec::new();
        for entry in entries {
            let network = parse_network(entry.trim())?;
            if !networks.contains(&network) {
                networks.push(network);
            }
            if networks.len() > ALLOW_LIST_NETWORKS {
                return Err(AllowListError::TooManyNetworks);
            }
        }
        Ok(Self(networks))
    }

    /// Returns whether it restricts nothing.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a client may use the organisation. The unspecified address stands for an
    /// unknown one, which no network includes.
    pub fn admits(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.is_empty()
            || (!address.is_unspecified() && self.0.iter().any(|it| it.contains(&address)))
    }

    /// Returns the entries in their order. A single address has no prefix length.
    pub fn entries(&self) -> Vec<String> {
        let show = |it: &IpNet| match it.prefix_len() == it.max_prefix_len() {
            true => it.addr().to_string(),
            false => it.to_string(),
        };
        self.0.iter().map(show).collect()
    }

    /// Returns the networks that another list lacks.
    pub(super) fn without(&self, other: &Self) -> Self {
        Self(
            self.0
                .iter()
                .filter(|it| !other.0.contains(it))
                .copied()
                .collect(),
        )
    }

    pub(super) fn to_text(&self) -> String {
        self.entries().join(" ")
    }

    pub(super) fn from_text(text: &str) -> Option<Self> {
        Self::parse(text.split_whitespace()).ok()
    }
}

/// Parses one entry. An IPv4-mapped network becomes the IPv4 one, as the addresses of clients do.
fn parse_network(entry: &str) -> Result<IpNet, AllowListError> {
    const MAPPED_PREFIX: u8 = 96;
    let parsed = match entry.split_once('/') {
        Some((address, length)) => (address.parse().ok().zip(length.parse().ok()))
            .and_then(|(address, length)| IpNet::new(address, length).ok()),
        None => entry.parse::<IpAddr>().ok().map(IpNet::from),
    };
    let network = parsed.ok_or_else(|| AllowListError::Malformed(entry.to_owned()))?;
    if network != network.trunc() {
        return Err(AllowListError::HostBits { entry: network });
    }
    Ok(match network {
        IpNet::V6(six) => (six.addr().to_ipv4_mapped())
            .and_then(|four| Ipv4Net::new(four, six.prefix_len().checked_sub(MAPPED_PREFIX)?).ok())
            .map_or(network, IpNet::V4),
        IpNet::V4(_) => network,
    })
}
