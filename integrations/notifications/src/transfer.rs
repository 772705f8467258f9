//! Follows an issue to another repository.

use domain::RepositoryKey;
use platform_db::{Statement, sql};
use tracker_core::IssueId;

/// Moves its notifications.
pub(crate) fn move_rows(issue: IssueId, target: RepositoryKey) -> Vec<Statement> {
    vec![sql!(
        "UPDATE notifications SET repository_id = $2 WHERE issue_id = $1",
        issue,
        target
    )]
}
