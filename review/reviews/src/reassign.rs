//! Moves imported reviews from placeholders to accounts.

use domain::accounts::AccountMapping;
use platform_db::Statement;
use tracker_core::IssueId;

/// Returns the statements that replace the reviewers of pull requests, and the resolvers of
/// their threads.
pub fn reassign(mapping: &AccountMapping, pulls: &[IssueId]) -> [Statement; 2] {
    [("reviews", "author_id"), ("review_threads", "resolver_id")].map(|(table, column)| {
        let mut update = mapping.replace_in_column(table, column);
        update.push_in("AND issue_id", pulls).build()
    })
}
