//! Statements that update issues after an import has inserted them. They publish no events.

use domain::Repository;
use domain::accounts::AccountMapping;
use domain::repositories::RepositoryCount;
use platform_db::{SqlBuilder, Statement, sql};

use crate::issues::numbers;
use crate::{IssueId, reindex};

/// Recounts the comments of issues and marks them for indexing. The statements must share a batch.
pub fn refresh(issues: &[IssueId]) -> Vec<Statement> {
    let of_issues = |start: &str| {
        SqlBuilder::new(sql!(start))
            .push_in("WHERE id", issues)
            .build()
    };
    let mut statements = vec![of_issues(
        "UPDATE issues SET comment_count = (SELECT count(*) FROM issue_posts p \
         WHERE p.issue_id = issues.id AND p.is_comment = 1)",
    )];
    statements.extend(reindex(of_issues("SELECT id FROM issues"), None));
    statements
}

/// Sets the open counts of a repository that has just become active, and makes new issues continue
/// after `highest_number`.
pub fn finish(repository: &Repository, highest_number: u64) -> [Statement; 3] {
    let key = repository.key;
    let open =
        "SELECT count(*) FROM issues WHERE repository_id = $1 AND is_closed = 0 AND is_pull = $2";
    [
        RepositoryCount::OpenIssues.set(key, sql!(open, key, false)),
        RepositoryCount::OpenPulls.set(key, sql!(open, key, true)),
        numbers(repository).create_at(highest_number),
    ]
}

/// Replaces the authors, actors and assignees of issues.
pub fn reassign(mapping: &AccountMapping, issues: &[IssueId]) -> Vec<Statement> {
    let columns = [
        ("issues", "author_id", "AND id"),
        ("issue_posts", "author_id", "AND issue_id"),
        ("issue_timeline", "actor_id", "AND issue_id"),
    ];
    let mut statements = Vec::from(columns.map(|(table, column, key)| {
        let mut update = mapping.replace_in_column(table, column);
        update.push_in(key, issues).build()
    }));
    // The new account may be assigned already, so these rows are copied and then deleted.
    let account = mapping.replacement("issue_assignees.account_id");
    let rows = SqlBuilder::new(sql!("FROM issue_assignees WHERE"))
        .push(account.clone())
        .push_in("IS NOT NULL AND issue_id", issues)
        .build();
    let copy = sql!("INSERT INTO issue_assignees (issue_id, account_id) SELECT issue_id,");
    let copy = SqlBuilder::new(copy)
        .push(account)
        .push(rows.clone())
        .push(sql!("ON CONFLICT DO NOTHING"))
        .build();
    statements.extend([copy, SqlBuilder::new(sql!("DELETE")).push(rows).build()]);
    statements
}
