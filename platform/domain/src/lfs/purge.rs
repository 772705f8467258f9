//! Removing the objects and locks of a repository that is being erased.

use async_trait::async_trait;
use platform_db::{Batch, Db, sql};
use platform_jobs::{JobError, Progress};

use crate::Repository;
use crate::limits::DELETE_BATCH;
use crate::repositories::PurgeStep;

/// The objects of the next batch.
const NEXT_OBJECTS: &str = "repository_id = $1 AND oid IN \
    (SELECT oid FROM lfs_objects WHERE repository_id = $1 ORDER BY oid LIMIT $2)";

/// Deletes objects in batches, and queues for the reconciler those that no fork shares.
/// Unfinished uploads are left to expire.
#[derive(Debug)]
pub(crate) struct PurgeLfs(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeLfs {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (Self(db), key) = (self, repository.key);
        let mut batch = Batch::from(sql!(
            format!(
                "INSERT INTO lfs_owners (owner, oid, slot, state, updated) \
                 SELECT owner, oid, $3, 'dropping', $4 FROM lfs_objects o WHERE {NEXT_OBJECTS} \
                 AND NOT EXISTS (SELECT 1 FROM lfs_objects other \
                 WHERE other.owner = o.owner AND other.repository_id <> $1)"
            ),
            key,
            DELETE_BATCH,
            repository.slot().0,
            db.now(),
        ));
        let delete = format!("DELETE FROM lfs_objects WHERE {NEXT_OBJECTS}");
        let objects = batch.push(sql!(delete, key, DELETE_BATCH));
        // A repository has at most `LFS_LOCKS` of these.
        batch.push(sql!("DELETE FROM lfs_locks WHERE repository_id = $1", key));
        let deleted = db.execute(batch).await?.changed(objects);
        Ok(Progress::more_if(deleted == DELETE_BATCH))
    }
}
