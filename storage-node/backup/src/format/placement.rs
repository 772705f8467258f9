use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;
use storage_node_api::map::{ClusterMap, DomainOrder, Policy, ResidencyRules, SlotRange};

/// A cluster's voter policies and residency rules. Backups have them from format 3 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    /// The cluster-wide voter policy.
    pub voters: Option<Policy>,
    /// The voter policies of domains with their own groups.
    pub domain_voters: BTreeMap<DedupDomain, DomainOrder>,
    /// The slots that each group held.
    pub slots: Vec<SlotRange>,
    /// The owners' domains, and how they were enforced.
    pub residency: ResidencyRules,
}

impl Placement {
    pub(crate) fn of(map: &ClusterMap) -> Self {
        Self {
            voters: map.members.order.clone(),
            domain_voters: map.members.domains.clone(),
            slots: map.groups.clone(),
            residency: map.members.residency.clone(),
        }
    }
}
