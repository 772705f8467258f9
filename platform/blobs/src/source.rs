//! Reading blobs from the storage tier, past the cache.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use chunking::{BlobId, Manifest};
use futures_util::TryStreamExt;
use platform_db::{ReadPoint, sql};
use storage_node_api::blob::Download;
use storage_node_api::content::batches;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{Content, Slot};
use tokio::sync::OnceCell;

use crate::cache::lock;
use crate::limits::DIRECT_BYTES;
use crate::recipe::Recipe;
use crate::schema::{digest_value, domain_value};
use crate::spool::{Spool, slice};
use crate::{Blob, BlobContent, BlobError, BlobWriter, Blobs};

/// The way in which a blob is stored.
#[derive(Debug)]
pub(crate) enum Form {
    Whole(Manifest),
    Converted(Box<Recipe>),
}

impl Form {
    fn recipe(&self) -> Option<BlobId> {
        match self {
            Self::Whole(_) => None,
            Self::Converted(recipe) => Some(recipe.digest()),
        }
    }
}

/// A blob in the storage tier, with its form once that was needed.
#[derive(Debug)]
pub(crate) struct Source {
    blobs: Blobs,
    pub(crate) blob: Blob,
    form: OnceCell<Form>,
    /// Whether a recipe is of no use to its reader.
    must_be_whole: bool,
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

/// The position of a job that reads a blob from its start.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    offset: u64,
    cursor: Cursor,
}

impl Source {
    /// Returns a source that is not shared, and ignores the blob's recipe.
    pub(crate) fn whole(blobs: &Blobs, blob: &Blob) -> Self {
        Self {
            blobs: blobs.clone(),
            blob: *blob,
            form: OnceCell::new(),
            must_be_whole: true,
            spool: None,
        }
    }

    /// Returns a source for content that has no row yet.
    pub(crate) fn written(blobs: &Blobs, content: &BlobContent) -> Self {
        let blob = Blob::new(content.domain(), content.digest(), content.size());
        let mut source = Self::whole(blobs, &blob);
        source.form = Form::Whole(content.finished.manifest.clone()).into();
        source
    }

    pub(crate) fn is_spooled(&self) -> bool {
        self.spool.is_some()
    }

    // Not boxed: called for every chunk.
    pub(crate) async fn is_converted(&self) -> Result<bool, BlobError> {
        Ok(!self.is_spooled() && matches!(self.form().await?, Form::Converted(_)))
    }

    /// Returns a new shared source if the blob has another form than this one has found.
    #[boxed::future]
    pub(crate) async fn successor(&self) -> Option<Arc<Self>> {
        let (old, blobs) = (self.form.get()?, &self.blobs);
        let form = blobs.find_form(&self.blob, ReadPoint::Linearizable).await;
        let form = form.ok()?.filter(|it| it.recipe() != old.recipe())?;
        let source = Arc::new(Self {
            blobs: blobs.clone(),
            blob: self.blob,
            form: form.into(),
            must_be_whole: false,
            spool: None,
        });
        lock(&blobs.0.sources).insert(self.blob, Arc::downgrade(&source));
        Some(source)
    }

    /// Returns the first bytes of a range of a whole blob. The range must not be empty, and must follow the cursor's last read.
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

    /// Returns the next bytes of a whole blob, or `None` at its end. Unlike a [`Download`], it fetches nothing ahead.
    #[boxed::future]
    pub(crate) async fn read_next(&self, scan: &mut Scan) -> Result<Option<Bytes>, BlobError> {
        let rest = scan.offset..self.blob.size;
        if rest.is_empty() {
            return Ok(None);
        }
        let piece = self.read(rest, &mut scan.cursor).await?;
        scan.offset += piece.len() as u64;
        Ok(Some(piece))
    }

    /// Fetches a range that is small enough to hold in memory.
    #[boxed::future]
    pub(crate) async fn fetch(&self, range: Range<u64>) -> Result<Vec<Bytes>, BlobError> {
        if let Some(spool) = &self.spool {
            return spool.read_all(range).await;
        }
        match self.form().await? {
            Form::Whole(_) => self.fetch_whole(range).await,
            Form::Converted(recipe) => recipe.restore(range).try_collect().await,
        }
    }

    /// Like [`Self::fetch`], but finds no converted blob.
    #[boxed::future]
    pub(crate) async fn fetch_whole(&self, range: Range<u64>) -> Result<Vec<Bytes>, BlobError> {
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
        if let Form::Converted(recipe) = self.form().await? {
            return recipe.copy_to(writer).await;
        }
        let mut download = self.download(0..self.blob.size).await?;
        while let Some(piece) = self.next(&mut download).await? {
            writer.write(piece).await?;
        }
        Ok(())
    }

    pub(crate) async fn form(&self) -> Result<&Form, BlobError> {
        let load = || self.blobs.form(&self.blob, self.must_be_whole);
        self.form.get_or_try_init(load).await
    }

    pub(crate) async fn manifest(&self) -> Result<&Manifest, BlobError> {
        match self.form().await? {
            Form::Whole(manifest) => Ok(manifest),
            Form::Converted(_) => Err(BlobError::NotFound),
        }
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
            form: OnceCell::new(),
            must_be_whole: false,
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
            form: OnceCell::new(),
            must_be_whole: false,
            spool: None,
        });
        sources.insert(*blob, Arc::downgrade(&source));
        source
    }

    /// Any replica that has the blob will do, so stale reads come first.
    #[boxed::future]
    async fn form(&self, blob: &Blob, must_be_whole: bool) -> Result<Form, BlobError> {
        let is_usable = |form: &Form| !must_be_whole || matches!(form, Form::Whole(_));
        match self.find_form(blob, ReadPoint::Stale).await {
            Ok(Some(form)) if is_usable(&form) => Ok(form),
            _ => {
                let found = self.find_form(blob, ReadPoint::Linearizable).await?;
                found.filter(is_usable).ok_or(BlobError::NotFound)
            }
        }
    }

    /// A conversion stores the recipe before it removes the manifest, so this order finds one of them.
    async fn find_form(&self, blob: &Blob, point: ReadPoint) -> Result<Option<Form>, BlobError> {
        if let Some(manifest) = self.find_manifest(blob, point).await? {
            return Ok(Some(Form::Whole(manifest)));
        }
        let recipe = Recipe::find(self, blob, point).await?;
        Ok(recipe.map(|it| Form::Converted(Box::new(it))))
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
