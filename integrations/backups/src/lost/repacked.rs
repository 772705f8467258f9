//! Repairs a repository that was repacked after its backup, so that no backup has the lost chunks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use backup::{BackupId, Destination, Extractor, LostBlob, ObjectError, Progress, Rate};
use chunking::{BlobId, Manifest};
use domain::{Forge, Repository};
use git_store::GitStore;
use storage_node_api::BlobOwner;
use storage_node_api::content::batches;
use storage_node_api::limits::PUT_BATCH_BYTES;
use tokio::io::AsyncWriteExt;

use super::RepairError;

/// Repairs each repository and wiki that owns a lost blob.
pub(super) async fn repair_all(
    (forge, git): (&Forge, &GitStore),
    backups: (&Destination, &Arc<Rate>, &[BackupId]),
    lost: &[LostBlob],
    progress: &dyn Progress,
) -> Result<(), RepairError> {
    let blobs = BTreeSet::from_iter(lost.iter().map(|it| it.blob));
    let repositories = lost.iter().filter_map(|it| match it.owner {
        BlobOwner::Repository(id) => Some(id),
        BlobOwner::Named(_) => None,
    });
    for id in BTreeSet::from_iter(repositories) {
        let found = match forge.repositories.by_storage(id).await? {
            None => forge.repositories.wiki_by_storage(id).await?,
            found => found,
        };
        if let Some(repository) = found {
            progress.say(&format!(
                "searching older packs of {}",
                repository.full_name()
            ));
            repair(git, &repository, backups, &blobs).await?;
        }
    }
    Ok(())
}

/// Takes a repository's lost objects from the packs of these backups, until its refs are complete.
async fn repair(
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
