//! Finds the pull requests that build on each other's branches.

use domain::{DbError, RepositoryKey};
use platform_db::{SqlBuilder, sql};
use tracker_core::IssueId;
use tracker_core::query::distinct;

use crate::limits::CHUNK;
use crate::pull::OPEN_FROM;
use crate::{Pull, Pulls};

impl Pulls {
    /// Returns the oldest open pull request from each of some branches of a repository into itself.
    #[boxed::future]
    pub async fn oldest_from_branches(
        &self,
        repository: RepositoryKey,
        branches: &[&str],
    ) -> Result<Vec<Pull>, DbError> {
        let select = "SELECT o.issue_id FROM pulls o WHERE o.repository_id = $1 AND o.number IN (SELECT min(p.number)";
        let mut found = Vec::new();
        for branches in branches.chunks(CHUNK) {
            let own = format!("{select} {OPEN_FROM} AND i.repository_id + 0 = $1");
            let select = SqlBuilder::new(sql!(own, repository))
                .push_in("AND p.head_branch", branches)
                .push(sql!("GROUP BY p.head_branch)"))
                .build();
            found.extend(self.select(select).await?);
        }
        Ok(found)
    }

    /// Returns the open pull requests that are chained to one by their branches, with at most `limit` in each direction.
    /// Downwards it follows the oldest one from each base branch.
    #[boxed::future]
    pub async fn chained_to(&self, pull: &Pull, limit: u32) -> Result<Vec<Pull>, DbError> {
        let below = format!(
            "SELECT o.issue_id FROM chain CROSS JOIN pulls c CROSS JOIN pulls o WHERE c.issue_id = chain.id \
             AND o.repository_id = $1 AND o.number = (SELECT min(p.number) {OPEN_FROM} \
             AND i.repository_id + 0 = $1 AND p.head_branch = c.base_branch)"
        );
        let above = "SELECT p.issue_id FROM chain CROSS JOIN pulls c CROSS JOIN pulls p CROSS JOIN issues i \
            WHERE c.issue_id = chain.id AND c.head_repository_id + 0 = $1 AND p.repository_id = $1 \
            AND p.base_branch = c.head_branch AND i.id = p.issue_id AND i.is_closed = 0";
        let (issue, mut ids) = (&pull.issue, Vec::<IssueId>::new());
        for step in [below.as_str(), above] {
            let select = format!(
                "WITH RECURSIVE chain (id) AS (SELECT CAST($2 AS BIGINT) UNION {step}) \
                 SELECT id FROM chain WHERE id <> $2 LIMIT $3"
            );
            let select = sql!(select, issue.repository_id, issue.id, limit);
            ids.append(&mut self.db().fetch_all(select).await?);
        }
        self.by_ids(&distinct(ids)).await
    }
}
