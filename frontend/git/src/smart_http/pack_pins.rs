use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use git_id::ObjectId;
use git_pack::StoredPack;

use crate::limits::{PACK_HELD, PACKS_HELD};

/// Packs whose addresses were given out lately. They stay readable when others take their place in the
/// repository, so that a clone that was sent to one does not fail for the maintenance. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackUriPins(Arc<Mutex<VecDeque<Given>>>);

#[derive(Debug)]
struct Given {
    pack: StoredPack,
    /// By the clock of this process.
    at: Duration,
}

impl PackUriPins {
    /// Holds a pack for [`PACK_HELD`] from now on.
    pub(super) fn hold(&self, pack: &StoredPack, now: Duration) {
        let checksum = pack.checksum();
        let mut given = self.lock();
        given.retain(|given| given.at + PACK_HELD > now && given.pack.checksum() != checksum);
        if given.len() == PACKS_HELD {
            given.pop_front();
        }
        given.push_back(Given {
            pack: pack.clone(),
            at: now,
        });
    }

    /// A pack that is still held.
    pub(super) fn find(&self, checksum: &ObjectId) -> Option<StoredPack> {
        let given = self.lock();
        let mut packs = given.iter().map(|given| &given.pack);
        packs.find(|pack| pack.checksum() == *checksum).cloned()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Given>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
