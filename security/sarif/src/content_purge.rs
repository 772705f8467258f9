//! Removes the uploads and analyses of purged commits.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

use crate::uploads::BLOB_KIND;

pub(crate) const COPIES: &[Copies] = &[
    Copies::new(
        "sarif_upload",
        "SARIF uploads",
        RowScan {
            candidates: "SELECT id FROM security_sarif_uploads WHERE repository_id = $1",
            texts: "SELECT id, commit_sha FROM security_sarif_uploads WHERE id IN ({ids})",
            removal: &["DELETE FROM security_sarif_uploads WHERE id IN ({ids})"],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    )
    .with_blobs(BLOB_KIND),
    Copies::new(
        "sarif_analysis",
        "Code scanning analyses",
        RowScan {
            candidates: "SELECT id FROM security_sarif_analyses WHERE repository_id = $1",
            texts: "SELECT id, commit_sha FROM security_sarif_analyses WHERE id IN ({ids})",
            removal: &["DELETE FROM security_sarif_analyses WHERE id IN ({ids})"],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    ),
];
