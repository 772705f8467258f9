//! Conditions on the reviews of pull requests, for the tracker's lists.

use platform_db::sql;
use tracker_core::{Condition, Verdict};

/// Matches those on which at least so many reviewers with write access stand by a verdict. Stale
/// reviews count unless they were dismissed.
pub fn verdicts(verdict: Verdict, at_least: u32) -> Condition {
    let count = "(SELECT count(*) FROM reviews v WHERE v.issue_id = i.id AND v.is_latest = 1 \
         AND v.is_official = 1 AND v.is_dismissed = 0 AND v.verdict = $1) >= $2";
    Condition::new(sql!(count, verdict, at_least))
}
