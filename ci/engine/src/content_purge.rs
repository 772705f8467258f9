//! Removes from runs what they copied of purged commits: the title, the event's payload and the workflow's text.
//!
//! The runs and their jobs stay, because their logs can be found and deleted only through them.

use frontend_core::purge_steps::Copies;
use platform_db::{Batch, Db, DbError, RowScan};
use platform_jobs::Job;

use crate::RunId;
use crate::advance::Advance;

/// The new `version` makes an advance that has read the old definition start again.
const REMOVAL: &[&str] = &[
    "UPDATE ci_workflows SET name = path WHERE is_on_default_branch = 0 \
     AND id IN (SELECT workflow_id FROM ci_runs WHERE id IN ({ids}))",
    "UPDATE ci_runs SET version = version + 1, title = '[removed]', message = '', error_line = NULL, \
     name = coalesce((SELECT w.name FROM ci_workflows w WHERE w.id = ci_runs.workflow_id), path) WHERE id IN ({ids})",
    "DELETE FROM ci_definitions WHERE run_id IN ({ids})",
];

/// The runs that have a definition. Its event may quote another commit than the run's own.
const DEFINED: RowScan = RowScan {
    candidates: "SELECT r.id FROM ci_runs r WHERE r.repository_id = $1 \
        AND EXISTS (SELECT 1 FROM ci_definitions d WHERE d.run_id = r.id)",
    texts: "SELECT r.id, r.sha || ' ' || r.head_sha || ' ' || d.definition AS content FROM ci_runs r \
        JOIN ci_definitions d ON d.run_id = r.id WHERE r.id IN ({ids})",
    removal: REMOVAL,
    rows_per_query: RowScan::LONG_TEXTS,
};

/// The runs whose definition has expired.
const OLD: RowScan = RowScan {
    candidates: "SELECT r.id FROM ci_runs r WHERE r.repository_id = $1 AND r.title <> '[removed]' \
        AND NOT EXISTS (SELECT 1 FROM ci_definitions d WHERE d.run_id = r.id)",
    texts: "SELECT id, sha || ' ' || head_sha AS content FROM ci_runs WHERE id IN ({ids})",
    removal: REMOVAL,
    rows_per_query: RowScan::SHORT_TEXTS,
};

pub(crate) const COPIES: &[Copies] = &[
    Copies::new("workflow_run", "Workflow runs", DEFINED).with_statements(advance),
    Copies::new("workflow_run", "Older workflow runs", OLD),
];

/// Advances runs, which cancels an unfinished one that has no definition.
fn advance(db: &Db, ids: &[i64]) -> Result<Batch, DbError> {
    let mut batch = Batch::new();
    for id in ids {
        Advance { run: RunId(*id) }.enqueue(db, &mut batch)?;
    }
    Ok(batch)
}
