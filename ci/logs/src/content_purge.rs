//! Removes the annotations of the runs of purged commits. Logs and summaries stay until their run is deleted.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

pub(crate) const COPIES: &[Copies] = &[Copies::new(
    "annotation",
    "Workflow runs with annotations",
    RowScan {
        candidates: "SELECT r.id FROM ci_runs r WHERE r.repository_id = $1 \
            AND EXISTS (SELECT 1 FROM ci_annotations a WHERE a.run_id = r.id)",
        texts: "SELECT id, sha || ' ' || head_sha AS content FROM ci_runs WHERE id IN ({ids})",
        removal: &["DELETE FROM ci_annotations WHERE run_id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];
