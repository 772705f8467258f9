//! Repairs a repository that was repacked after its backup, so that no backup has the lost chunks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use backup::{BackupId, Destination, Extractor, ObjectError, Rate};
use chunking::{BlobId, Manifest};
use domain::Repository;
use git_store::GitStore;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;
use tokio::io::AsyncWriteExt;

use super::RepairError;

/// Takes a repository's lost objects from the packs of these backups, until its refs are complete.
pub(super) async fn repair(
    git: &GitStore,
    repository: &Repository,
    (source, rate, backups): (&Destination, &Arc<Rate>, &[BackupId]),
    lost: &BTreeSet<BlobId>,
) -> Result<(), RepairError> {
    let directory = tempfile::tempdir_in(&git.config.cache_directory)?;
    let (mut tried, mut packs) = (lost.clone(), Vec::<PathBuf>::new());
    for id in backups {
        let backup = Extractor::open(source, Arc::clone(rate), Some(*id)).await?;
        let selection = backup
            .select(&[repository.storage], &BTreeSet::new())
            .await?;
        let count = packs.len();
        for listed in selection.repositories.values().flat_map(|it| &it.packs) {
            let blob = listed.pack.pack;
            let Some(manifest) = selection
                .manifests
                .get(&blob)
                .filter(|_| tried.insert(blob))
            else {
                continue;
            };
            let path = directory.path().join(format!("{blob}.pack"));
            match download(&backup, manifest, &path).await {
                Ok(()) => packs.push(path),
                Err(RepairError::Object(ObjectError::Damaged { .. })) => _ = tried.remove(&blob),
                Err(error) => return Err(error),
            }
        }
        if packs.len() > count && git.repair_from(repository, &packs).await? {
            break;
        }
    }
    Ok(())
}

async fn download(backup: &Extractor, manifest: &Manifest, path: &Path) -> Result<(), RepairError> {
    let mut file = tokio::fs::File::create(path).await?;
    for batch in batches(&manifest.chunks, PUT_BATCH_BYTES) {
        for bytes in backup.read(batch).await? {
            file.write_all(&bytes).await?;
        }
    }
    Ok(file.flush().await?)
}
