use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chunking::{BlobId, ChunkRef, Manifest};
use git_pack::Arrival;
use sha2::{Digest, Sha256};
use storage_node_api::blob::Download;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{Content, DedupDomain, ReadPoint, RepositoryId, UploadId};

use super::{CacheError, Entry, PackCache};

/// The number of trailing bytes hidden from readers until the whole file is verified. It exceeds
/// any checksum's length, so a client that is served during the download never receives a complete
/// pack that is corrupt.
const HELD_BACK_BYTES: u64 = 64;

/// A blob that is being downloaded into a file.
#[derive(Debug)]
pub(super) struct ActiveDownload {
    download: Download,
    chunks: Vec<ChunkRef>,
    temp: TempDownload,
}

/// The temporary file of a download. It is deleted on drop unless it was persisted.
#[derive(Debug)]
struct TempDownload {
    path: PathBuf,
    file: File,
    blob: BlobId,
    hasher: Sha256,
    length: u64,
    written: u64,
    arrival: Arc<Arrival>,
    persisted: bool,
}

impl ActiveDownload {
    /// Returns the temporary path. The file has its full length from the start.
    pub(super) fn path(&self) -> &Path {
        &self.temp.path
    }

    /// Returns the progress that readers wait on.
    pub(super) const fn arrival(&self) -> &Arc<Arrival> {
        &self.temp.arrival
    }
}

impl PackCache {
    /// Downloads a blob, verifies it and moves it to `target`. Returns its length.
    pub(crate) async fn download(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        blob: BlobId,
        target: &Path,
    ) -> Result<u64, CacheError> {
        let active = self.begin_download(entry, domain, blob).await?;
        self.finish_download(entry, active, target).await
    }

    /// Starts a download and waits for its first bytes, if it has any.
    pub(super) async fn begin_download(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        blob: BlobId,
    ) -> Result<ActiveDownload, CacheError> {
        let manifest = self.manifest(entry.id, domain, blob).await?;
        let content: Arc<dyn Content> = self.storage.clone();
        let range = 0..manifest.length;
        let runtime = self.runtime.clone();
        let download = Download::new(content, runtime, domain, &manifest, range);
        let name = UploadId::random(&*self.runtime.random).to_string();
        let path = self.layout.incoming().join(name);
        let (temp_path, length, chunks) = (path.clone(), manifest.length, manifest.chunks);
        let temp = self.blocking("create a file", move || {
            TempDownload::create(temp_path, blob, length)
        });
        let temp = temp.await?.map_err(CacheError::io(&path))?;
        let active = ActiveDownload {
            download,
            chunks,
            temp,
        };
        let (active, _) = self.download_next(entry, active).await?;
        Ok(active)
    }

    /// Downloads the rest, verifies the file and moves it to `target`. Returns its length.
    pub(super) async fn finish_download(
        &self,
        entry: &Entry,
        active: ActiveDownload,
        target: &Path,
    ) -> Result<u64, CacheError> {
        let (mut active, mut has_more) = (active, true);
        while has_more {
            (active, has_more) = self.download_next(entry, active).await?;
        }
        let ActiveDownload { temp, .. } = active;
        let (blob, length) = (temp.blob, temp.length);
        let (path, target) = (temp.path.clone(), target.to_owned());
        let persisted = self.blocking("install a pack", move || temp.persist(&target));
        if !persisted.await?.map_err(CacheError::io(&path))? {
            self.metrics.corrupt.inc();
            return Err(CacheError::HashMismatch(blob));
        }
        self.metrics.fetched_bytes.inc_by(length);
        Ok(length)
    }

    /// Writes the next bytes. The flag is false at the end of the blob.
    async fn download_next(
        &self,
        entry: &Entry,
        active: ActiveDownload,
    ) -> Result<(ActiveDownload, bool), CacheError> {
        let ActiveDownload {
            mut download,
            chunks,
            temp,
        } = active;
        let next = download.next().await;
        if let Err(error) = &next
            && entry.record_missing_chunk(error, &chunks)
            && let Err(CacheError::Lost) = self.require_not_lost(entry, error.blob).await
        {
            temp.arrival.give_up_as_lost();
        }
        let Some(bytes) = next? else {
            return Ok((
                ActiveDownload {
                    download,
                    chunks,
                    temp,
                },
                false,
            ));
        };
        let path = temp.path.clone();
        let written = self.blocking("write a pack", move || temp.write(&bytes));
        let temp = written.await?.map_err(CacheError::io(&path))?;
        Ok((
            ActiveDownload {
                download,
                chunks,
                temp,
            },
            true,
        ))
    }

    pub(super) async fn manifest(
        &self,
        id: RepositoryId,
        domain: DedupDomain,
        blob: BlobId,
    ) -> Result<Manifest, CacheError> {
        let query = Query::Manifest {
            slot: id.slot(),
            domain,
            blob,
        };
        // Manifests are immutable, so any replica that has it will do.
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            match self.storage.read(id.slot(), point, query.clone()).await? {
                Answer::Manifest(Some(manifest)) => return Ok(manifest),
                Answer::Manifest(None) => {}
                _ => return Err(CacheError::UnexpectedResponse),
            }
        }
        Err(CacheError::NoManifest(blob))
    }
}

impl TempDownload {
    fn create(path: PathBuf, blob: BlobId, length: u64) -> io::Result<Self> {
        let file = File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(&path)?;
        let temp = Self {
            path,
            file,
            blob,
            hasher: Sha256::new(),
            length,
            written: 0,
            arrival: Arc::new(Arrival::new(length)),
            persisted: false,
        };
        // A reader that maps the file during the download maps its full length.
        temp.file.set_len(length)?;
        Ok(temp)
    }

    fn write(mut self, bytes: &Bytes) -> io::Result<Self> {
        self.hasher.update(bytes);
        self.file.write_all(bytes)?;
        self.written += bytes.len() as u64;
        let visible = self.length.saturating_sub(HELD_BACK_BYTES);
        self.arrival.advance(self.written.min(visible));
        Ok(self)
    }

    /// Renames the file if it matches the blob, and returns whether it did. There is no fsync,
    /// because files left by a crash are verified before their next use.
    fn persist(mut self, target: &Path) -> io::Result<bool> {
        let digest: [u8; 32] = std::mem::take(&mut self.hasher).finalize().into();
        if digest != *self.blob.as_bytes() || self.written != self.length {
            return Ok(false);
        }
        fs::rename(&self.path, target)?;
        self.persisted = true;
        self.arrival.advance(self.length);
        Ok(true)
    }
}

impl Drop for TempDownload {
    fn drop(&mut self) {
        if !self.persisted {
            self.arrival.give_up();
            // A leftover file is removed at the next start.
            let _ = fs::remove_file(&self.path);
        }
    }
}
