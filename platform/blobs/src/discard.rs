//! Removing the blobs of purged content without a grace period.

use chunking::BlobId;
use platform_db::{SqlBuilder, sql};
use runtime::Timestamp;
use storage_node_api::DedupDomain;

use crate::reference::drop_references;
use crate::schema::from_hex;
use crate::{BlobError, Blobs};

impl Blobs {
    /// Drops the references of some holders, and at once collects the blobs that have no other.
    #[boxed::future]
    pub async fn discard(&self, kind: &str, holders: &[String]) -> Result<(), BlobError> {
        let select = "SELECT b.domain, b.sha256 FROM blob_references r JOIN blobs b ON b.id = r.blob_id \
            WHERE r.kind = $1";
        let select = SqlBuilder::new(sql!(select, kind))
            .push_in("AND r.holder", holders)
            .build();
        let blobs: Vec<(i64, String)> = self.0.db.fetch_all(select).await?;
        if blobs.is_empty() {
            return Ok(());
        }
        // They count as released long ago, so that any collection takes them if this call ends early.
        let filter = SqlBuilder::new(sql!("kind = $1", kind))
            .push_in("AND holder", holders)
            .build();
        self.0
            .db
            .execute(drop_references(&filter, Timestamp(0)))
            .await?;
        for (domain, digest) in blobs {
            let digest = BlobId::from_bytes(from_hex(&digest)?);
            self.collect_now(DedupDomain(domain.cast_unsigned()), &[digest])
                .await?;
        }
        Ok(())
    }

    /// Collects what earlier discards have left. Returns `false` while a backup keeps a blob.
    #[boxed::future]
    pub async fn finish_discards(&self) -> Result<bool, BlobError> {
        self.collect().await?;
        let buried = sql!("SELECT count(*) FROM blob_tombstones");
        Ok(self.0.db.fetch_one::<u64>(buried).await? == 0)
    }
}
