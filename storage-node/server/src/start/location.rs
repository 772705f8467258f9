//! Compares where a node's settings, its certificate and the cluster map place it.
//!
//! The map decides where content goes. A node that is elsewhere than the map says would receive content that is
//! confined to another region, so it does not start.

use storage_node_api::map::{ClusterMap, MembersChange, Node};

/// What a node's own files say about its place. A setting that is not given says nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// The setting `node.region`.
    pub region: Option<String>,
    /// The setting `node.zone`.
    pub zone: Option<String>,
    /// The setting `node.capacity`.
    pub capacity: Option<u64>,
    /// The regions that its certificate names.
    pub certified: Vec<String>,
}

/// A disagreement about a process's place.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem}: {remedy}")]
pub struct Contradiction {
    /// What disagrees.
    pub problem: String,
    /// What to run or change.
    pub remedy: String,
}

fn renewal(region: &str) -> String {
    format!(
        "renew its certificate with `devflow cluster invite node --region {region}` and `devflow cluster join --renew`"
    )
}

impl Location {
    fn certifies(&self, region: &str) -> bool {
        self.certified.is_empty() || self.certified.iter().any(|it| it == region)
    }

    /// Compares the settings with the certificate, for a node that is not in the map yet.
    pub fn check_certificate(&self) -> Result<(), Contradiction> {
        match &self.region {
            Some(region) if !self.certifies(region) => Err(Contradiction {
                problem: format!(
                    "node.region is {region}, but the node's certificate names {}",
                    self.certified.join(", ")
                ),
                remedy: format!("correct the setting, or {}", renewal(region)),
            }),
            _ => Ok(()),
        }
    }

    /// Compares the settings and the certificate with the node's entry in the map.
    pub fn check(&self, node: &Node) -> Result<(), Contradiction> {
        self.check_settings(node)?;
        self.check_certificate()?;
        match self.certified.first() {
            Some(certified) if !self.certifies(&node.region) => {
                let Node { id, region, .. } = node;
                Err(Contradiction {
                    problem: format!(
                        "the certificate of node {id} names {certified}, but the cluster map has it in {region}"
                    ),
                    remedy: format!(
                        "if it is in {certified}, run `devflow cluster node set {id} --region {certified}`; \
                         otherwise {}, or with a join secret set node.region, and restart it",
                        renewal(region)
                    ),
                })
            }
            _ => Ok(()),
        }
    }

    fn check_settings(&self, node: &Node) -> Result<(), Contradiction> {
        let (mut problems, mut flags) = (Vec::new(), String::new());
        for (name, given, mapped) in [
            ("region", self.region.clone(), node.region.clone()),
            ("zone", self.zone.clone(), node.zone.clone()),
            (
                "capacity",
                self.capacity.map(|it| it.to_string()),
                node.capacity.to_string(),
            ),
        ] {
            if let Some(given) = given.filter(|it| *it != mapped) {
                problems.push(format!(
                    "node.{name} is {given}, but the cluster map has {mapped} for node {}",
                    node.id
                ));
                flags += &format!(" --{name} {given}");
            }
        }
        if problems.is_empty() {
            return Ok(());
        }
        let uncertified = self.region.as_deref().filter(|it| !self.certifies(it));
        let renewal = uncertified.map_or(String::new(), |it| format!(", and {}", renewal(it)));
        Err(Contradiction {
            problem: problems.join("; "),
            remedy: format!(
                "correct the settings, or run `devflow cluster node set {}{flags}`{renewal}; \
                 if the cluster has no quorum without this node, first start it with the map's values",
                node.id
            ),
        })
    }

    /// Returns the change that the node must commit as it starts, if any. Only a single server, which has no address
    /// for `cluster node set`, changes its own entry. So does its first start as a cluster's node.
    pub(super) fn admit(
        &self,
        map: &ClusterMap,
        node: &Node,
    ) -> Result<Option<MembersChange>, Contradiction> {
        let Err(contradiction) = self.check(node) else {
            return Ok(None);
        };
        if !node.control.is_empty() {
            return Err(contradiction);
        }
        self.check_certificate()?;
        let change = MembersChange::Set {
            node: node.id,
            zone: self.zone.clone(),
            region: self.region.as_ref().or(self.certified.first()).cloned(),
            capacity: self.capacity,
        };
        match map.changed(&change) {
            Ok(_) => Ok(Some(change)),
            Err(error) => Err(Contradiction {
                remedy: format!("correct the settings, because {error}"),
                ..contradiction
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use storage_node_api::map::Node;
    use storage_node_api::{Incarnation, NodeId};

    use super::Location;

    #[test]
    fn every_disagreement_names_its_remedy() {
        let node = Node {
            id: NodeId(3),
            control: "n3:7000".to_owned(),
            bulk: "n3:7001".to_owned(),
            zone: "a".to_owned(),
            region: "eu".to_owned(),
            capacity: 1,
            incarnation: Incarnation(1),
            draining: false,
        };
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        for (region, zone, capacity, certified, remedy) in [
            ("", "", None, "", ""),
            ("eu", "a", Some(1), "us eu", ""),
            ("us", "", None, "", "node set 3 --region us`;"),
            ("us", "", None, "us", "node set 3 --region us`;"),
            ("us", "", None, "eu", "node set 3 --region us`, and renew"),
            ("", "b", Some(2), "eu", "node set 3 --zone b --capacity 2`"),
            ("eu", "", None, "us", "invite node --region eu`"),
            ("", "", None, "us", "node set 3 --region us`"),
        ] {
            let location = Location {
                region: given(region),
                zone: given(zone),
                capacity,
                certified: certified.split_whitespace().map(str::to_owned).collect(),
            };
            let found = location
                .check(&node)
                .err()
                .map(|it| it.remedy)
                .unwrap_or_default();
            assert_eq!(found.is_empty(), remedy.is_empty(), "{location:?}");
            assert!(found.contains(remedy), "{location:?}: {found}");
        }
    }
}
