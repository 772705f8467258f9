//! Reading blobs from the storage tier, past the cache.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use chunking::Manifest;
use platform_db::{ReadPoint, sql};
use storage_node_api::blob::Download;
use storage_node_api::content::batches;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{Content, Slot};
use tokio::sync::OnceCell;

use crate::cache::lock;
use crate::limits::DIRECT_BYTES;
use crate::schema::{digest_value, domain_value};
use crate::spool::{Spool, slice};
use crate::{Blob, BlobError, BlobWriter, Blobs};

/// A blob in the storage tier, with its manifest once that was needed.
#[derive(Debug)]
pub(crate) struct Source {
    blobs: Blobs,
    pub(crate) blob: Blob,
    manifest: OnceCell<Manifest>,
    /// The content, if it may not be stored.
    spool: Option<Arc<Spool>>,
}

/// The position of a sequential reader in a manifest.
#[derive(Debug, Default)]
pub(crate) struct Cursor {
    /// The number of the next chunk, and its offset.
    next: (usize, u64),
    /// That chunk and some of the following ones, if they have been fetched.
    fetched: VecDeque<Bytes>,
}

impl Source {
    pub(crate) fn is_spooled(&self) -> bool {
        self.spool.is_some()
    }

    /// Returns the first bytes of a range, which must not be empty and must follow the cursor's last read.
    #[boxed::future]
    pub(crate) async fn read(
        &self,
        range: Range<u64>,
        cursor: &mut Cursor,
    ) -> Result<Bytes, BlobError> {
        if let Some(spool) = &self.spool {
            return spool.read(range).await;
        }
        let (chunks, (index, offset)) = (&self.manifest().await?.chunks, &mut cursor.next);
        while let Some(chunk) = chunks
            .get(*index)
            .filter(|it| *offset + u64::from(it.length) <= range.start)
        {
            (*index, *offset) = (*index + 1, *offset + u64::from(chunk.length));
        }
        if cursor.fetched.is_empty() {
            let wanted = (range.end - *offset).min(DIRECT_BYTES) as usize;
            let batch = batches(&chunks[*index..], wanted)
                .next()
                .unwrap_or_default();
            cursor.fetched = self
                .blobs
                .0
                .storage
                .get(self.blob.domain, batch)
                .await?
                .into();
        }
        let bytes = cursor.fetched.pop_front().ok_or(BlobError::NotFound)?;
        self.blobs
            .0
            .metrics
            .fetched_bytes
            .inc_by(bytes.len() as u64);
        Ok(slice(&bytes, *offset, &range))
    }

    /// Fetches a range that is small enough to hold in memory.
    pub(crate) async fn fetch(&self, range: Range<u64>) -> Result<Vec<Bytes>, BlobError> {
        if let Some(spool) = &self.spool {
            return spool.read_all(range).await;
        }
        let mut download = self.download(range).await?;
        let mut pieces = Vec::new();
        while let Some(piece) = self.next(&mut download).await? {
            pieces.push(piece);
        }
        Ok(pieces)
    }

    /// Writes the whole blob to `writer`.
    pub(crate) async fn copy_to(&self, writer: &mut BlobWriter) -> Result<(), BlobError> {
        if self.is_spooled() {
            return writer
                .write_all(self.blobs.read(&self.blob, 0..self.blob.size).into_stream())
                .await;
        }
        let mut download = self.download(0..self.blob.size).await?;
        while let Some(piece) = self.next(&mut download).await? {
            writer.write(piece).await?;
        }
        Ok(())
    }

    pub(crate) async fn manifest(&self) -> Result<&Manifest, BlobError> {
        let load = || self.blobs.manifest(&self.blob);
        self.manifest.get_or_try_init(load).await
    }

    async fn download(&self, range: Range<u64>) -> Result<Download, BlobError> {
        let manifest = self.manifest().await?;
        let inner = &self.blobs.0;
        let content: Arc<dyn Content> = inner.storage.clone();
        let (runtime, domain) = (inner.runtime.clone(), self.blob.domain);
        Ok(Download::new(content, runtime, domain, manifest, range))
    }

    async fn next(&self, download: &mut Download) -> Result<Option<Bytes>, BlobError> {
        let piece = download.next().await?;
        let len = piece.as_ref().map_or(0, Bytes::len);
        self.blobs.0.metrics.fetched_bytes.inc_by(len as u64);
        Ok(piece)
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        let mut sources = lock(&self.blobs.0.sources);
        let is_unused = |source: &Weak<Self>| source.strong_count() == 0;
        if sources.get(&self.blob).is_some_and(is_unused) {
            sources.remove(&self.blob);
        }
    }
}

/// Content that this process can read before it is staged, for as long as this value lives.
#[derive(Debug)]
pub struct UnstagedBlob {
    /// The blob.
    pub blob: Blob,
    _source: Arc<Source>,
}

impl Blobs {
    /// Makes the content of a complete spool readable in this process. `blob` must have its digest and size.
    pub fn open_spooled(&self, blob: Blob, spool: &Arc<Spool>) -> UnstagedBlob {
        let source = Arc::new(Source {
            blobs: self.clone(),
            blob,
            manifest: OnceCell::new(),
            spool: Some(Arc::clone(spool)),
        });
        lock(&self.0.sources).insert(blob, Arc::downgrade(&source));
        UnstagedBlob {
            blob,
            _source: source,
        }
    }

    /// Returns the source of a blob that is being read or is spooled.
    pub(crate) fn open_source(&self, blob: &Blob) -> Option<Arc<Source>> {
        lock(&self.0.sources).get(blob).and_then(Weak::upgrade)
    }

    /// Returns the source that all current readers of `blob` share, so that they fetch and hold
    /// one manifest. It is not kept longer: a collected blob may return with other chunks.
    pub(crate) fn shared_source(&self, blob: &Blob) -> Arc<Source> {
        let mut sources = lock(&self.0.sources);
        if let Some(source) = sources.get(blob).and_then(Weak::upgrade) {
            return source;
        }
        let source = Arc::new(Source {
            blobs: self.clone(),
            blob: *blob,
            manifest: OnceCell::new(),
            spool: None,
        });
        sources.insert(*blob, Arc::downgrade(&source));
        source
    }

    /// Finds a blob's manifest. Any replica that has it will do, so stale reads come first.
    async fn manifest(&self, blob: &Blob) -> Result<Manifest, BlobError> {
        match self.find_manifest(blob, ReadPoint::Stale).await {
            Ok(Some(manifest)) => Ok(manifest),
            _ => {
                let found = self.find_manifest(blob, ReadPoint::Linearizable).await?;
                found.ok_or(BlobError::NotFound)
            }
        }
    }

    async fn find_manifest(
        &self,
        blob: &Blob,
        point: ReadPoint,
    ) -> Result<Option<Manifest>, BlobError> {
        let read = async |slot| {
            let query = Query::Manifest {
                slot,
                domain: blob.domain,
                blob: blob.digest,
            };
            Ok(match self.0.storage.read(slot, point, query).await? {
                Answer::Manifest(found) => found.filter(|manifest| manifest.length == blob.size),
                _ => None,
            })
        };
        if let Some(slot) = blob.slot_hint
            && let Some(manifest) = read(slot).await?
        {
            return Ok(Some(manifest));
        }
        let query = sql!(
            "SELECT slot FROM blobs WHERE domain = $1 AND sha256 = $2",
            domain_value(blob.domain),
            digest_value(blob.digest),
        );
        match self.0.db.at(point).fetch_optional(query).await? {
            Some(slot) => read(Slot(slot)).await,
            None => Ok(None),
        }
    }
}
