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

/// Returns the condition that the author of `i` has responded to the review `v`: with other changes, a reply or a new request.
fn is_answered() -> String {
    let speaks =
        r#"(t.change LIKE '{"type":"commented"%' OR t.change LIKE '{"type":"review_submitted"%')"#;
    format!(
        "(NOT EXISTS (SELECT 1 FROM reviews w JOIN pulls wp ON wp.issue_id = w.issue_id WHERE w.issue_id = i.id \
         AND w.author_id = v.author_id AND w.sequence >= v.sequence AND w.carried_head = wp.head_commit) \
         OR EXISTS (SELECT 1 FROM issue_reviewers q WHERE q.issue_id = i.id AND q.reviewer_id = v.author_id AND q.is_requested = 1) \
         OR coalesce((SELECT t.actor_id FROM issue_timeline t WHERE t.issue_id = i.id AND t.actor_id IN (i.author_id, v.author_id) \
         AND {speaks} ORDER BY t.sequence DESC LIMIT 1), 0) = i.author_id)"
    )
}

/// Matches the pull requests whose author has not responded to a writer's request for changes.
pub fn unanswered_objection() -> Condition {
    let start = "EXISTS (SELECT 1 FROM reviews v WHERE v.issue_id = i.id AND v.is_latest = 1 AND v.is_official = 1 \
        AND v.is_dismissed = 0 AND v.verdict = $1";
    Condition::new(sql!(
        format!("{start} AND NOT {})", is_answered()),
        Verdict::ChangesRequested
    ))
}

/// Matches the pull requests that return to a reviewer, whose objection was answered or whose approval a push dismissed.
pub fn returned_to(account: domain::AccountId) -> Condition {
    let start = "SELECT i.id FROM issue_reviewers x CROSS JOIN issues i CROSS JOIN reviews v WHERE x.reviewer_id = $1 \
        AND i.id = x.issue_id AND i.is_closed = 0 AND i.is_draft = 0 AND v.issue_id = i.id AND v.author_id = $1 AND v.is_latest = 1 \
        AND v.is_dismissed = CASE v.verdict WHEN $2 THEN 0 ELSE 1 END";
    Condition::ids(sql!(
        format!("{start} AND {}", is_answered()),
        account,
        Verdict::ChangesRequested
    ))
}
