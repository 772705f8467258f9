//! Scans of stored payloads, with which a module deletes those that quote purged content.

use platform_db::RowScan;

/// The waiting events of a name.
pub const WAITING_EVENTS: RowScan = RowScan {
    candidates: "SELECT id FROM events WHERE position <= 0 AND name = $1",
    texts: "SELECT id, payload FROM events WHERE id IN ({ids})",
    removal: &["DELETE FROM events WHERE id IN ({ids})"],
    rows_per_query: RowScan::LONG_TEXTS,
};

/// The jobs whose name matches a `LIKE` pattern.
pub const WAITING_JOBS: RowScan = RowScan {
    candidates: "SELECT id FROM jobs WHERE name LIKE $1",
    texts: "SELECT id, payload FROM jobs WHERE id IN ({ids})",
    removal: &["DELETE FROM jobs WHERE id IN ({ids})"],
    rows_per_query: RowScan::LONG_TEXTS,
};

/// The dead jobs whose name matches a `LIKE` pattern, with their errors.
pub const DEAD_JOBS: RowScan = RowScan {
    candidates: "SELECT id FROM jobs WHERE state = 'dead' AND name LIKE $1",
    texts: "SELECT id, payload || ' ' || coalesce(last_error, '') AS content FROM jobs WHERE id IN ({ids})",
    ..WAITING_JOBS
};
