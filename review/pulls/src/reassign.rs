//! Moves imported pull requests from placeholders to accounts.

use domain::accounts::AccountMapping;
use platform_db::Statement;
use tracker_core::IssueId;

/// Returns the statements that replace the accounts that merged and pushed to pull requests.
pub fn reassign(mapping: &AccountMapping, pulls: &[IssueId]) -> [Statement; 2] {
    [("pulls", "merged_by"), ("pull_revisions", "actor")].map(|(table, column)| {
        let mut update = mapping.replace_in_column(table, column);
        update.push_in("AND issue_id", pulls).build()
    })
}
