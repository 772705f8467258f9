//! Domains whose repositories have voters and leaders of their own.
//!
//! Voters belong to a group, so such a domain is given groups: they follow its policy in the place of the
//! cluster's, its new repositories are made in their slots, and those of other domains are not.
//! A repository never changes its slot: what is in a group when it is given comes under the new policy with it.

use std::collections::BTreeSet;

use runtime::Random;
use serde::{Deserialize, Serialize};

use super::{ClusterMap, MembersError, Policy};
use crate::{DedupDomain, GroupId, Slot};

/// The groups of one domain, and where their replicas vote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainOrder {
    /// At least one; none of them is another domain's.
    pub groups: BTreeSet<GroupId>,
    /// As many voters as it has copies, led from its home.
    pub policy: Policy,
}

impl ClusterMap {
    /// The domain that a group is given to; nothing for one that all others share.
    pub fn domain_of(&self, group: GroupId) -> Option<DedupDomain> {
        let mut orders = self.members.domains.iter();
        orders.find_map(|(domain, order)| order.groups.contains(&group).then_some(*domain))
    }

    /// Where a group's replicas vote; nothing if all do.
    pub fn order_of(&self, group: GroupId) -> Option<&Policy> {
        let own = self
            .domain_of(group)
            .map(|domain| &self.members.domains[&domain].policy);
        own.or(self.members.order.as_ref())
    }

    /// The slot for something new in a domain: any of its own groups', or else of those that are shared.
    pub fn slot_for(&self, domain: DedupDomain, random: &dyn Random) -> Slot {
        let owner = self.members.domains.contains_key(&domain).then_some(domain);
        let ranges = self.groups.iter();
        let ranges = ranges.filter(|range| self.domain_of(range.group) == owner);
        let slots: Vec<u16> = ranges
            .flat_map(|range| range.first.0..=range.last.0)
            .collect();
        match slots.len() {
            // For a moment, while two groups swap all their slots.
            0 => Slot::random(random),
            count => Slot(slots[random.below(count as u64) as usize]),
        }
    }

    pub(super) fn set_domain_order(
        &mut self,
        domain: DedupDomain,
        order: Option<&DomainOrder>,
    ) -> Result<(), MembersError> {
        self.members.domains.remove(&domain);
        let Some(order) = order else { return Ok(()) };
        if self.slots_to_move() > 0 || self.moves.moving.is_some() {
            return Err(MembersError::SlotsMoving);
        }
        let mut shared = self.owners();
        shared.retain(|group| self.domain_of(*group).is_none());
        if let Some(group) = order.groups.iter().find(|group| !shared.contains(group)) {
            return Err(MembersError::NotShared(*group));
        }
        if !(1..shared.len()).contains(&order.groups.len()) {
            return Err(MembersError::GroupCount);
        }
        let checked = order.policy.check("order", &self.nodes);
        checked.map_err(MembersError::Policy)?;
        self.members.domains.insert(domain, order.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::tests::{map, regions};
    use super::DomainOrder;
    use crate::map::{
        ClusterMap, DOMAIN_ORDERS_VERSION, FailureDomain, MembersChange, MembersError, Policy,
        SlotsChange,
    };
    use crate::{DedupDomain, GroupId, NodeId, Slot};

    fn give(domain: u64, groups: &[u64]) -> MembersChange {
        let order = DomainOrder {
            groups: groups.iter().copied().map(GroupId).collect(),
            policy: Policy {
                copies: regions("b3"),
                survive: FailureDomain::Node,
                home: Some("b".to_owned()),
            },
        };
        MembersChange::DomainOrder(DedupDomain(domain), Some(order))
    }

    /// Groups 16 to 19, of which domain 7 has 17, in region b.
    fn given() -> ClusterMap {
        let mut map = map("a1 a2 b1 b2 b3");
        map.groups = ClusterMap::divide_slots(4);
        map.changed(&give(7, &[17])).unwrap()
    }

    fn groups_for(map: &ClusterMap, domain: u64) -> BTreeSet<u64> {
        let (runtime, _) = runtime::Runtime::simulated(1);
        let slots = (0..200).map(|_| map.slot_for(DedupDomain(domain), &*runtime.random));
        slots.map(|slot| map.group_of(slot).0).collect()
    }

    #[test]
    fn a_domain_has_its_groups_alone_and_they_vote_where_it_says() {
        let map = given();
        assert_eq!(groups_for(&map, 7), [17].into());
        assert_eq!(groups_for(&map, 0), [16, 18, 19].into());
        assert_eq!(map.seats(GroupId(17)).voters, [3, 4, 5].map(NodeId).into());
        assert_eq!(map.seats(GroupId(17)).learners, [1, 2].map(NodeId).into());
        assert_eq!(map.seats(GroupId(16)).voters.len(), 5);
        let map = map
            .changed(&MembersChange::DomainOrder(DedupDomain(7), None))
            .unwrap();
        assert_eq!(groups_for(&map, 7), [16, 17, 18, 19].into());
        assert_eq!(map.seats(GroupId(17)).voters.len(), 5);
    }

    #[test]
    fn what_cannot_be_given_or_kept_is_refused() {
        let map = given();
        for (groups, error) in [
            (&[17][..], MembersError::NotShared(GroupId(17))),
            (&[2], MembersError::NotShared(GroupId(2))),
            (&[], MembersError::GroupCount),
            (&[16, 18, 19], MembersError::GroupCount),
        ] {
            assert_eq!(map.changed(&give(8, groups)), Err(error));
        }
        let moving = map.moved(&SlotsChange::Divide(5)).unwrap();
        assert_eq!(
            moving.changed(&give(8, &[18])),
            Err(MembersError::SlotsMoving)
        );
        let drain = |map: ClusterMap, id| map.changed(&MembersChange::Drain(NodeId(id)));
        let drained = [3, 4].into_iter().try_fold(map, drain);
        assert!(
            matches!(drained, Err(MembersError::Policy(_))),
            "{drained:?}"
        );
    }

    #[test]
    fn more_groups_take_no_slot_from_a_domain_and_give_it_none() {
        let before = given();
        let mut after = before.moved(&SlotsChange::Divide(9)).unwrap();
        after.groups = after.moves.wanted.clone();
        assert_eq!(after.owners().len(), 9);
        for slot in (0..Slot::COUNT).map(Slot) {
            let domain = |map: &ClusterMap| map.domain_of(map.group_of(slot));
            assert_eq!(domain(&after), domain(&before));
        }
        assert!(before.moved(&SlotsChange::Divide(769)).is_ok());
        assert!(before.moved(&SlotsChange::Divide(770)).is_err());
    }

    #[test]
    fn they_are_written_at_the_end_of_a_map_and_in_none_of_an_earlier_version() {
        let mut map = given();
        map.machine_version = DOMAIN_ORDERS_VERSION;
        let bytes = postcard::to_vec(&map).unwrap();
        let orders = [1, 7, 1, 17, 1, 1, 1, b'b', 3, 0, 1, 1, b'b'];
        assert!(bytes.ends_with(&orders), "{bytes:?}");
        assert_eq!(postcard::from_bytes::<ClusterMap>(&bytes).unwrap(), map);
        map.machine_version -= 1;
        assert!(postcard::to_vec(&map).is_err());
        map.members.domains.clear();
        let earlier = postcard::to_vec(&map).unwrap();
        assert_eq!(earlier.len(), bytes.len() - orders.len());
    }
}
