//! The identity of a blob.

use chunking::BlobId;
use storage_node_api::{DedupDomain, Slot};

/// A stored file. Callers keep these three fields in their own rows and check permissions
/// against those rows: this type grants nothing by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Blob {
    /// The deduplication domain that holds its chunks.
    pub domain: DedupDomain,
    /// The SHA-256 of its bytes.
    pub digest: BlobId,
    /// Its length in bytes.
    pub size: u64,
    pub(crate) slot_hint: Option<Slot>,
}

impl Blob {
    /// Describes a blob from the caller's own rows.
    pub fn new(domain: DedupDomain, digest: BlobId, size: u64) -> Self {
        Self {
            domain,
            digest,
            size,
            slot_hint: None,
        }
    }

    /// Looks for the manifest in `slot` before consulting the `blobs` table. This also finds
    /// content that has an owner record but no row; see [`crate::Blobs::add_owner`].
    #[must_use]
    pub fn with_slot_hint(self, slot: Slot) -> Self {
        Self {
            slot_hint: Some(slot),
            ..self
        }
    }
}
