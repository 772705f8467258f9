//! Searches a blob of any size, which a blocking thread reads as a file.

use std::io::{self, Read, Seek, SeekFrom};

use bytes::Bytes;
use platform_blobs::Blob;
use platform_jobs::JobError;
use registry_common::parse::unpack_limit;
use runtime::run_blocking;
use tokio::sync::mpsc::{Receiver, Sender, channel};

use super::candidates::Candidates;
use super::{PublishedModule, unpack};

/// The most that is read of a blob, and the most that is unpacked from it.
const BLOB_BYTES: u64 = 8 << 30;

/// Requests the block at an offset when it needs it.
struct BlobFile {
    size: u64,
    position: u64,
    /// The latest block and its offset.
    block: (u64, Bytes),
    requests: Sender<u64>,
    blocks: Receiver<Bytes>,
}

impl Read for BlobFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.size {
            return Ok(0);
        }
        let (start, block) = &mut self.block;
        if !(*start..*start + block.len() as u64).contains(&self.position) {
            self.requests
                .blocking_send(self.position)
                .map_err(io::Error::other)?;
            *block = self
                .blocks
                .blocking_recv()
                .ok_or(io::ErrorKind::BrokenPipe)?;
            *start = self.position;
        }
        let count = (&block[(self.position - *start) as usize..]).read(buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

impl Seek for BlobFile {
    fn seek(&mut self, target: SeekFrom) -> io::Result<u64> {
        let position = match target {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(offset) => self.size.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

impl PublishedModule {
    pub(super) async fn search_blob(&self, blob: Blob) -> Result<Candidates, JobError> {
        let ((requests, mut offsets), (sender, blocks)) = (channel(1), channel(1));
        let file = BlobFile {
            size: blob.size.min(BLOB_BYTES),
            position: 0,
            block: (0, Bytes::new()),
            requests,
            blocks,
        };
        let search = move || {
            let (mut found, limit) = (
                Candidates::default(),
                unpack_limit(blob.size).min(BLOB_BYTES),
            );
            unpack::visit(file, limit, &mut |piece| found.search(piece));
            found
        };
        let blobs = &self.state.forge.blobs;
        let serve = async move {
            let (mut reader, mut next) = (blobs.read(&blob, 0..blob.size), 0);
            while let Some(offset) = offsets.recv().await {
                if offset != next {
                    reader = blobs.read(&blob, offset..blob.size);
                }
                let block = Box::pin(reader.next()).await?.unwrap_or_default();
                next = offset + block.len() as u64;
                sender.send(block).await?;
            }
            Ok::<_, JobError>(())
        };
        let search = run_blocking(&*self.db.runtime().tasks, "search a file", search);
        let (found, served) = tokio::join!(search, serve);
        served?;
        Ok(found?)
    }
}
