//! Removes the SBOMs of purged commits, and the reasons why their updates failed.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

use crate::sboms::BLOB_KIND;

pub(crate) const COPIES: &[Copies] = &[Copies::new(
    "sbom",
    "Uploaded SBOMs",
    RowScan {
        candidates: "SELECT id FROM dependency_sboms WHERE repository_id = $1",
        texts: "SELECT id, commit_sha FROM dependency_sboms WHERE id IN ({ids})",
        removal: &["DELETE FROM dependency_sboms WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)
.with_blobs(BLOB_KIND)];

pub(crate) const OF_UPDATES: &[Copies] = &[Copies::new(
    "dependency_update",
    "Failed dependency updates",
    RowScan {
        candidates: "SELECT id FROM dependency_updates WHERE repository_id = $1 AND message IS NOT NULL",
        texts: "SELECT id, coalesce(commit_sha, '') AS content FROM dependency_updates WHERE id IN ({ids})",
        removal: &["UPDATE dependency_updates SET message = NULL WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];
