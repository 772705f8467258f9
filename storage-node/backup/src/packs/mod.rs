//! Chunks in packs: each chunk once, however many backups have it.

mod catalogue;
mod codec;
mod reader;
mod writer;

pub(crate) use catalogue::{Catalogue, Place, read_index};
pub(crate) use codec::decode;
pub(crate) use reader::{PackReader, read_pack};
pub(crate) use writer::PackWriter;

use crate::format::PackId;

pub(crate) fn pack_name(pack: PackId) -> String {
    format!("packs/{pack}")
}

/// The mark of a pack whose bytes were found to be others than its id says. Whoever takes a backup then
/// uploads its chunks again.
pub(crate) fn damage_name(pack: PackId) -> String {
    format!("damaged/{pack}")
}

pub(crate) fn index_name(pack: PackId) -> String {
    format!("indexes/{pack}")
}
