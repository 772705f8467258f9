//! Conditions on the reviews of pull requests, for the tracker's lists.

use platform_db::{Statement, sql};
use tracker_core::query::concat;
use tracker_core::{Condition, Verdict};

/// Returns the SQL expression that counts the reviewers of the issue `i` who have write access and
/// stand by a verdict. Stale reviews count unless they were dismissed.
pub fn verdict_count(verdict: Verdict) -> Statement {
    let count = "(SELECT count(*) FROM reviews v WHERE v.issue_id = i.id AND v.is_latest = 1 \
         AND v.is_official = 1 AND v.is_dismissed = 0 AND v.verdict = $1)";
    sql!(count, verdict)
}

/// Matches those whose [`verdict_count`] is at least a number.
pub fn verdicts(verdict: Verdict, at_least: u32) -> Condition {
    Condition::new(concat([verdict_count(verdict), sql!(">= $1", at_least)]))
}
