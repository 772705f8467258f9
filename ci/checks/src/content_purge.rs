//! Removes the check runs of purged commits, whose output and annotations quote them.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

pub(crate) const COPIES: &[Copies] = &[Copies::new(
    "check_run",
    "Check runs",
    RowScan {
        candidates: "SELECT id FROM check_runs WHERE repository_id = $1",
        texts: "SELECT id, head_sha FROM check_runs WHERE id IN ({ids})",
        removal: &[
            "DELETE FROM check_annotations WHERE check_run_id IN ({ids})",
            "DELETE FROM check_runs WHERE id IN ({ids})",
        ],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];
