//! The local cache: packs on disk, refs in memory.
//!
//! A repository's packs are in `repositories/<id>/objects/pack`, next to a `HEAD` and an empty
//! `refs`, so git tools recognize the directory as a repository. A download is written to a
//! temporary file and gets its final name only after it is verified against the hash in the pack
//! list. Files left by an earlier process are verified before their first use, and all files of
//! a repository again after a read has found damage.
//!
//! The whole directory can be deleted while no frontend runs. To make room, a running frontend
//! evicts only repositories that are not in use.

mod artefacts;
mod download;
mod ensure;
mod entry;
mod error;
mod evict;
mod layout;
mod load;
mod lost;
mod pack_cache;
mod partial;
mod readers;
mod replace;
mod residency;
mod verify;

pub(crate) use artefacts::{
    CachedArtefacts, DerivedFile, INFO_FILES, MULTI_PACK_INDEX, PACK_SIDECAR_SUFFIXES,
};
pub(crate) use entry::{Entry, OpenPacks};
pub use error::CacheError;
pub(crate) use layout::Quarantine;
pub(crate) use lost::Survey;
pub use pack_cache::PackCache;
pub(crate) use replace::PACK_EXTENSIONS;
