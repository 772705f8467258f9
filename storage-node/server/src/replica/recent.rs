use std::mem;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use kv::{Batch, Durability, KeyValue};
use raft::{Committed, Fault, GroupId};
use storage_node_machine::{Changes, encode_reply};

use super::manifests::NewManifests;
use super::view::Live;
use super::warm::Warm;
use super::{REPLICAS, STATE, parse_record, prefix, record};

/// Changes of a group that are written to the store at the latest when they have so many bytes.
const MAX_UNWRITTEN_BYTES: usize = 1 << 20;

/// What the newest entries of a group changed, before it is in the store.
///
/// Most entries change keys that the next ones change again (the feed, the repository that is pushed to),
/// or that are gone soon. So they are written together, when somebody reads the state or syncs it, when they
/// are many, and every second. The store is behind the log by that much, which after a crash brings it up
/// to date as it does after one that lost unsynced writes.
pub(super) struct Recent {
    group: GroupId,
    store: Arc<dyn KeyValue>,
    warm: Warm,
    newest: Newest,
    manifests: Arc<NewManifests>,
}

/// Where the newest state is.
enum Newest {
    /// All of it in the store. What is known of it goes on with the next entries.
    Written(Option<Box<Changes>>),
    /// In the store, but for these changes to this copy, which lead to this marker.
    Unwritten(u32, Bytes, Box<Changes>),
    /// Nowhere: applying or writing failed halfway. The log has it.
    Lost,
}

/// One group's, for its machine and those who read beside it.
pub(super) type SharedRecent = Arc<Mutex<Recent>>;

/// Alone with it. A panic meanwhile leaves it lost.
pub(super) fn lock(recent: &SharedRecent) -> MutexGuard<'_, Recent> {
    recent.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Recent {
    pub(super) fn new(
        group: GroupId,
        store: Arc<dyn KeyValue>,
        manifests: Arc<NewManifests>,
    ) -> Self {
        Self {
            manifests,
            group,
            store,
            warm: Warm::default(),
            newest: Newest::Written(None),
        }
    }

    /// The copy in use and the marker of the newest state.
    pub(super) fn record(&self) -> Result<(u32, Option<Bytes>), Fault> {
        match &self.newest {
            Newest::Unwritten(copy, marker, _) => Ok((*copy, Some(marker.clone()))),
            Newest::Written(_) => {
                let record = self.readable_record()?;
                record.ok_or_else(|| Fault::new(READ_RECORD, "the record is too short"))
            }
            Newest::Lost => Err(lost()),
        }
    }

    /// The record in the store. Nothing if there is one that cannot be read.
    pub(super) fn readable_record(&self) -> Result<Option<(u32, Option<Bytes>)>, Fault> {
        let record = self.store.get(REPLICAS, &self.group.0.to_be_bytes());
        let record = record.map_err(|error| Fault::new(READ_RECORD, error))?;
        Ok(match record {
            None => Some((0, None)),
            Some(value) => parse_record(&value).map(|(copy, marker)| (copy, Some(marker))),
        })
    }

    /// Applies entries and returns their answers.
    pub(super) fn apply(
        &mut self,
        entries: Vec<Committed>,
        marker: Bytes,
    ) -> Result<Vec<Bytes>, Fault> {
        let fault = |fault| Fault::new("apply an entry", fault);
        let (copy, _) = self.record()?;
        self.warm.of(copy);
        let known = match mem::replace(&mut self.newest, Newest::Lost) {
            Newest::Unwritten(_, _, changes) => Some(changes),
            Newest::Written(known) => known,
            Newest::Lost => return Err(lost()),
        };
        let live = self.live(copy);
        let mut changes = match known {
            Some(changes) => changes,
            None => {
                let group = storage_node_api::GroupId(self.group.0);
                Box::new(Changes::begin(group, &live).map_err(fault)?)
            }
        };
        let mut replies = Vec::with_capacity(entries.len());
        for Committed { index, command } in entries {
            replies.push(match command {
                Some(command) => {
                    let reply = changes.apply(&live, index, &command).map_err(fault)?;
                    super::answer(index, &encode_reply(&reply))
                }
                None => Bytes::new(),
            });
        }
        let is_much = changes.bytes() >= MAX_UNWRITTEN_BYTES;
        self.newest = Newest::Unwritten(copy, marker, changes);
        self.manifests.applied.notify_one();
        if is_much {
            self.write()?;
        }
        Ok(replies)
    }

    /// Puts all of the newest state into the store.
    pub(super) fn write(&mut self) -> Result<(), Fault> {
        let (copy, marker, mut changes) = match mem::replace(&mut self.newest, Newest::Lost) {
            Newest::Unwritten(copy, marker, changes) => (copy, marker, changes),
            Newest::Lost => return Err(lost()),
            written @ Newest::Written(_) => {
                self.newest = written;
                return Ok(());
            }
        };
        let doing = "write the applied changes";
        let writes = changes.finish(&self.live(copy));
        let writes = writes.map_err(|fault| Fault::new(doing, fault))?;
        self.warm.wrote(&writes);
        self.manifests.add(&writes);
        let prefix = prefix(self.group, copy);
        let mut batch = Batch::new();
        for write in writes {
            let key = [prefix.as_slice(), &write.key].concat();
            match write.value {
                Some(value) => batch.put(STATE, key, value),
                None => batch.delete(STATE, key),
            };
        }
        batch.put(
            REPLICAS,
            self.group.0.to_be_bytes().to_vec(),
            record(copy, &marker),
        );
        let written = self.store.write(batch, Durability::Buffered);
        written.map_err(|error| Fault::new(doing, error))?;
        self.newest = Newest::Written(Some(changes));
        Ok(())
    }

    fn live(&self, copy: u32) -> Live<'_> {
        Live {
            store: &*self.store,
            prefix: prefix(self.group, copy),
            warm: &self.warm,
        }
    }

    /// Writes nothing from now on, and is not read: another state takes the place of this one.
    pub(super) fn discard(&mut self) {
        self.newest = Newest::Lost;
    }

    /// The other state is in the store.
    pub(super) fn replaced(&mut self) {
        self.manifests.needs_scan.notify_one();
        self.newest = Newest::Written(None);
    }
}

const READ_RECORD: &str = "read the applied index of a replica";

fn lost() -> Fault {
    Fault::new("use the state", "an earlier use of it failed")
}
