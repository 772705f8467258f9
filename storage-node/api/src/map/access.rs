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
    /// The stored form of [`Self::enforcement`].
    enforcement: Enforcement,
    /// The domain of each owner's new content, by the owner's name in lower case.
    pub owners: BTreeMap<String, DedupDomain>,
    /// The URL at which other regions reach a region's frontends.
    pub routes: BTreeMap<String, String>,
}

/// To whom the nodes refuse confined content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Enforcement {
    /// To nobody. Stored rules that were never set also have this value: see [`ResidencyRules::enforcement`].
    #[default]
    Off,
    /// To processes that name another region. Every cluster starts here.
    NamedRegions,
    /// Also to processes that name no region.
    Strict,
}

/// The key in `routes` that records that an administrator chose [`Enforcement::Off`]. No region has this name, and the
/// format has no other room that 1.1.0 would preserve.
const OFF_MARKER: &str = "";

impl ResidencyRules {
    /// Returns whom the nodes refuse. Enforcement is off only if it was explicitly set so.
    pub fn enforcement(&self) -> Enforcement {
        match self.enforcement {
            Enforcement::Off if !self.routes.contains_key(OFF_MARKER) => Enforcement::NamedRegions,
            level => level,
        }
    }

    /// Returns whether the rules store no choice, so that 1.1.0 does not enforce them and this release does.
    pub fn is_enforced_by_default(&self) -> bool {
        self.enforcement != self.enforcement()
    }

    /// Sets whom the nodes refuse.
    pub fn set_enforcement(&mut self, level: Enforcement) {
        self.enforcement = level;
        self.routes.remove(OFF_MARKER);
        if level == Enforcement::Off {
            self.routes.insert(OFF_MARKER.to_owned(), String::new());
        }
    }

    /// Returns whether any region has a route.
    pub fn has_routes(&self) -> bool {
        self.routes.keys().any(|region| region != OFF_MARKER)
    }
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
        match self.members.residency.enforcement() {
            Enforcement::Off => true,
            Enforcement::NamedRegions if regions.is_empty() => true,
            _ => regions.iter().any(|it| allowed.contains(&it.as_str())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Enforcement, ResidencyRules};

    #[test]
    fn the_rules_of_an_upgraded_cluster_are_enforced_until_an_administrator_turns_that_off() {
        let mut rules: ResidencyRules = postcard::from_bytes(&[0, 0, 0]).unwrap();
        assert_eq!(rules.enforcement(), Enforcement::NamedRegions);
        assert!(rules.is_enforced_by_default());
        for level in [
            Enforcement::Off,
            Enforcement::Strict,
            Enforcement::NamedRegions,
        ] {
            rules.set_enforcement(level);
            rules = postcard::from_bytes(&postcard::to_vec(&rules).unwrap()).unwrap();
            assert_eq!(rules.enforcement(), level);
            assert!(!rules.has_routes() && !rules.is_enforced_by_default());
        }
    }
}
