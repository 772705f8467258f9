//! The reconciler, which gives up the bytes of objects that no repository has any more.

use std::time::Duration;

use platform_blobs::BlobError;
use platform_db::{DbError, SqlBuilder, Statement, sql};
use storage_node_api::{Slot, Timestamp};

use crate::lfs::objects::parse_id;
use crate::lfs::{Lfs, REFERENCE_KIND};
use crate::limits::{LFS_GIVEN_UP_AFTER, LFS_RECONCILE_BATCH, LFS_UNFINISHED_FOR};

/// The tables in which earlier releases kept the parts of unfinished uploads.
const OLD_PART_TABLES: [&str; 2] = ["lfs_parts", "lfs_begun"];

impl Lfs {
    /// Handles up to [`LFS_RECONCILE_BATCH`] of the ids queued in `lfs_owners`, releasing the blob
    /// reference or removing the owner record of each. Returns how many. Several processes may
    /// run it at once.
    #[boxed::future]
    pub async fn reconcile(&self) -> Result<u64, BlobError> {
        self.queue_abandoned().await?;
        self.release_queued().await
    }

    /// Queues the owner records that crashed or abandoned uploads left without the blob tables.
    async fn queue_abandoned(&self) -> Result<(), DbError> {
        let crashed = sql!(
            "SELECT owner FROM lfs_owners WHERE state = 'storing' AND updated <= $1 \
             ORDER BY updated, owner LIMIT $2",
            self.cutoff(LFS_GIVEN_UP_AFTER),
            LFS_RECONCILE_BATCH,
        );
        let give_up = sql!("UPDATE lfs_owners SET state = 'dropping'");
        self.apply_to(crashed, [give_up]).await?;
        for table in OLD_PART_TABLES {
            let expired = sql!(
                format!(
                    "SELECT owner FROM {table} WHERE updated <= $1 ORDER BY updated, owner LIMIT $2"
                ),
                self.cutoff(LFS_UNFINISHED_FOR),
                LFS_RECONCILE_BATCH,
            );
            let queue = sql!(format!(
                "INSERT INTO lfs_owners (owner, oid, slot, state, updated) \
                 SELECT owner, part, slot, 'dropping', updated FROM {table}"
            ));
            let delete = sql!(format!("DELETE FROM {table}"));
            self.apply_to(expired, [queue, delete]).await?;
        }
        Ok(())
    }

    /// Runs `statements` on the rows of the owners that `select` returns, if it returns any.
    async fn apply_to<const N: usize>(
        &self,
        select: Statement,
        statements: [Statement; N],
    ) -> Result<(), DbError> {
        if self
            .db
            .fetch_all::<String>(select.clone())
            .await?
            .is_empty()
        {
            return Ok(());
        }
        let batch = statements.map(|statement| {
            let mut statement = SqlBuilder::new(statement);
            statement
                .push(sql!("WHERE owner IN ("))
                .push(select.clone());
            statement.push(sql!(")")).build()
        });
        self.db.execute(Vec::from(batch)).await?;
        Ok(())
    }

    /// Releases one batch of queued ids, then deletes their rows. Each step is idempotent.
    async fn release_queued(&self) -> Result<u64, BlobError> {
        let query = sql!(
            "SELECT owner, oid, slot FROM lfs_owners WHERE state = 'dropping' \
             ORDER BY updated, owner LIMIT $1",
            LFS_RECONCILE_BATCH,
        );
        let queued: Vec<(String, String, u16)> = self.db.fetch_all(query).await?;
        if queued.is_empty() {
            return Ok(0);
        }
        let owners: Vec<_> = queued.iter().map(|(owner, ..)| owner.clone()).collect();
        let mut released = self.blobs.release_now(REFERENCE_KIND, &owners).await?;
        for (owner, oid, slot) in queued {
            if !released.contains(&owner) {
                let (digest, id) = (parse_id(&oid)?, parse_id(&owner)?);
                if self.blobs.remove_owner(Slot(slot), digest, id).await? {
                    released.push(owner);
                }
            }
        }
        if !released.is_empty() {
            let mut delete = SqlBuilder::new(sql!("DELETE FROM lfs_owners"));
            let delete = delete.push_in("WHERE owner", &released).build();
            self.db.execute(delete).await?;
        }
        Ok(released.len() as u64)
    }

    fn cutoff(&self, age: Duration) -> Timestamp {
        let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        Timestamp(self.db.now().millis().saturating_sub(age))
    }
}
