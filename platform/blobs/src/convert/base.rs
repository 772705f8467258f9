//! The converted archive against whose contents a similar one is stored as patches.
//!
//! A base has contents of its own, so a restore never follows a chain.

use std::sync::Arc;

use chunking::BlobId;
use platform_db::{Guard, Statement, sql};
use platform_recipes::{AnchorFinder, Anchors};
use runtime::run_blocking;
use storage_node_api::DedupDomain;

use crate::limits::PATCHED_MAX_BYTES;
use crate::schema::{digest_value, from_hex};
use crate::source::{Scan, Source};
use crate::{Blob, BlobError, Blobs};

pub(super) struct Base {
    /// The id of its row.
    pub(super) id: i64,
    pub(super) contents: Source,
    pub(super) anchors: Arc<Anchors>,
}

impl Base {
    /// Reads the contents that an archive is restored from. They are its own or those of its base.
    #[boxed::future]
    pub(super) async fn of(
        blobs: &Blobs,
        domain: DedupDomain,
        archive: i64,
    ) -> Result<Option<Self>, BlobError> {
        let select = "SELECT coalesce(base_id, blob_id) AS id, contents, contents_size FROM blob_recipes \
            WHERE blob_id = $1 AND coalesce(base_id, blob_id) <> 0 AND contents_size <= $2";
        let query = sql!(select, archive, PATCHED_MAX_BYTES);
        let row: Option<(i64, String, u64)> = blobs.0.db.fetch_optional(query).await?;
        let Some((id, digest, size)) = row else {
            return Ok(None);
        };
        let blob = Blob::new(domain, BlobId::from_bytes(from_hex(&digest)?), size);
        let (contents, tasks) = (Source::whole(blobs, &blob), &*blobs.0.runtime.tasks);
        let (mut scan, mut finder) = (Scan::default(), AnchorFinder::default());
        while let Some(piece) = contents.read_next(&mut scan).await? {
            let push = move || {
                finder.push(&piece);
                finder
            };
            finder = run_blocking(tasks, "find anchors", push).await?;
        }
        let anchors = run_blocking(tasks, "sort anchors", move || finder.finish()).await?;
        Ok(Some(Self {
            id,
            contents,
            anchors: Arc::new(anchors),
        }))
    }

    /// Returns a statement that fails unless it still has these contents. Their later release then finds the patches.
    pub(super) fn guard(&self) -> Statement {
        let select = "SELECT blob_id FROM blob_recipes WHERE blob_id = $1 AND contents = $2 AND base_id IS NULL";
        sql!(select, self.id, digest_value(self.contents.blob.digest)).guarded(Guard::Rows(1))
    }
}
