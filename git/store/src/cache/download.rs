use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chunking::{BlobId, Manifest};
use git_pack::Arrival;
use sha2::{Digest, Sha256};
use storage_node_api::blob::Download;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{Content, DedupDomain, ReadPoint, RepositoryId, UploadId};

use super::{CacheError, Entry, PackCache};

/// The last bytes of a file are shown to nobody before all of it was held against its hash, so that
/// whoever is sent a pack early is sent a whole one only if it is right. More than any checksum has.
const HELD_BACK_BYTES: u64 = 64;

/// A blob that is on its way into a file.
#[derive(Debug)]
pub(super) struct Coming {
    download: Download,
    incoming: Incoming,
}

/// A file that is being written aside; removed unless it is kept.
#[derive(Debug)]
struct Incoming {
    path: PathBuf,
    file: File,
    blob: BlobId,
    hasher: Sha256,
    length: u64,
    written: u64,
    arrival: Arc<Arrival>,
    kept: bool,
}

impl Coming {
    /// Where it is written to. The file has its full length from the beginning on.
    pub(super) fn path(&self) -> &Path {
        &self.incoming.path
    }

    /// How much of it is there.
    pub(super) const fn arrival(&self) -> &Arc<Arrival> {
        &self.incoming.arrival
    }
}

impl PackCache {
    /// Fetches a blob, checks it, and gives it that name. Returns its length.
    pub(crate) async fn download(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        blob: BlobId,
        target: &Path,
    ) -> Result<u64, CacheError> {
        let coming = self.begin_download(entry, domain, blob).await?;
        self.end_download(coming, target).await
    }

    /// Begins to fetch a blob; its first bytes are there afterwards, if it has any.
    pub(super) async fn begin_download(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        blob: BlobId,
    ) -> Result<Coming, CacheError> {
        let manifest = self.manifest(entry.id, domain, blob).await?;
        let content: Arc<dyn Content> = self.storage.clone();
        let range = 0..manifest.length;
        let runtime = self.runtime.clone();
        let download = Download::new(content, runtime, domain, &manifest, range);
        let name = UploadId::random(&*self.runtime.random).to_string();
        let path = self.layout.incoming().join(name);
        let aside = path.clone();
        let incoming = self.blocking("make a file", move || {
            Incoming::create(aside, blob, manifest.length)
        });
        let incoming = incoming.await?.map_err(CacheError::io(&path))?;
        let coming = Coming { download, incoming };
        let (coming, _) = self.fetch_more(coming).await?;
        Ok(coming)
    }

    /// Fetches the rest, checks all of it, and gives it that name. Returns its length.
    pub(super) async fn end_download(
        &self,
        coming: Coming,
        target: &Path,
    ) -> Result<u64, CacheError> {
        let (mut coming, mut is_more) = (coming, true);
        while is_more {
            (coming, is_more) = self.fetch_more(coming).await?;
        }
        let Coming { incoming, .. } = coming;
        let (blob, length) = (incoming.blob, incoming.length);
        let (path, target) = (incoming.path.clone(), target.to_owned());
        let kept = self.blocking("keep a pack", move || incoming.keep(&target));
        if !kept.await?.map_err(CacheError::io(&path))? {
            self.metrics.corrupt.inc();
            return Err(CacheError::Mismatch(blob));
        }
        self.metrics.fetched_bytes.inc_by(length);
        Ok(length)
    }

    /// Writes what comes next; whether anything did.
    async fn fetch_more(&self, coming: Coming) -> Result<(Coming, bool), CacheError> {
        let Coming {
            mut download,
            incoming,
        } = coming;
        let Some(bytes) = download.next().await? else {
            return Ok((Coming { download, incoming }, false));
        };
        let path = incoming.path.clone();
        let written = self.blocking("write a pack", move || incoming.write(&bytes));
        let incoming = written.await?.map_err(CacheError::io(&path))?;
        Ok((Coming { download, incoming }, true))
    }

    async fn manifest(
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
        // Manifests never change: any replica's will do, if it has it.
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            match self.storage.read(id.slot(), point, query.clone()).await? {
                Answer::Manifest(Some(manifest)) => return Ok(manifest),
                Answer::Manifest(None) => {}
                _ => return Err(CacheError::UnexpectedAnswer),
            }
        }
        Err(CacheError::NoManifest(blob))
    }
}

impl Incoming {
    fn create(path: PathBuf, blob: BlobId, length: u64) -> io::Result<Self> {
        let file = File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(&path)?;
        let incoming = Self {
            path,
            file,
            blob,
            hasher: Sha256::new(),
            length,
            written: 0,
            arrival: Arc::new(Arrival::new(length)),
            kept: false,
        };
        // Who maps it early maps all of it.
        incoming.file.set_len(length)?;
        Ok(incoming)
    }

    fn write(mut self, bytes: &Bytes) -> io::Result<Self> {
        self.hasher.update(bytes);
        self.file.write_all(bytes)?;
        self.written += bytes.len() as u64;
        let shown = self.length.saturating_sub(HELD_BACK_BYTES);
        self.arrival.advance(self.written.min(shown));
        Ok(self)
    }

    /// Renames the file if its bytes are the blob's. No sync: what a crash
    /// leaves is checked again before its next use.
    fn keep(mut self, target: &Path) -> io::Result<bool> {
        let found: [u8; 32] = std::mem::take(&mut self.hasher).finalize().into();
        if found != *self.blob.as_bytes() || self.written != self.length {
            return Ok(false);
        }
        fs::rename(&self.path, target)?;
        self.kept = true;
        self.arrival.advance(self.length);
        Ok(true)
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        if !self.kept {
            self.arrival.give_up();
            // What stays is removed at the next start.
            let _gone = fs::remove_file(&self.path);
        }
    }
}
