//! The module's tables, and their removal with a repository.

use async_trait::async_trait;
use domain::Repository;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use platform_db::{Batch, Db, Schema, sql};
use platform_jobs::{JobError, Progress};

pub(crate) const SCHEMA: Schema = Schema {
    module: "merge",
    migrations: &[("merge intents and pending merges", TABLES)],
};

/// `intent`, `options` and `contexts` are JSON. `sequence` orders a merge queue, and is 0 for
/// auto-merge. The `id` of a pending merge changes with every update, and guards
/// the next one.
const TABLES: &str = "
CREATE TABLE merge_intents (
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    id BIGINT NOT NULL,
    intent TEXT NOT NULL,
    PRIMARY KEY (repository_id, number)
);
CREATE TABLE pending_merges (
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    id BIGINT NOT NULL,
    issue_id BIGINT NOT NULL,
    actor_id BIGINT NOT NULL,
    branch TEXT NOT NULL,
    head TEXT NOT NULL,
    method TEXT NOT NULL,
    options TEXT NOT NULL,
    contexts TEXT NOT NULL DEFAULT '[]',
    sequence BIGINT NOT NULL,
    created BIGINT NOT NULL,
    group_commit TEXT,
    group_parent TEXT,
    group_built BIGINT,
    PRIMARY KEY (repository_id, number)
);
CREATE INDEX pending_merges_issue ON pending_merges (issue_id);
CREATE INDEX pending_merges_queue ON pending_merges (repository_id, branch, sequence);
CREATE INDEX pending_merges_head ON pending_merges (repository_id, head);
CREATE INDEX pending_merges_group ON pending_merges (repository_id, group_commit)
";

/// Removes the rows of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) db: Db,
}

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let mut batch = Batch::new();
        let deletions = ["merge_intents", "pending_merges"].map(|table| {
            let delete = format!(
                "DELETE FROM {table} WHERE repository_id = $1 AND number IN \
                 (SELECT number FROM {table} WHERE repository_id = $1 LIMIT $2)"
            );
            batch.push(sql!(delete, repository.key, DELETE_BATCH))
        });
        let results = self.db.execute(batch).await?;
        let is_full = |index: &usize| results.changed(*index) == DELETE_BATCH;
        Ok(Progress::more_if(deletions.iter().any(is_full)))
    }
}
