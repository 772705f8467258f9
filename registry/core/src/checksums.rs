//! Checksums that are computed on first request.

use chunking::{BlobId, DigestSet};
use platform_blobs::Blob;
use platform_db::{DbError, scope, sql};

use crate::{Registry, RegistryError, Version};

impl Registry {
    /// Adds the SHA-512 to those files of a version that were stored with all other checksums.
    #[boxed::future]
    pub async fn complete_checksums(&self, version: &Version) -> Result<(), RegistryError> {
        let select = "SELECT b.id, b.domain, b.sha256, b.size FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE f.version_id = $1 AND b.sha512 IS NULL AND b.md5 IS NOT NULL";
        let rows: Vec<(String, _, String, u64)> =
            self.db.fetch_all(sql!(select, version.target_id)).await?;
        for (id, domain, digest, size) in rows {
            scope::require_unscoped().await;
            let digest = digest
                .parse::<BlobId>()
                .map_err(|error| DbError::Decode(error.to_string()))?;
            let hashes = self
                .blobs
                .hash(&Blob::new(domain, digest, size), DigestSet::SHA512)
                .await?;
            self.db
                .execute(sql!(
                    "UPDATE registry_blobs SET sha512 = $2 WHERE id = $1",
                    id,
                    hashes.sha512.map(hex::encode)
                ))
                .await?;
        }
        Ok(())
    }
}
