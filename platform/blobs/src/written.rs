//! Random access to content whose chunks are durable, so that it can be parsed without a temporary copy.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use platform_resources::{Purpose, TemporaryFile};
use storage_node_api::content::batches;
use tokio::runtime::Handle;

use crate::cache::lock;
use crate::limits::BLOCK_BYTES;
use crate::{BlobContent, BlobError, Blobs};

/// The windows that stay in memory. Parsers of archives alternate between a directory and its entries.
const KEPT_WINDOWS: usize = 8;

/// How often the windows are fetched on average before the content is copied to a file after all.
const MAX_PASSES: usize = 4;

#[derive(Debug, Default)]
struct State {
    /// The windows that were read last by their offsets, the latest first.
    kept: VecDeque<(u64, Bytes)>,
    fetches: usize,
    copy: Option<TemporaryFile>,
}

/// Content that is written but not staged. It counts as a running upload.
#[derive(Debug)]
pub struct WrittenContent {
    /// The content.
    pub content: BlobContent,
    blobs: Blobs,
    threads: Handle,
    /// The offset and the chunks of each part that is fetched at once.
    windows: Vec<(u64, Range<usize>)>,
    state: Mutex<State>,
    _counted: Arc<()>,
}

impl WrittenContent {
    /// Makes content readable.
    pub fn new(blobs: &Blobs, content: BlobContent) -> Self {
        let (mut windows, mut offset, mut first) = (Vec::new(), 0, 0);
        for chunks in batches(content.chunks(), BLOCK_BYTES as usize) {
            windows.push((offset, first..first + chunks.len()));
            offset += chunks.iter().map(|it| u64::from(it.length)).sum::<u64>();
            first += chunks.len();
        }
        Self {
            content,
            blobs: blobs.clone(),
            threads: Handle::current(),
            windows,
            state: Mutex::default(),
            _counted: Arc::clone(&blobs.0.writers),
        }
    }

    /// Fills a buffer from an offset. It blocks the thread.
    pub fn read_exact_at(&self, mut buffer: &mut [u8], mut offset: u64) -> Result<(), BlobError> {
        if offset.saturating_add(buffer.len() as u64) > self.content.size() {
            return Err(BlobError::Spool(io::ErrorKind::UnexpectedEof));
        }
        let mut state = lock(&self.state);
        if state.copy.is_none() && state.fetches > MAX_PASSES * self.windows.len() {
            state.copy = Some(self.copy_to_file()?);
        }
        if let Some(copy) = &state.copy {
            return copy
                .file()
                .read_exact_at(buffer, offset)
                .map_err(|it| BlobError::Spool(it.kind()));
        }
        while !buffer.is_empty() {
            let (start, chunks) =
                &self.windows[self.windows.partition_point(|it| it.0 <= offset) - 1];
            let position = state.kept.iter().position(|it| it.0 == *start);
            state.fetches += usize::from(position.is_none());
            let window = match position.and_then(|it| state.kept.remove(it)) {
                Some((_, window)) => window,
                None => self.fetch(chunks)?,
            };
            let bytes = &window[(offset - start) as usize..];
            let (filled, rest) = buffer.split_at_mut(buffer.len().min(bytes.len()));
            filled.copy_from_slice(&bytes[..filled.len()]);
            (offset, buffer) = (offset + filled.len() as u64, rest);
            state.kept.push_front((*start, window));
            state.kept.truncate(KEPT_WINDOWS);
        }
        Ok(())
    }

    fn fetch(&self, chunks: &Range<usize>) -> Result<Bytes, BlobError> {
        let (inner, chunks) = (&self.blobs.0, &self.content.chunks()[chunks.clone()]);
        let get = inner.storage.get(self.content.domain(), chunks);
        let window = tokio::task::block_in_place(|| self.threads.block_on(get))?.concat();
        inner.metrics.fetched_bytes.inc_by(window.len() as u64);
        Ok(window.into())
    }

    fn copy_to_file(&self) -> Result<TemporaryFile, BlobError> {
        let failed = |error: io::Error| BlobError::Spool(error.kind());
        let file = self
            .blobs
            .0
            .config
            .disk
            .temporary(Purpose::Write)
            .map_err(failed)?;
        for (start, chunks) in &self.windows {
            file.write_at(&self.fetch(chunks)?, *start)
                .map_err(failed)?;
        }
        Ok(file)
    }
}
