//! Checksums that are computed on first request.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use chunking::{BlobId, DigestKind, DigestSet};
use platform_blobs::{Blob, BlobError};
use platform_db::{scope, sql};
use serde::Deserialize;
use storage_node_api::DedupDomain;
use tokio::sync::watch;

use crate::content::parse_blob_id;
use crate::{Registry, RegistryError, Version};

/// The running computations by blob. Each closes its channel when it ends.
pub(crate) type Computations = Mutex<HashMap<String, watch::Receiver<()>>>;

#[derive(Deserialize)]
struct Row {
    id: String,
    domain: DedupDomain,
    #[serde(deserialize_with = "parse_blob_id")]
    sha256: BlobId,
    size: u64,
    sha512: Option<String>,
    sha1: Option<String>,
    md5: Option<String>,
}

impl Row {
    fn missing(&self) -> DigestSet {
        let all = [
            (DigestKind::Sha512, &self.sha512),
            (DigestKind::Sha1, &self.sha1),
            (DigestKind::Md5, &self.md5),
        ];
        all.iter()
            .filter(|it| it.1.is_none())
            .map(|it| it.0)
            .collect()
    }
}

impl Registry {
    /// Adds the missing checksums to a version's files, except to images and Hugging Face repositories. They stay
    /// unknown while they cannot be stored.
    #[boxed::future]
    pub async fn complete_checksums(&self, version: &Version) -> Result<(), RegistryError> {
        let select = "SELECT b.id, b.domain, b.sha256, b.size, b.sha512, b.sha1, b.md5 \
             FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE f.version_id = $1 AND b.sha512 || b.sha1 || b.md5 IS NULL AND b.type NOT IN ('container', 'huggingface')";
        let rows: Vec<Row> = self.db.fetch_all(sql!(select, version.target_id)).await?;
        if rows.is_empty() || scope::offline_age().is_some() {
            return Ok(());
        }
        scope::require_unscoped().await;
        for row in rows {
            let _ended = self.compute(row).changed().await;
        }
        Ok(())
    }

    /// Starts a computation that outlives the request, or joins the one that is running.
    fn compute(&self, row: Row) -> watch::Receiver<()> {
        let mut running = self
            .checksums
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        running.retain(|_, it| it.has_changed().is_ok());
        let entry = running.entry(row.id.clone()).or_insert_with(|| {
            let ((sender, receiver), blobs, db) =
                (watch::channel(()), self.blobs.clone(), self.db.clone());
            let store = async move {
                let blob = Blob::new(row.domain, row.sha256, row.size);
                let hashes = blobs.hash(&blob, row.missing()).await?;
                let update = sql!(
                    "UPDATE registry_blobs SET sha512 = coalesce(sha512, $2), sha1 = coalesce(sha1, $3), \
                     md5 = coalesce(md5, $4) WHERE id = $1",
                    row.id, hashes.sha512.map(hex::encode), hashes.sha1.map(hex::encode), hashes.md5.map(hex::encode),
                );
                Ok::<_, BlobError>(db.execute(update).await?)
            };
            let task = async move {
                if let Err(error) = store.await {
                    tracing::warn!(%error, "cannot add the checksums of a package file");
                }
                drop(sender);
            };
            self.state.runtime.tasks.spawn("checksum", Box::pin(task));
            receiver
        });
        entry.clone()
    }
}
