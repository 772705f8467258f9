//! Packs of which storage has lost a chunk.
//!
//! A loss is never assumed to last. Each request asks for the missing chunk again, which costs one
//! small read and notices a repair at once.

use std::collections::HashMap;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard, PoisonError};

use chunking::{BlobId, ChunkRef};
use git_pack::Objects;
use storage_node_api::blob::DownloadError;
use storage_node_api::content::GetError;
use storage_node_api::repository::{Pack, PackList};

use super::{CacheError, Entry, PackCache};

/// The losses of one repository that this frontend has found.
#[derive(Debug, Default)]
pub(super) struct Losses {
    /// A missing chunk of each blob whose download failed for that reason.
    chunks: HashMap<BlobId, ChunkRef>,
    /// Whether the latest pack list named one of them.
    is_confirmed: bool,
}

/// The state of a repository's packs at one version.
#[derive(Debug)]
pub(crate) struct Survey {
    pub(crate) version: u64,
    /// The objects of the readable packs.
    pub(crate) intact: Objects,
    /// The packs whose content or index lacks a chunk.
    pub(crate) lost: Vec<Pack>,
}

impl Entry {
    fn losses(&self) -> MutexGuard<'_, Losses> {
        self.losses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the last attempt to load the packs found one lost.
    pub(crate) fn has_losses(&self) -> bool {
        self.losses().is_confirmed
    }

    pub(crate) fn forget_losses(&self) {
        *self.losses() = Losses::default();
    }

    /// Returns whether the error is that one of a blob's chunks is missing, and remembers which.
    pub(super) fn record_missing_chunk(&self, error: &DownloadError, chunks: &[ChunkRef]) -> bool {
        let is_missing = |it: &&ChunkRef| error.source == GetError::Missing { chunk: it.id };
        let missing = chunks.iter().find(is_missing);
        self.losses()
            .chunks
            .extend(missing.map(|it| (error.blob, *it)));
        missing.is_some()
    }
}

impl PackCache {
    /// Fails if a chunk at which the download of a listed pack ended is still unreadable.
    pub(super) async fn probe_missing_chunks(
        &self,
        entry: &Entry,
        list: &PackList,
    ) -> Result<(), CacheError> {
        let missing = entry.losses().chunks.clone();
        for (blob, chunk) in missing.into_iter().filter(|(blob, _)| names(list, *blob)) {
            let read = self.storage.get(self.domain(entry).await?, &[chunk]).await;
            read.map_err(|source| DownloadError { blob, source })?;
        }
        Ok(())
    }

    /// Fails with [`CacheError::Lost`] if the latest pack list names a blob that lacks a chunk.
    /// Otherwise its pack was replaced and collected.
    pub(super) async fn require_not_lost(
        &self,
        entry: &Entry,
        blob: BlobId,
    ) -> Result<(), CacheError> {
        let list = self.latest_pack_list(entry).await?;
        if !names(&list, blob) {
            return Ok(());
        }
        entry.losses().is_confirmed = true;
        let (domain, blobs) = (self.domain(entry).await?, self.forge.blobs.clone());
        // In its own task, because the request may be one that cannot write.
        let report = async move { blobs.report_loss(domain, blob).await };
        self.runtime
            .tasks
            .spawn("report a lost pack", Box::pin(report));
        Err(CacheError::Lost)
    }

    /// Verifies or downloads every pack of the latest list, and opens those that are readable.
    pub(crate) async fn survey(&self, entry: &Arc<Entry>) -> Result<Survey, CacheError> {
        let _loading = entry.open.lock().await;
        let (id, hash, layout) = (entry.id, entry.hash, self.layout.clone());
        let create = move || layout.init_repository(id, hash);
        self.blocking("create a repository", create).await??;
        let list = self.latest_pack_list(entry).await?;
        let domain = self.domain(entry).await?;
        let (mut paths, mut lost) = (Vec::new(), Vec::new());
        for pack in list.packs {
            let ensured = match self.ensure_pack(entry, domain, pack.clone()).await {
                Ok(Some(partial)) => self.finish_partial(entry, partial).await,
                result => result.map(drop),
            };
            match ensured {
                Ok(()) => paths.push(self.layout.file(id, &pack.checksum, "pack")),
                Err(error) if error.missing_blob().is_some() => lost.push(pack),
                Err(error) => return Err(error),
            }
        }
        let open = move || Objects::open_packs(hash, &paths);
        let intact = self.blocking("open packs", open).await?;
        Ok(Survey {
            version: list.version,
            intact: intact.map_err(|source| CacheError::Open { id, source })?,
            lost,
        })
    }

    /// Returns the paths of a pack and its index, if both are cached and intact.
    pub(crate) async fn intact_copy(
        &self,
        entry: &Entry,
        pack: &Pack,
    ) -> Result<Option<[PathBuf; 2]>, CacheError> {
        let paths = ["pack", "idx"].map(|it| self.layout.file(entry.id, &pack.checksum, it));
        let is_intact = self.matching_length(&paths[0], pack.pack).await?.is_some()
            && self.matching_length(&paths[1], pack.index).await?.is_some();
        Ok(is_intact.then_some(paths))
    }

    /// Downloads what remains of a lost pack into a directory, with zeros for the missing chunks,
    /// and its index unless that is lost. Returns the pack's path.
    pub(crate) async fn download_remains(
        &self,
        entry: &Entry,
        pack: &Pack,
        directory: &Path,
    ) -> Result<PathBuf, CacheError> {
        self.make_room(2 * pack.bytes, platform_resources::Purpose::Write)
            .await?;
        let domain = self.domain(entry).await?;
        let path = directory.join(format!("lost-{}.pack", pack.checksum));
        if let Err(error) = self
            .download(entry, domain, pack.index, &path.with_extension("idx"))
            .await
            && error.missing_blob().is_none()
        {
            return Err(error);
        }
        for chunk in self.manifest(entry.id, domain, pack.pack).await?.chunks {
            let bytes = match self.storage.get(domain, &[chunk]).await {
                Ok(bytes) => bytes.concat(),
                Err(GetError::Missing { .. }) => vec![0; chunk.length as usize],
                Err(source) => {
                    return Err(DownloadError {
                        blob: pack.pack,
                        source,
                    }
                    .into());
                }
            };
            let target = path.clone();
            let append = move || {
                File::options()
                    .append(true)
                    .create(true)
                    .open(target)?
                    .write_all(&bytes)
            };
            self.blocking("write a pack", append)
                .await?
                .map_err(CacheError::io(&path))?;
        }
        Ok(path)
    }
}

fn names(list: &PackList, blob: BlobId) -> bool {
    list.packs
        .iter()
        .any(|it| it.pack == blob || it.index == blob)
}
