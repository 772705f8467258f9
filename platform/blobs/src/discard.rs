//! Removing the blobs of purged content without a grace period.

use chunking::BlobId;
use platform_db::{SqlBuilder, sql};
use storage_node_api::DedupDomain;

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
        self.release_now(kind, holders).await?;
        for (domain, digest) in blobs {
            let digest = BlobId::from_bytes(from_hex(&digest)?);
            self.collect_now(DedupDomain(domain.cast_unsigned()), &[digest])
                .await?;
        }
        Ok(())
    }
}
