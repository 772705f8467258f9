//! Which certificates the cluster accepts, and where confined content may go.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{ClusterMap, Copies, Policies};
use crate::DedupDomain;

/// The certificates that the cluster accepts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustList {
    /// Grows with every change, so that no process returns to an older list.
    pub revision: u64,
    /// The accepted authorities, the newest last. While there is none, each process accepts its own.
    pub authorities: Vec<TrustedAuthority>,
    /// The names of revoked certificates.
    pub revoked: BTreeSet<String>,
}

/// A certificate authority of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustedAuthority {
    /// Its certificate, in PEM.
    pub certificate: String,
    /// The earlier encryption keys, encrypted with the key that derives from this authority's join secret.
    pub wrapped_keys: Option<String>,
}

/// The rules for confined content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResidencyRules {
    /// Whom the nodes refuse.
    pub enforcement: Enforcement,
    /// The domain of each owner's new content, by the owner's name in lower case.
    pub owners: BTreeMap<String, DedupDomain>,
    /// The URL at which other regions reach a region's frontends.
    pub routes: BTreeMap<String, String>,
}

/// To whom the nodes refuse confined content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Enforcement {
    /// To nobody. An upgraded cluster starts here.
    #[default]
    Off,
    /// To processes that name another region. A new cluster starts here.
    NamedRegions,
    /// Also to processes that name no region.
    Strict,
}

impl Policies {
    /// Returns the regions to which a domain is confined: those of its own policy, if that names regions.
    /// Domain 0 holds the site's shared content, and is never confined.
    pub fn confinement(&self, domain: DedupDomain) -> Option<Vec<&str>> {
        let has_own_policy = domain.0 != 0 && self.name_of(domain) != Self::DEFAULT;
        match &self.of(domain).copies {
            Copies::Regions(shares) if has_own_policy => {
                Some(shares.iter().map(|it| &*it.region).collect())
            }
            _ => None,
        }
    }

    /// Returns the domains that are confined.
    pub fn confined_domains(&self) -> impl Iterator<Item = DedupDomain> {
        self.domains
            .iter()
            .map(|it| it.domain)
            .filter(|it| self.confinement(*it).is_some())
    }
}

impl ClusterMap {
    /// Returns whether the nodes exchange a domain's chunks with a process of these regions.
    pub fn permits(&self, domain: DedupDomain, regions: &[String]) -> bool {
        let Some(allowed) = self.policies.confinement(domain) else {
            return true;
        };
        match self.members.residency.enforcement {
            Enforcement::Off => true,
            Enforcement::NamedRegions if regions.is_empty() => true,
            _ => regions.iter().any(|it| allowed.contains(&it.as_str())),
        }
    }
}
