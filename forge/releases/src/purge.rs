//! Removing the releases of a repository that is being erased.

use async_trait::async_trait;
use domain::Repository;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use platform_db::sql;
use platform_jobs::{JobError, Progress};

use crate::store::ReleaseStore;

#[async_trait]
impl PurgeStep for ReleaseStore {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let next =
            |table| format!("SELECT id FROM {table} WHERE repository_id = $1 ORDER BY id LIMIT $2");
        let key = repository.key;
        let batch = self.delete_assets(&sql!(next("release_assets"), key, DELETE_BATCH));
        let deletion = batch.len() - 1;
        if self.db.execute(batch).await?.changed(deletion) == DELETE_BATCH {
            return Ok(Progress::More);
        }
        let delete = format!("DELETE FROM releases WHERE id IN ({})", next("releases"));
        let results = self.db.execute(sql!(delete, key, DELETE_BATCH)).await?;
        Ok(Progress::more_if(results.changed(0) == DELETE_BATCH))
    }
}
