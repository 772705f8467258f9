//! Follows an issue to another repository.

use domain::RepositoryKey;
use platform_db::{Statement, sql};
use tracker_core::IssueId;

/// Removes it from its former repository's boards, and keeps it on the organisation's.
pub(crate) fn move_rows(issue: IssueId, target: RepositoryKey) -> Vec<Statement> {
    vec![
        sql!(
            "DELETE FROM board_cards WHERE issue_id = $1 AND EXISTS (SELECT 1 FROM project_boards b \
             WHERE b.id = board_cards.board_id AND b.is_organization = 0 AND b.owner_id <> $2)",
            issue,
            target
        ),
        sql!(
            "UPDATE board_cards SET repository_id = $2 WHERE issue_id = $1",
            issue,
            target
        ),
    ]
}
