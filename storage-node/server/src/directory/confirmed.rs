use std::collections::BTreeMap;
use std::io;

use runtime::{Files, Timestamp};
use serde::{Deserialize, Serialize};
use storage_node_api::GroupId;

use super::sealed::{Loaded, Sealed};

const FILE: Sealed = Sealed {
    name: "confirmed",
    aside: "confirmed.new",
    max_bytes: 1 << 20,
};

/// The confirmations that offline reads use after a restart. This is a stored format.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedConfirmations {
    /// The number of the cluster's recoveries, for which the indexes are valid.
    pub(crate) recoveries: u32,
    /// The start and the index of each group's confirmation.
    pub(crate) groups: BTreeMap<GroupId, (Timestamp, u64)>,
}

impl SavedConfirmations {
    /// Reads the file. One that cannot be read confirms nothing.
    pub(crate) fn load(files: &dyn Files) -> Self {
        match FILE.load(files) {
            Ok(Loaded::Whole(saved)) => saved,
            _ => Self::default(),
        }
    }

    pub(crate) fn save(&self, files: &dyn Files) -> io::Result<()> {
        FILE.save(files, self)
    }
}
