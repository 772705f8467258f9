//! The ancestors of a fork, including deleted ones that can be restored.

use platform_db::{Statement, sql};

use crate::RepositoryKey;

impl RepositoryKey {
    /// Returns a query for the `id` of this repository and of those that it descends from. One row is NULL.
    pub fn lineage_query(self) -> Statement {
        sql!(
            "WITH RECURSIVE lineage (id) AS (SELECT CAST($1 AS BIGINT) UNION SELECT COALESCE(\
             (SELECT r.fork_of FROM repositories r WHERE r.id = lineage.id), \
             (SELECT d.fork_of FROM removed_repositories d WHERE d.id = lineage.id)) \
             FROM lineage WHERE lineage.id IS NOT NULL) SELECT id FROM lineage",
            self
        )
    }
}
