//! Reading blobs through the cache.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::{Stream, stream};
use runtime::run_briefly;

use crate::cache::{Fill, Segment, SegmentKey, block_range};
use crate::limits::{BLOCK_BYTES, READ_AHEAD_SEGMENTS, SEGMENT_BYTES};
use crate::source::{Cursor, Source};
use crate::{Blob, BlobError, Blobs};

/// Reads a range of a blob, one verified block at a time.
#[derive(Debug)]
pub struct BlobReader {
    blobs: Blobs,
    blob: Blob,
    remaining: Range<u64>,
    current: Option<(SegmentKey, Segment)>,
    /// Fills of the next segments, in order.
    ahead: VecDeque<(SegmentKey, Fill)>,
    /// Set by the first cache miss; keeps the manifest for later ones.
    source: Option<Arc<Source>>,
    cursor: Cursor,
    /// Whether it has returned any bytes.
    has_begun: bool,
}

impl Blobs {
    /// Reads `range` of a blob, cut to the blob's size.
    pub fn read(&self, blob: &Blob, range: Range<u64>) -> BlobReader {
        BlobReader {
            blobs: self.clone(),
            blob: *blob,
            remaining: range.start..range.end.min(blob.size),
            current: None,
            ahead: VecDeque::new(),
            source: self.open_source(blob),
            cursor: Cursor::default(),
            has_begun: false,
        }
    }

    /// Reads a whole blob of at most `limit` bytes into memory.
    #[boxed::future]
    pub async fn read_to_bytes(&self, blob: &Blob, limit: u64) -> Result<Bytes, BlobError> {
        if blob.size > limit {
            return Err(BlobError::TooLarge { limit });
        }
        let mut reader = self.read(blob, 0..blob.size);
        let mut blocks = Vec::new();
        while let Some(block) = reader.next().await? {
            blocks.push(block);
        }
        Ok(match &blocks[..] {
            [block] => block.clone(),
            blocks => blocks.concat().into(),
        })
    }
}

impl BlobReader {
    /// Returns the next bytes, or `None` at the end of the range.
    // Not boxed: called for every chunk.
    pub async fn next(&mut self) -> Result<Option<Bytes>, BlobError> {
        let Range { start, end } = self.remaining;
        if start >= end {
            return Ok(None);
        }
        self.blobs.require_resident(self.blob.domain).await?;
        let bytes = match self.read(start..end).await {
            Err(BlobError::Get(_) | BlobError::NotFound) if self.follow_form().await => {
                self.read(start..end).await
            }
            result => result,
        };
        let bytes = match bytes {
            Ok(bytes) => bytes,
            Err(error) => return Err(self.blobs.read_error(&self.blob, error).await),
        };
        if start == 0 {
            self.blobs.note_download(&self.blob, &bytes);
        }
        self.remaining.start += bytes.len() as u64;
        self.has_begun = true;
        Ok(Some(bytes))
    }

    /// Switches to the present form of a blob whose original or recipe was collected during this read.
    #[boxed::future]
    async fn follow_form(&mut self) -> bool {
        let Some(old) = &self.source else {
            return false;
        };
        let Some(source) = old.successor().await else {
            return false;
        };
        (self.source, self.cursor) = (Some(source), Cursor::default());
        // A new fill would join these.
        join_all(self.ahead.drain(..).map(|(_, fill)| fill)).await;
        true
    }

    /// Returns the first bytes of a range.
    async fn read(&mut self, Range { start, end }: Range<u64>) -> Result<Bytes, BlobError> {
        if self.blob.size > BLOCK_BYTES && self.bypasses_cache().await? {
            return self.source().read(start..end, &mut self.cursor).await;
        }
        if !self.has_begun
            && self.blob.size > BLOCK_BYTES
            && let Some(bytes) = self.restore_first(start..end).await?
        {
            return Ok(bytes);
        }
        let block = match self.blob.size <= BLOCK_BYTES {
            true => self.read_small().await?,
            false => self.read_block(start).await?,
        };
        let skip = start % BLOCK_BYTES;
        let len = (block.len() as u64 - skip).min(end - start);
        Ok(block.slice(skip as usize..(skip + len) as usize))
    }

    async fn bypasses_cache(&mut self) -> Result<bool, BlobError> {
        Ok(self.source.as_ref().is_some_and(|it| it.is_spooled())
            || (self.blobs.0.config.reads_directly && !self.source().is_converted().await?))
    }

    /// Restores the first bytes of an uncached, converted blob by themselves, because a whole fill takes long.
    #[boxed::future]
    async fn restore_first(&mut self, range: Range<u64>) -> Result<Option<Bytes>, BlobError> {
        let key = SegmentKey::at(&self.blob, range.start);
        self.current = self.open_cached(key).await?.map(|it| (key, it));
        // A short blob is filled quickly, and would be restored twice.
        let is_short = self.blob.size <= 2 * BLOCK_BYTES;
        if self.current.is_some() || is_short || !self.source().is_converted().await? {
            return Ok(None);
        }
        let first = range.start..range.end.min(range.start + BLOCK_BYTES / 4);
        Ok(Some(self.source().fetch(first).await?.concat().into()))
    }

    /// Converts the reader into a stream that ends after the first error.
    pub fn into_stream(self) -> impl Stream<Item = Result<Bytes, BlobError>> + Send {
        stream::try_unfold(self, async |mut reader| {
            Ok(reader.next().await?.map(|bytes| (bytes, reader)))
        })
    }

    async fn read_small(&mut self) -> Result<Bytes, BlobError> {
        let Blob { digest, size, .. } = self.blob;
        let cached = self.blobs.0.cache.get_small(&digest);
        if let Some(bytes) = cached.filter(|bytes| bytes.len() as u64 == size) {
            self.blobs.0.metrics.cache_hits.inc();
            return Ok(bytes);
        }
        let bytes = self.read_block(0).await?;
        self.blobs.0.cache.insert_small(digest, bytes.clone());
        Ok(bytes)
    }

    /// Reads the block that contains `offset`.
    #[boxed::future]
    async fn read_block(&mut self, offset: u64) -> Result<Bytes, BlobError> {
        let key = SegmentKey::at(&self.blob, offset);
        let block = (offset % SEGMENT_BYTES / BLOCK_BYTES) as usize;
        if self.current.as_ref().is_none_or(|(open, _)| *open != key) {
            self.current = Some((key, self.open(key).await?));
        }
        if let Some(bytes) = self.read_current(block).await? {
            return Ok(bytes);
        }
        // The damaged file was discarded: fill it again.
        self.current = Some((key, self.start_fill(key).await?));
        if let Some(bytes) = self.read_current(block).await? {
            return Ok(bytes);
        }
        // The disk does not return what was just written to it: bypass it.
        let pieces = self.source().fetch(key.range(&self.blob)).await?;
        let segment = Bytes::from(pieces.concat());
        self.current = Some((key, Segment::Memory(segment.clone())));
        Ok(segment.slice(block_range(block, segment.len())))
    }

    /// Reads a block of the open segment; `None` if its file is damaged.
    async fn read_current(&self, block: usize) -> Result<Option<Bytes>, BlobError> {
        let inner = &self.blobs.0;
        match (self.current.clone(), inner.cache.disk.clone()) {
            (Some((_, Segment::Memory(bytes))), _) => {
                Ok(Some(bytes.slice(block_range(block, bytes.len()))))
            }
            (Some((key, Segment::File(file))), Some(disk)) => {
                let read = move || disk.read(key, &file, block);
                Ok(run_briefly(&*inner.runtime.tasks, "read blob", read).await?)
            }
            _ => Ok(None),
        }
    }

    async fn open(&mut self, key: SegmentKey) -> Result<Segment, BlobError> {
        let started = self.ahead.pop_front().filter(|(next, _)| *next == key);
        let fill = match started {
            Some((_, fill)) => fill,
            None => match self.open_cached(key).await? {
                Some(segment) => return Ok(segment),
                None => self.start_fill(key),
            },
        };
        let started = self.ahead.back().map_or(key, |(last, _)| *last).index;
        let last = (self.remaining.end - 1) / SEGMENT_BYTES;
        // Restoring waits for processors and not for the network, so more fills would only take memory.
        let ahead = match self.source().is_converted().await? {
            true => 1,
            false => READ_AHEAD_SEGMENTS,
        };
        for index in started + 1..=last.min(key.index + ahead) {
            let next = SegmentKey { index, ..key };
            let fill = self.start_fill(next);
            self.ahead.push_back((next, fill));
        }
        fill.await
    }

    async fn open_cached(&self, key: SegmentKey) -> Result<Option<Segment>, BlobError> {
        let inner = &self.blobs.0;
        let Some(disk) = inner.cache.disk.clone() else {
            return Ok(None);
        };
        let len = key.len(&self.blob);
        let open = move || disk.open(key, len);
        let file = run_briefly(&*inner.runtime.tasks, "open blob", open).await?;
        inner.metrics.cache_hits.inc_by(file.is_some().into());
        Ok(file.map(|file| Segment::File(Arc::new(file))))
    }

    fn start_fill(&mut self, key: SegmentKey) -> Fill {
        let source = self.source();
        self.blobs.0.cache.fill(&source, key)
    }

    fn source(&mut self) -> Arc<Source> {
        let shared = || self.blobs.shared_source(&self.blob);
        Arc::clone(self.source.get_or_insert_with(shared))
    }
}
