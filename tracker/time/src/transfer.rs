//! Follows an issue to another repository.

use domain::RepositoryKey;
use platform_db::{Statement, sql};
use tracker_core::IssueId;

/// Moves its tracked time and stopwatches.
pub(crate) fn move_rows(issue: IssueId, target: RepositoryKey) -> Vec<Statement> {
    vec![
        sql!(
            "UPDATE tracked_times SET repository_id = $2 WHERE issue_id = $1",
            issue,
            target
        ),
        sql!(
            "UPDATE stopwatches SET repository_id = $2 WHERE issue_id = $1",
            issue,
            target
        ),
    ]
}
