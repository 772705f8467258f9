//! The counts that modules keep in a repository's row, so that its tabs need no further query.

use platform_db::{SqlBuilder, Statement, sql};

use crate::RepositoryKey;

/// A count in a repository's row.
#[derive(Clone, Copy, Debug)]
pub enum RepositoryCount {
    /// Open issues.
    OpenIssues,
    /// Open pull requests.
    OpenPulls,
    /// Published releases.
    Releases,
}

impl RepositoryCount {
    fn column(self) -> &'static str {
        match self {
            Self::OpenIssues => "open_issue_count",
            Self::OpenPulls => "open_pull_count",
            Self::Releases => "release_count",
        }
    }

    /// Returns the statement that sets the count of an active repository to the result of a query.
    pub fn set(self, repository: RepositoryKey, count: Statement) -> Statement {
        let update = format!("UPDATE repositories SET {} =", self.column());
        SqlBuilder::new(sql!(update))
            .push_subquery(count)
            .push(sql!("WHERE id = $1 AND state = 'active'", repository))
            .build()
    }

    /// Returns the statements that add `step` if a query returns a row. They also apply to a deleted
    /// repository that can be restored.
    pub fn add_if(self, repository: RepositoryKey, step: i64, query: &Statement) -> [Statement; 2] {
        let column = self.column();
        ["repositories", "removed_repositories"].map(|table| {
            let update =
                format!("UPDATE {table} SET {column} = {column} + $1 WHERE id = $2 AND EXISTS");
            SqlBuilder::new(sql!(update, step, repository))
                .push_subquery(query.clone())
                .build()
        })
    }
}
