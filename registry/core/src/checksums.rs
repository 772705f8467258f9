//! Checksums that are computed on first request.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use chunking::{BlobId, DigestSet};
use platform_blobs::{Blob, BlobError};
use platform_db::{DbError, scope, sql};
use tokio::sync::watch;

use crate::{Registry, RegistryError, Version};

/// The running computations by blob. Each closes its channel when it ends.
pub(crate) type Computations = Mutex<HashMap<String, watch::Receiver<()>>>;

impl Registry {
    /// Adds the SHA-512 to those files of a version that were stored with all other checksums. It stays unknown
    /// while it cannot be stored.
    #[boxed::future]
    pub async fn complete_checksums(&self, version: &Version) -> Result<(), RegistryError> {
        let select = "SELECT b.id, b.domain, b.sha256, b.size FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE f.version_id = $1 AND b.sha512 IS NULL AND b.md5 IS NOT NULL";
        let rows: Vec<(String, _, String, u64)> =
            self.db.fetch_all(sql!(select, version.target_id)).await?;
        if rows.is_empty() || scope::offline_age().is_some() {
            return Ok(());
        }
        scope::require_unscoped().await;
        for (id, domain, digest, size) in rows {
            let digest = digest
                .parse::<BlobId>()
                .map_err(|error| DbError::Decode(error.to_string()))?;
            let _ended = self
                .compute(id, Blob::new(domain, digest, size))
                .changed()
                .await;
        }
        Ok(())
    }

    /// Starts a computation that outlives the request, or joins the one that is running.
    fn compute(&self, id: String, blob: Blob) -> watch::Receiver<()> {
        let mut running = self
            .checksums
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        running.retain(|_, it| it.has_changed().is_ok());
        let entry = running.entry(id.clone()).or_insert_with(|| {
            let ((sender, receiver), blobs, db) =
                (watch::channel(()), self.blobs.clone(), self.db.clone());
            let store = async move {
                let hash = blobs
                    .hash(&blob, DigestSet::SHA512)
                    .await?
                    .sha512
                    .map(hex::encode);
                Ok::<_, BlobError>(
                    db.execute(sql!(
                        "UPDATE registry_blobs SET sha512 = $2 WHERE id = $1",
                        id,
                        hash
                    ))
                    .await?,
                )
            };
            let task = async move {
                if let Err(error) = store.await {
                    tracing::warn!(%error, "cannot add the SHA-512 of a package file");
                }
                drop(sender);
            };
            self.state.runtime.tasks.spawn("checksum", Box::pin(task));
            receiver
        });
        entry.clone()
    }
}
