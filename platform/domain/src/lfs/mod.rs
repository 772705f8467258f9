//! Git LFS: the objects that a repository has, and its file locks.
//!
//! A row in `lfs_objects` is the only thing that gives a repository an object. That the same
//! content is stored elsewhere grants nothing: a client must send the bytes.
//!
//! The row's `owner` column identifies the upload that brought the object. Forks copy the row, so
//! they share that id, and purging the last copy queues the id in `lfs_owners` for
//! [`Lfs::reconcile`]. The id keeps the bytes alive in one of two ways:
//!
//! * as the holder of a blob reference, or
//! * as an owner record in the repository's slot, for objects stored before the blob tables
//!   existed (machine version 13).
//!
//! The protocols are in the frontend.

mod blocks;
mod copy;
mod lock;
#[cfg(test)]
mod lock_tests;
mod objects;
mod pointer;
mod purge;
mod reconcile;
mod store;
#[cfg(test)]
mod tests;
mod uploads;

use std::sync::{Arc, OnceLock};

use platform_blobs::Blobs;
use platform_db::Db;

pub use blocks::BlockQuery;
pub use lock::{Lock, LockError, LockFilter, NewLock, UnlockError};
pub use objects::LfsObject;
pub use pointer::{POINTER_BYTES, parse_pointer};
pub use store::StoreError;
pub use uploads::{ReceivedParts, ResumableTransfer, UploadKey};

pub(crate) use objects::copy_to_fork;
pub(crate) use purge::PurgeLfs;

/// The kind of the blob references that LFS holds.
const REFERENCE_KIND: &str = "lfs";

/// The LFS service. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Lfs {
    db: Db,
    blobs: Blobs,
    blocks: Arc<OnceLock<BlockQuery>>,
}

impl Lfs {
    pub(crate) fn new(db: Db, blobs: Blobs) -> Self {
        let blocks = Arc::default();
        Self { db, blobs, blocks }
    }
}
