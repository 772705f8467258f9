use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use git_id::ObjectId;
use git_pack::StoredPack;

use crate::limits::{MAX_PINNED_PACKS, PACK_PIN_DURATION};

/// Packs whose URIs were issued recently. They stay readable after maintenance replaces them, so
/// that a clone in progress does not fail. Clones of this value share the pins.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackUriPins(Arc<Mutex<VecDeque<PinnedPack>>>);

#[derive(Debug)]
struct PinnedPack {
    pack: StoredPack,
    /// The monotonic time at which the URI was issued.
    issued_at: Duration,
}

impl PackUriPins {
    /// Pins a pack for [`PACK_PIN_DURATION`].
    pub(super) fn pin(&self, pack: &StoredPack, now: Duration) {
        let checksum = pack.checksum();
        let mut pins = self.lock();
        pins.retain(|pin| {
            pin.issued_at + PACK_PIN_DURATION > now && pin.pack.checksum() != checksum
        });
        if pins.len() == MAX_PINNED_PACKS {
            pins.pop_front();
        }
        pins.push_back(PinnedPack {
            pack: pack.clone(),
            issued_at: now,
        });
    }

    /// Returns a pinned pack.
    pub(super) fn find(&self, checksum: &ObjectId) -> Option<StoredPack> {
        let pins = self.lock();
        let mut packs = pins.iter().map(|pin| &pin.pack);
        packs.find(|pack| pack.checksum() == *checksum).cloned()
    }

    /// Releases all packs, since one may hold purged objects.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<PinnedPack>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
