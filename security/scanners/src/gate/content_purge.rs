//! Removes the scans of purged commits.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

pub(super) const COPIES: &[Copies] = &[Copies::new(
    "commit_scan",
    "Scans for deployments",
    RowScan {
        candidates: "SELECT id FROM security_commit_scans WHERE repository_id = $1",
        texts: "SELECT id, commit_sha FROM security_commit_scans WHERE id IN ({ids})",
        removal: &["DELETE FROM security_commit_scans WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];
