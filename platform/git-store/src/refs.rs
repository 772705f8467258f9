use git_serve::{Head, RefSnapshot, Reference};
use storage_node_api::refs::{RefCommand, RefList, RefOutcome};
use storage_node_api::repository::Pushed;

/// All refs at one version of a repository.
#[derive(Debug)]
pub(crate) struct VersionedRefs {
    pub version: u64,
    pub snapshot: std::sync::Arc<RefSnapshot>,
}

impl From<RefList> for VersionedRefs {
    fn from(list: RefList) -> Self {
        let refs = list
            .refs
            .into_iter()
            .map(|entry| Reference::new(entry.name, entry.target.id, entry.target.peeled))
            .collect();
        let snapshot = RefSnapshot::new(Some(Head::Symbolic(list.head)), refs);
        Self {
            version: list.version,
            snapshot: std::sync::Arc::new(snapshot),
        }
    }
}

impl VersionedRefs {
    /// Returns the refs after applying the push that directly follows this version.
    pub(crate) fn apply(&self, commands: &[RefCommand], pushed: &Pushed) -> Self {
        let mut refs = self.snapshot.refs().to_vec();
        let outcomes = commands.iter().zip(&pushed.outcomes);
        for (command, _) in outcomes.filter(|(_, outcome)| **outcome == RefOutcome::Updated) {
            let position = refs.binary_search_by(|reference| reference.name.cmp(&command.name));
            let new = command.new.as_ref();
            let new = new.map(|new| Reference::new(command.name.clone(), new.id, new.peeled));
            match (position, new) {
                (Ok(position), Some(new)) => refs[position] = new,
                (Ok(position), None) => drop(refs.remove(position)),
                (Err(position), Some(new)) => refs.insert(position, new),
                (Err(_), None) => {}
            }
        }
        let snapshot = RefSnapshot::new(self.snapshot.head().cloned(), refs);
        Self {
            version: pushed.version,
            snapshot: std::sync::Arc::new(snapshot),
        }
    }
}

#[cfg(test)]
mod tests {
    use git_id::{ObjectId, RefName};
    use storage_node_api::refs::{Ref, RefCommand, RefList, RefOutcome, Target};
    use storage_node_api::repository::Pushed;

    use super::VersionedRefs;

    fn target(byte: u8) -> Target {
        Target {
            id: ObjectId::from_bytes(&[byte; 20]).unwrap(),
            peeled: None,
        }
    }

    fn list(version: u64, refs: &[(&str, u8)]) -> VersionedRefs {
        let to_ref = |(name, byte): &(&str, u8)| Ref {
            name: RefName::branch(name).unwrap(),
            target: target(*byte),
        };
        VersionedRefs::from(RefList {
            version,
            head: RefName::branch("main").unwrap(),
            refs: refs.iter().map(to_ref).collect(),
        })
    }

    #[test]
    fn applies_only_the_successful_updates_of_a_push() {
        let before = list(7, &[("a", 1), ("c", 1), ("main", 1)]);
        let command = |name, new: Option<u8>| RefCommand {
            name: RefName::branch(name).unwrap(),
            old: None,
            new: new.map(target),
        };
        let commands = [
            command("b", Some(2)),
            command("c", None),
            command("main", Some(2)),
            command("a", Some(2)),
        ];
        let stale = RefOutcome::Stale { actual: None };
        let updated = RefOutcome::Updated;
        let pushed = Pushed {
            version: 8,
            outcomes: vec![updated.clone(), updated.clone(), updated, stale],
        };
        let after = before.apply(&commands, &pushed);
        let expected = list(8, &[("a", 1), ("b", 2), ("main", 2)]);
        assert_eq!(after.version, 8);
        assert_eq!(after.snapshot, expected.snapshot);
    }
}
