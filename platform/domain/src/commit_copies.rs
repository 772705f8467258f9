//! Scans of the rows that describe a repository's commits, with which a purge of content removes them.

use platform_db::RowScan;

/// The activities of pushes.
pub const PUSH_ACTIVITIES: RowScan = RowScan {
    candidates: "SELECT id FROM activities WHERE repository_id = $1 \
        AND kind IN ('push', 'create_branch', 'push_tag')",
    texts: "SELECT id, details FROM activities WHERE id IN ({ids})",
    removal: &["DELETE FROM activities WHERE id IN ({ids})"],
    rows_per_query: RowScan::SHORT_TEXTS,
};

/// Commit statuses.
pub const STATUSES: RowScan = RowScan {
    candidates: "SELECT id FROM commit_statuses WHERE repository_id = $1",
    texts: "SELECT id, commit_id FROM commit_statuses WHERE id IN ({ids})",
    removal: &["DELETE FROM commit_statuses WHERE id IN ({ids})"],
    rows_per_query: RowScan::SHORT_TEXTS,
};
