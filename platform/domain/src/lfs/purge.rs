//! Removing objects from a repository: chosen ones, or all with the locks when it is erased.

use async_trait::async_trait;
use chunking::BlobId;
use platform_blobs::{BlobError, Removal};
use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};
use storage_node_api::DedupDomain;

use crate::Repository;
use crate::lfs::Lfs;
use crate::limits::{DELETE_BATCH, LFS_BATCH, LFS_RECONCILE_BATCH};
use crate::repositories::PurgeStep;

/// Returns the statements that delete the objects whose `oid` meets `condition`, and queue for the reconciler those
/// that no fork shares. The last one deletes.
fn delete_objects(db: &Db, repository: &Repository, condition: Statement) -> [Statement; 2] {
    let queue = sql!(
        "INSERT INTO lfs_owners (owner, oid, slot, state, updated) \
         SELECT owner, oid, $2, 'dropping', $3 FROM lfs_objects o WHERE repository_id = $1 \
         AND NOT EXISTS (SELECT 1 FROM lfs_objects other \
         WHERE other.owner = o.owner AND other.repository_id <> $1) AND",
        repository.key,
        repository.slot().0,
        db.now(),
    );
    let delete = sql!(
        "DELETE FROM lfs_objects WHERE repository_id = $1 AND",
        repository.key
    );
    [queue, delete].map(|head| SqlBuilder::new(head).push(condition.clone()).build())
}

impl Lfs {
    /// Takes objects from a repository. Their bytes stay until [`Self::erase`] or the end of the grace period.
    #[boxed::future]
    pub async fn remove(&self, repository: &Repository, ids: &[BlobId]) -> Result<(), DbError> {
        for ids in ids.chunks(LFS_BATCH) {
            let condition = SqlBuilder::new(sql!("oid"))
                .push_in("", ids.iter().map(BlobId::to_string))
                .build();
            let statements = delete_objects(&self.db, repository, condition);
            self.db.execute(Vec::from(statements)).await?;
        }
        Ok(())
    }

    /// Deletes the bytes of removed objects now, unless something else holds them.
    #[boxed::future]
    pub async fn erase(&self, domain: DedupDomain, ids: &[BlobId]) -> Result<Removal, BlobError> {
        while self.reconcile().await? == u64::from(LFS_RECONCILE_BATCH) {}
        let mut removal = self.blobs.collect_now(domain, ids).await?;
        for ids in ids.chunks(LFS_BATCH) {
            let queued = SqlBuilder::new(sql!("SELECT count(*) FROM lfs_owners"))
                .push_in("WHERE oid", ids.iter().map(BlobId::to_string))
                .build();
            removal.is_pending |= self.db.fetch_one::<u64>(queued).await? > 0;
        }
        Ok(removal)
    }
}

/// Deletes a repository's objects in batches, and its locks. Unfinished uploads are left to expire.
#[derive(Debug)]
pub(crate) struct PurgeLfs(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeLfs {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (Self(db), key) = (self, repository.key);
        let next = sql!(
            "oid IN (SELECT oid FROM lfs_objects WHERE repository_id = $1 ORDER BY oid LIMIT $2)",
            key,
            DELETE_BATCH
        );
        let [queue, delete] = delete_objects(db, repository, next);
        let mut batch = Batch::from(queue);
        let objects = batch.push(delete);
        // A repository has at most `LFS_LOCKS` of these.
        batch.push(sql!("DELETE FROM lfs_locks WHERE repository_id = $1", key));
        let deleted = db.execute(batch).await?.changed(objects);
        Ok(Progress::more_if(deleted == DELETE_BATCH))
    }
}
