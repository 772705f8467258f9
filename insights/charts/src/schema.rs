//! The module's tables, and their removal.

use async_trait::async_trait;
use domain::Repository;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use platform_db::{Batch, Schema, sql};
use platform_jobs::{JobError, Progress};

use crate::InsightsModule;

pub(crate) const SCHEMA: Schema = Schema {
    module: "insights",
    migrations: &[("commits and complexity", TABLES)],
};

/// A `day` counts from the Unix epoch in UTC. `tip` is the default branch's commit when it was indexed, or empty,
/// and `checked` is the time just before. `digest` is the same in all rows of a day, and changes with any of them.
const TABLES: &str = "
CREATE TABLE insight_indexes (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    tip TEXT NOT NULL,
    checked BIGINT NOT NULL,
    is_partial BIGINT NOT NULL
);
CREATE TABLE insight_commits (
    repository_id BIGINT NOT NULL,
    day BIGINT NOT NULL,
    email TEXT NOT NULL,
    name TEXT NOT NULL,
    commits BIGINT NOT NULL,
    digest BIGINT NOT NULL,
    PRIMARY KEY (repository_id, day, email)
);
CREATE TABLE insight_complexity (
    repository_id BIGINT NOT NULL,
    day BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    functions BIGINT NOT NULL,
    complex_functions BIGINT NOT NULL,
    total BIGINT NOT NULL,
    PRIMARY KEY (repository_id, day)
)
";

#[async_trait]
impl PurgeStep for InsightsModule {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (forge, key) = (&self.state.forge, repository.key);
        let commits = "DELETE FROM insight_commits WHERE repository_id = $1 AND day IN \
                       (SELECT day FROM insight_commits WHERE repository_id = $1 ORDER BY day LIMIT $2)";
        let mut batch = Batch::from(sql!(commits, key, DELETE_BATCH));
        for table in ["insight_complexity", "insight_indexes"] {
            batch.push(sql!(
                format!("DELETE FROM {table} WHERE repository_id = $1"),
                key
            ));
        }
        let deleted = forge.db.execute(batch).await?.changed(0);
        Ok(Progress::more_if(deleted >= DELETE_BATCH))
    }
}
