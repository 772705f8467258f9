//! Statements that update issues after an import has inserted them. They publish no events.

use domain::Repository;
use domain::accounts::AccountMapping;
use domain::repositories::RepositoryCount;
use platform_db::{Batch, Counter, Db, SqlBuilder, Statement, sql};

use crate::issues::numbers;
use crate::{IssueId, reindex_selected};

/// Adds statements that recount issues, and mark them for indexing.
pub fn refresh(db: &Db, batch: &mut Batch, issues: &[IssueId]) {
    batch.push(recount_issues(issues));
    let ids = SqlBuilder::new(sql!("SELECT id FROM issues"))
        .push_in("WHERE id", issues)
        .build();
    reindex_selected(db, batch, ids);
}

/// Recounts the comments, labels, assignees and votes of issues.
fn recount_issues(issues: &[IssueId]) -> Statement {
    let update = "UPDATE issues SET comment_count = (SELECT count(*) FROM issue_posts p \
         WHERE p.issue_id = issues.id AND p.is_comment = 1), \
         label_count = (SELECT count(*) FROM issue_labels l WHERE l.issue_id = issues.id), \
         assignee_count = (SELECT count(*) FROM issue_assignees a WHERE a.issue_id = issues.id), \
         votes = (SELECT count(*) FROM issue_reactions x WHERE x.issue_id = issues.id \
         AND x.post_id = issues.id AND x.content = '+1') - (SELECT count(*) FROM issue_reactions x \
         WHERE x.issue_id = issues.id AND x.post_id = issues.id AND x.content = '-1')";
    SqlBuilder::new(sql!(update))
        .push_in("WHERE id", issues)
        .build()
}

/// Returns the counter of a repository's issue numbers.
pub fn counter(repository: &Repository) -> Counter {
    numbers(repository)
}

/// Sets the open counts of an active repository.
pub fn recount(repository: &Repository) -> [Statement; 2] {
    let key = repository.key;
    let open =
        "SELECT count(*) FROM issues WHERE repository_id = $1 AND is_closed = 0 AND is_pull = $2";
    [
        RepositoryCount::OpenIssues.set(key, sql!(open, key, false)),
        RepositoryCount::OpenPulls.set(key, sql!(open, key, true)),
    ]
}

/// Sets the open counts of a repository that has just become active, and makes new issues continue
/// after `highest_number`.
pub fn finish(repository: &Repository, highest_number: u64) -> [Statement; 3] {
    let [issues, pulls] = recount(repository);
    [issues, pulls, numbers(repository).create_at(highest_number)]
}

/// Replaces the authors, actors, assignees and reacting accounts of issues.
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
    // The new account may have such a row already, so these are copied and then deleted.
    for (table, others) in [
        ("issue_assignees", "issue_id"),
        ("issue_reactions", "issue_id, post_id, content, created"),
    ] {
        let account = mapping.replacement(&format!("{table}.account_id"));
        let rows = SqlBuilder::new(sql!("WHERE"))
            .push(account.clone())
            .push_in("IS NOT NULL AND issue_id", issues)
            .build();
        let copy = format!("INSERT INTO {table} ({others}, account_id) SELECT {others},");
        let copy = SqlBuilder::new(sql!(copy))
            .push(account)
            .push(sql!(format!("FROM {table}")))
            .push(rows.clone())
            .push(sql!("ON CONFLICT DO NOTHING"))
            .build();
        let mut delete = SqlBuilder::new(sql!(format!("DELETE FROM {table}")));
        statements.extend([copy, delete.push(rows).build()]);
    }
    statements.push(recount_issues(issues));
    statements
}
