use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use kv::{KeyValue, KvError};
use raft::GroupId;
use storage_node_machine::Fault;

use super::manifests::NewManifests;
use super::recent::{Recent, SharedRecent, lock};
use super::{Applied, DataMachine, StateView};

/// The states of this node's groups: in the store, and of each group what its newest entries changed, which
/// is written there later.
pub struct States {
    store: Arc<dyn KeyValue>,
    /// Of open replicas.
    recent: Mutex<BTreeMap<GroupId, Weak<Mutex<Recent>>>>,
    pub(crate) manifests: Arc<NewManifests>,
}

impl States {
    /// Those in this store.
    pub fn new(store: Arc<dyn KeyValue>) -> Self {
        Self {
            store,
            recent: Mutex::default(),
            manifests: Arc::default(),
        }
    }

    /// The replica of a group, as far as the store has it. `applied` is called after each batch of
    /// entries. There is one at a time: an earlier one is closed.
    pub fn machine(&self, group: GroupId, applied: Applied) -> DataMachine {
        let recent = Arc::new(Mutex::new(Recent::new(
            group,
            Arc::clone(&self.store),
            Arc::clone(&self.manifests),
        )));
        let earlier = self.all().insert(group, Arc::downgrade(&recent));
        if let Some(earlier) = earlier.and_then(|earlier| earlier.upgrade()) {
            // Somebody may be about to write it down.
            lock(&earlier).discard();
        }
        DataMachine::new(group, Arc::clone(&self.store), recent, applied)
    }

    /// The state of a group as it is now, with all that its open replica has applied. Empty if the group has
    /// none yet.
    pub fn view(&self, group: GroupId) -> Result<StateView, Fault> {
        let recent = self.all().get(&group).and_then(Weak::upgrade);
        if let Some(recent) = recent {
            let written = lock(&recent).write();
            written.map_err(|fault| Fault::Read(Box::new(fault)))?;
        }
        StateView::now(&*self.store, group)
    }

    /// Everything in the store is on the disk when this returns.
    pub fn sync(&self) -> Result<(), KvError> {
        self.store.sync()
    }

    /// Puts all that was applied into the store. Returns the groups whose replica cannot go on, since their
    /// newest state is lost, and why.
    pub fn write(&self) -> Vec<(GroupId, raft::Fault)> {
        let all: Vec<(GroupId, SharedRecent)> = {
            let mut all = self.all();
            all.retain(|_, recent| recent.strong_count() > 0);
            let open = all.iter();
            open.filter_map(|(group, recent)| Some((*group, recent.upgrade()?)))
                .collect()
        };
        let written = all
            .into_iter()
            .map(|(group, recent)| (group, lock(&recent).write()));
        written
            .filter_map(|(group, written)| Some((group, written.err()?)))
            .collect()
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<GroupId, Weak<Mutex<Recent>>>> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for States {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("States").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use kv::Memory;
    use raft::{Committed, Machine};
    use runtime::Survives;
    use storage_node_api::order::{Answer, Command, Query, Request};
    use storage_node_api::{RepositoryId, RequestId, Timestamp};
    use storage_node_machine::{encode_request, query};

    use super::*;
    use crate::replica::{REPLICAS, STATE};

    const GROUP: GroupId = GroupId(5);

    /// Entries that are refused, which is remembered, and the marker after them.
    fn apply(replica: &mut DataMachine, indexes: std::ops::RangeInclusive<u64>) {
        let last = *indexes.end();
        let entry = |index: u64| {
            let request = Request {
                id: RequestId(u128::from(index).to_le_bytes()),
                time: Timestamp(index),
                command: Command::SealRepository(RepositoryId([1; 16])),
            };
            let command = encode_request(&request).unwrap();
            Committed {
                index,
                command: Some(command),
            }
        };
        let marker = Bytes::from(vec![u8::try_from(last).unwrap()]);
        replica.apply(indexes.map(entry).collect(), marker).unwrap();
    }

    fn marker(replica: &mut DataMachine) -> Option<u8> {
        Some(replica.applied().unwrap()?[0])
    }

    /// Index and hash.
    fn state(view: Result<StateView, Fault>) -> (u64, [u8; 32]) {
        match query(&view.unwrap(), &Query::StateHash).unwrap() {
            Answer::StateHash { index, hash } => (index, hash),
            other => panic!("{other:?}"),
        }
    }

    fn states() -> (Memory, States) {
        let store = Memory::new(&[STATE, REPLICAS]);
        (store.clone(), States::new(Arc::new(store)))
    }

    fn replica(states: &States) -> DataMachine {
        states.machine(GROUP, Box::new(|| {}))
    }

    #[test]
    fn readers_see_what_was_applied_and_the_store_has_it_later() {
        let (_, alone) = states();
        let mut expected = replica(&alone);
        apply(&mut expected, 1..=5);
        let (store, states) = states();
        let mut first = replica(&states);
        apply(&mut first, 1..=3);
        assert_eq!(marker(&mut first), Some(3));
        assert_eq!(state(StateView::now(&store, GROUP)).0, 0);
        let seen = state(states.view(GROUP));
        assert_eq!(seen.0, 3);
        assert_eq!(state(StateView::now(&store, GROUP)), seen);
        apply(&mut first, 4..=5);
        // As if the process were killed here: the next one goes on where the store is, and the log has the rest.
        let again = States::new(Arc::new(store.crash(Survives::Everything)));
        let mut second = replica(&again);
        assert_eq!(marker(&mut second), Some(3));
        apply(&mut second, 4..=4);
        assert!(again.write().is_empty());
        apply(&mut second, 5..=5);
        assert_eq!(state(again.view(GROUP)), state(alone.view(GROUP)));
    }

    #[test]
    fn a_replica_writes_nothing_once_there_is_another() {
        let (store, states) = states();
        let mut first = replica(&states);
        apply(&mut first, 1..=2);
        first.sync().unwrap();
        apply(&mut first, 3..=9);
        let mut second = replica(&states);
        assert!(first.sync().is_err());
        assert!(states.write().is_empty());
        assert_eq!(marker(&mut second), Some(2));
        assert_eq!(state(StateView::now(&store, GROUP)).0, 2);
    }

    #[test]
    fn a_state_that_is_installed_replaces_what_was_not_written() {
        let (_, giver) = states();
        let mut from = replica(&giver);
        apply(&mut from, 1..=7);
        let (_, states) = states();
        let mut to = replica(&states);
        apply(&mut to, 1..=2);
        let mut parts = from.snapshot().unwrap();
        let mut received = to.begin_install().unwrap();
        apply(&mut to, 3..=4);
        while let Some(part) = parts.next(50).unwrap() {
            received.part(part).unwrap();
        }
        received.finish(Bytes::from_static(&[7])).unwrap();
        assert_eq!(marker(&mut to), Some(7));
        assert_eq!(state(states.view(GROUP)), state(giver.view(GROUP)));
        for (replica, of) in [(&mut to, &states), (&mut from, &giver)] {
            apply(replica, 8..=8);
            assert_eq!(state(of.view(GROUP)).0, 8);
        }
        assert_eq!(state(states.view(GROUP)), state(giver.view(GROUP)));
    }

    #[test]
    fn nothing_is_read_after_an_entry_that_could_not_be_applied() {
        let (store, states) = states();
        let mut replica = replica(&states);
        apply(&mut replica, 1..=2);
        let unreadable = Committed {
            index: 3,
            command: Some(Bytes::from_static(b"\xff")),
        };
        assert!(
            replica
                .apply(vec![unreadable], Bytes::from_static(&[3]))
                .is_err()
        );
        assert!(states.view(GROUP).is_err());
        let lost: Vec<GroupId> = states.write().into_iter().map(|(group, _)| group).collect();
        assert_eq!(lost, [GROUP]);
        assert!(replica.sync().is_err());
        assert_eq!(state(StateView::now(&store, GROUP)).0, 0);
    }
}
