//! The pack of updates: for what the newest commits changed, a delta on the version before it, in the
//! order of history.
//!
//! Packs are made for clones and for reading: the newest version of a file is whole, and older ones
//! build on it. Who fetches has an old version and wants the new, so that answer would have to be
//! made anew each time. Here it is ready, whatever the client has: whoever has a version has all before it
//! too, or is sent them. Clients of yesterday and of months ago copy other parts of the same pack.
//!
//! It is a thin pack with an index, as git writes them, apart from the packs that hold the repository,
//! which git would otherwise take it for. Objects are named by their content, so it is never wrong, only
//! more or less of use. Only deltas are in it: nothing is ever read out of it.

mod encode;

use std::path::{Path, PathBuf};

use git_id::{HashKind, ObjectId};

pub(crate) use encode::encode_updates;

use super::file::load;
use crate::entry::{Representation, parse_header};
use crate::objects::Pack;

/// Where an `objects` directory keeps the pack; the index is beside it.
pub(crate) fn updates_path(objects_directory: &Path) -> PathBuf {
    objects_directory.join("info").join("updates.pack")
}

/// The pack of updates, mapped into memory.
pub(crate) struct Updates {
    pack: Pack,
    /// For each position of the index, the place of the entry in the pack.
    places: Vec<u32>,
}

/// A delta of the pack of updates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Update<'a> {
    pub(crate) base: UpdateBase,
    /// Bytes of the delta.
    pub(crate) size: u64,
    /// The delta as a zlib stream.
    pub(crate) deflated: &'a [u8],
}

/// What a delta of the pack of updates builds on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UpdateBase {
    /// The entry at that place, which is before its own.
    Before(u32),
    /// An object that is not in the pack.
    Elsewhere(ObjectId),
}

impl Updates {
    /// Opens the pack of an `objects` directory; `None` if there is none that is whole.
    pub(crate) fn load(objects_directory: &Path, hash: HashKind) -> Option<Self> {
        let path = updates_path(objects_directory);
        load(&path, hash, |_| Ok(()))?;
        let pack = Pack::open(&path, hash);
        let pack =
            pack.inspect_err(|error| tracing::debug!(%error, "cannot open the pack of updates"));
        let pack = pack.ok()?;
        let mut places = vec![0; pack.count() as usize];
        for (place, position) in pack.by_offset().iter().enumerate() {
            places[*position as usize] = place as u32;
        }
        Some(Self { pack, places })
    }

    /// Returns whether an entry has failed verification.
    pub(crate) fn is_damaged(&self) -> bool {
        self.pack.is_damaged()
    }

    pub(crate) const fn pack(&self) -> &Pack {
        &self.pack
    }

    /// The place of the entry that makes an object.
    pub(crate) fn find(&self, id: &[u8]) -> Option<u32> {
        let position = self.pack.lookup(id)?;
        Some(self.places[position as usize])
    }

    /// The object that the entry at a place makes.
    pub(crate) fn id(&self, place: u32) -> ObjectId {
        self.pack.id(self.pack.by_offset()[place as usize])
    }

    /// The entry at a place; `None` if it is none that belongs here.
    pub(crate) fn get(&self, place: u32) -> Option<Update<'_>> {
        let start = self.pack.offset(self.pack.by_offset()[place as usize]);
        let bytes = self.pack.entry_of_rank(place as usize).ok()?;
        let header = parse_header(bytes, self.pack.hash()).ok()?;
        let base = match header.representation {
            Representation::Whole(_) => return None,
            Representation::Offset(distance) => {
                let base = self.pack.rank_of(start.checked_sub(distance)?)?;
                UpdateBase::Before(base as u32)
            }
            Representation::Reference(base) => UpdateBase::Elsewhere(base),
        };
        Some(Update {
            base,
            size: header.size,
            deflated: &bytes[header.length..],
        })
    }
}

impl std::fmt::Debug for Updates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Updates")
            .field("objects", &self.places.len())
            .finish_non_exhaustive()
    }
}
