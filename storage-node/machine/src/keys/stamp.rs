use storage_node_api::Slot;
use storage_node_api::freshness::Stamp;

use super::{Family, Key, Parts, write_slot};

/// The highest stamp of the commands that have moved refs in a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StampKey(pub(crate) Slot);

impl Key for StampKey {
    const FAMILY: Family = Family::Stamp;
    type Value = Stamp;

    fn write(&self, out: &mut Vec<u8>) {
        write_slot(self.0, out);
    }

    fn read(parts: &mut Parts<'_>) -> Option<Self> {
        parts.slot().map(Self)
    }
}
