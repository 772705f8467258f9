//! Repairs lost content from backups.

use std::collections::BTreeSet;
use std::sync::Arc;

use backup::{
    Destination, Extractor, FindError, Holders, LostBlob, LostError, ObjectError, Progress, Rate,
    Silent,
};
use chunking::Manifest;
use domain::Forge;
use git_serve::RepositoryError;
use git_store::GitStore;
use platform_blobs::{BlobError, Expected, WriteOptions};
use platform_db::DbError;
use storage_node_api::DedupDomain;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;

use super::{Losses, repacked};

/// The reason why a repair has stopped. Running it again continues it.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// The search for lost content failed.
    #[error(transparent)]
    Search(#[from] LostError),
    /// Chunks could not be read or stored.
    #[error(transparent)]
    Chunks(#[from] backup::RestoreError),
    /// There is no backup.
    #[error(transparent)]
    Find(#[from] FindError),
    /// The destination could not be read.
    #[error(transparent)]
    Object(#[from] ObjectError),
    /// A file could not be stored.
    #[error(transparent)]
    Blob(#[from] BlobError),
    /// A backup's pack could not be written to the disk.
    #[error("write a pack of the backup to a temporary file")]
    Io(#[from] std::io::Error),
    /// A repository could not be repaired.
    #[error(transparent)]
    Repository(#[from] RepositoryError),
    /// A query or batch failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

/// Takes what is lost from any backup of a destination. Returns the losses before and after.
// Not boxed: the futures of `backup` are not `Send`.
pub async fn repair(
    (forge, git): (&Forge, &GitStore),
    holders: &dyn Holders,
    (source, rate): (&Destination, Arc<Rate>),
    progress: &dyn Progress,
) -> Result<[Losses; 2], RepairError> {
    let (storage, runtime) = (forge.db.storage(), forge.db.runtime());
    let search = async || -> Result<(Vec<LostBlob>, Losses), RepairError> {
        let found = backup::lost(Arc::clone(storage), runtime.clone(), holders, &Silent).await?;
        let losses = Losses::of(forge, &found.lost).await?;
        Ok((found.lost, losses))
    };
    let backups = backup::list(source).await?;
    if backups.is_empty() {
        return Err(FindError::None.into());
    }
    progress.say("searching for lost content");
    let (lost, before) = search().await?;
    if lost.is_empty() {
        before.record(forge).await?;
        return Ok([before, Losses::default()]);
    }
    let bytes = backup::repair((&**storage, runtime), source, Arc::clone(&rate), &lost).await?;
    progress.say(&format!(
        "took {bytes} bytes of lost chunks from the backups"
    ));
    let (lost, mut after) = search().await?;
    after.record(forge).await?;

    // An older backup may have the original of a file that was converted since.
    let mut files = after.digests.clone();
    for blob in &lost {
        files.remove(&(blob.domain, blob.blob));
    }
    let newest_first = Vec::from_iter(
        backups
            .iter()
            .rev()
            .filter(|it| it.1.is_ok())
            .map(|it| it.0),
    );
    for id in &newest_first {
        if files.is_empty() {
            break;
        }
        let backup = Extractor::open(source, Arc::clone(&rate), Some(*id)).await?;
        let digests = BTreeSet::from_iter(files.iter().map(|it| it.1));
        let manifests = backup.select(&[], &digests).await?.manifests;
        for (domain, digest) in files.clone() {
            let Some(manifest) = manifests.get(&digest) else {
                continue;
            };
            match upload(forge, &backup, domain, manifest).await {
                Ok(()) => _ = files.remove(&(domain, digest)),
                Err(RepairError::Object(ObjectError::Damaged { .. })) => {}
                Err(error) => return Err(error),
            }
        }
    }
    repacked::repair_all(
        (forge, git),
        (source, &rate, &newest_first),
        &lost,
        progress,
    )
    .await?;
    if !lost.is_empty() {
        (_, after) = search().await?;
        after.record(forge).await?;
    }
    Ok([before, after])
}

/// Stores a file of a backup as an upload would.
async fn upload(
    forge: &Forge,
    backup: &Extractor,
    domain: DedupDomain,
    manifest: &Manifest,
) -> Result<(), RepairError> {
    let expected = Expected {
        sha256: Some(manifest.blob),
        ..Expected::default()
    };
    let options = WriteOptions::new(domain);
    let mut writer = forge.blobs.writer(&options, &expected).await?;
    for batch in batches(&manifest.chunks, PUT_BATCH_BYTES) {
        for bytes in backup.read(batch).await? {
            writer.write(bytes).await?;
        }
    }
    forge.blobs.stage(&writer.finish().await?).await?;
    Ok(())
}
