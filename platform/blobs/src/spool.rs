//! Content that can be read while it arrives and while it is being stored.
//!
//! New bytes wait in memory, and are read from the storage tier once they are durable. So they are written once,
//! unless storing falls far behind or fails: then they overflow into a temporary file.

use std::collections::VecDeque;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use chunking::ChunkRef;
use platform_resources::{Purpose, TemporaryFile};
use runtime::run_blocking;
use storage_node_api::DedupDomain;

use crate::cache::lock;
use crate::limits::{ALL_SPOOLS_MEMORY_BYTES, SPOOL_MEMORY_BYTES};
use crate::{BlobError, Blobs};

/// The bytes of one stream, with one writer and any number of readers.
#[derive(Debug)]
pub struct Spool {
    blobs: Blobs,
    domain: DedupDomain,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The durable start of the stream, and all bytes that are not in it. Both are in order, and may overlap.
    durable: Vec<(Range<u64>, Piece)>,
    recent: VecDeque<(Range<u64>, Piece)>,
    length: u64,
    memory_bytes: u64,
    file: Option<Arc<TemporaryFile>>,
    /// Counts it as a writer once it depends on chunks.
    counted: Option<Arc<()>>,
}

#[derive(Clone, Debug)]
enum Piece {
    Chunk(ChunkRef),
    Memory(Bytes),
    File(Arc<TemporaryFile>),
}

/// Returns the part of `range` that lies in `bytes`, which begin at `offset` and hold the range's first byte.
pub(crate) fn slice(bytes: &Bytes, offset: u64, range: &Range<u64>) -> Bytes {
    bytes.slice(
        range.start.saturating_sub(offset) as usize
            ..(range.end - offset).min(bytes.len() as u64) as usize,
    )
}

impl Spool {
    /// Creates an empty spool for content of a domain.
    pub fn new(blobs: &Blobs, domain: DedupDomain) -> Arc<Self> {
        Arc::new(Self {
            blobs: blobs.clone(),
            domain,
            state: Mutex::default(),
        })
    }

    /// Appends bytes. Returns false if neither memory nor disk has room.
    #[boxed::future]
    pub async fn append(&self, bytes: Bytes, purpose: Purpose) -> bool {
        let (inner, length) = (&self.blobs.0, bytes.len() as u64);
        let (offset, memory_bytes, file) = {
            let state = lock(&self.state);
            (state.length, state.memory_bytes, state.file.clone())
        };
        if memory_bytes < SPOOL_MEMORY_BYTES
            && inner.spooled_bytes.load(Ordering::Relaxed) < ALL_SPOOLS_MEMORY_BYTES
        {
            self.append_in_memory(bytes);
            return true;
        }
        let disk = inner.config.disk.clone();
        let write = move || {
            let file = file.map_or_else(|| disk.temporary(purpose).map(Arc::new), Ok)?;
            file.write_at(&bytes, offset).map(|()| file)
        };
        let Ok(Ok(file)) = run_blocking(&*inner.runtime.tasks, "write spool", write).await else {
            return false;
        };
        let mut state = lock(&self.state);
        state.file = Some(Arc::clone(&file));
        state.push(length, Piece::File(file));
        true
    }

    /// Appends bytes regardless of the limits on memory. The caller must bound them.
    pub fn append_in_memory(&self, bytes: Bytes) {
        let (mut state, length) = (lock(&self.state), bytes.len() as u64);
        state.memory_bytes += length;
        self.blobs
            .0
            .spooled_bytes
            .fetch_add(length, Ordering::Relaxed);
        state.push(length, Piece::Memory(bytes));
    }

    /// Frees the bytes of the stream's first chunks, which have become durable.
    pub fn release(&self, chunks: &[ChunkRef]) {
        let mut state = lock(&self.state);
        let mut end = state.durable.last().map_or(0, |it| it.0.end);
        for chunk in chunks.iter().skip(state.durable.len()) {
            state
                .counted
                .get_or_insert_with(|| Arc::clone(&self.blobs.0.writers));
            let start = end;
            end += u64::from(chunk.length);
            state.durable.push((start..end, Piece::Chunk(*chunk)));
        }
        while state.recent.front().is_some_and(|it| it.0.end <= end) {
            if let Some((_, Piece::Memory(bytes))) = state.recent.pop_front() {
                state.memory_bytes -= bytes.len() as u64;
                self.blobs
                    .0
                    .spooled_bytes
                    .fetch_sub(bytes.len() as u64, Ordering::Relaxed);
            }
        }
        if state.recent.is_empty() {
            state.file = None;
        }
    }

    /// Returns the first bytes of a range, which must have been appended and must not be empty.
    #[boxed::future]
    pub async fn read(&self, range: Range<u64>) -> Result<Bytes, BlobError> {
        let (place, piece) = lock(&self.state)
            .find(range.start)
            .ok_or(BlobError::NotFound)?;
        let bytes = match piece {
            Piece::Memory(bytes) => bytes,
            Piece::Chunk(chunk) => self
                .blobs
                .0
                .storage
                .get(self.domain, &[chunk])
                .await?
                .pop()
                .ok_or(BlobError::NotFound)?,
            Piece::File(file) => {
                let mut bytes = vec![0; (place.end - place.start) as usize];
                let read = move || {
                    file.file()
                        .read_exact_at(&mut bytes, place.start)
                        .map(|()| bytes.into())
                };
                let read = run_blocking(&*self.blobs.0.runtime.tasks, "read spool", read).await?;
                read.map_err(|error| BlobError::Spool(error.kind()))?
            }
        };
        Ok(slice(&bytes, place.start, &range))
    }

    /// Reads a range that is small enough to hold in memory.
    #[boxed::future]
    pub async fn read_all(&self, range: Range<u64>) -> Result<Vec<Bytes>, BlobError> {
        let (mut pieces, mut offset) = (Vec::new(), range.start);
        while offset < range.end {
            let piece = self.read(offset..range.end).await?;
            offset += piece.len() as u64;
            pieces.push(piece);
        }
        Ok(pieces)
    }
}

impl State {
    fn push(&mut self, length: u64, piece: Piece) {
        self.recent
            .push_back((self.length..self.length + length, piece));
        self.length += length;
    }

    fn find(&self, offset: u64) -> Option<(Range<u64>, Piece)> {
        let is_before = |it: &(Range<u64>, Piece)| it.0.end <= offset;
        let recent = self
            .recent
            .get(self.recent.partition_point(is_before))
            .filter(|it| it.0.start <= offset);
        recent
            .or_else(|| self.durable.get(self.durable.partition_point(is_before)))
            .cloned()
    }
}

impl Drop for Spool {
    fn drop(&mut self) {
        self.blobs
            .0
            .spooled_bytes
            .fetch_sub(lock(&self.state).memory_bytes, Ordering::Relaxed);
    }
}
