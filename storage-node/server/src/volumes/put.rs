//! Storing chunks: they are verified and compressed before they queue for the writer.

use std::sync::Arc;

use chunking::{Chunk, ChunkId, MAX_CHUNK_BYTES};
use runtime::{Tasks, run_blocking};
use storage_node_api::{DedupDomain, Generation};

use super::commit::Work;
use super::error::StoreError;
use super::index::Key;
use super::payload::{Encoder, Payload};
use super::store::{ChunkStore, Inner};

/// Bytes that one permit of the queue stands for.
pub(super) const PERMIT_BYTES: usize = 4096;

impl ChunkStore {
    /// Makes chunks durable in a domain, touched at least at `generation`. Each
    /// is compared with its id first; those that are there are not written
    /// again. When it returns, all of them survive a crash. If it fails, some
    /// may be stored all the same.
    pub async fn put(
        &self,
        generation: Generation,
        domain: DedupDomain,
        chunks: Vec<Chunk>,
    ) -> Result<(), StoreError> {
        let tasks = &*self.inner.runtime.tasks;
        self.put_on(tasks, generation, domain, chunks).await
    }

    /// The same, with the chunks compared with their ids on `tasks`.
    pub async fn put_on(
        &self,
        tasks: &dyn Tasks,
        generation: Generation,
        domain: DedupDomain,
        chunks: Vec<Chunk>,
    ) -> Result<(), StoreError> {
        if self.inner.condition.is_failing() {
            return Err(StoreError::Failing);
        }
        let bytes: usize = chunks.iter().map(|chunk| chunk.bytes.len()).sum();
        let permits = bytes.clamp(PERMIT_BYTES, self.inner.config.queue_bytes) / PERMIT_BYTES;
        let permits = u32::try_from(permits.max(1)).unwrap_or(u32::MAX);
        let permit = Arc::clone(&self.inner.queue).acquire_many_owned(permits);
        let permit = permit.await.map_err(|_| StoreError::ShuttingDown)?;
        let (inner, encoder) = (Arc::clone(&self.inner), self.encoder());
        let checked = run_blocking(tasks, "check chunks", move || {
            inner.lacking(generation, domain, chunks, encoder)
        });
        let lacking = checked.await.map_err(|_| StoreError::ShuttingDown)??;
        if lacking.is_empty() {
            return Ok(());
        }
        let work = Work::Write {
            generation,
            chunks: lacking,
            touches: Vec::new(),
        };
        self.submit(domain, work, Some(permit)).await
    }

    pub(super) fn encoder(&self) -> Encoder {
        Encoder::new(self.inner.config.compression_level)
    }

    /// Returns the encoder for moving compressed chunks. They stay compressed at level 0, or compaction could fill
    /// the disk.
    pub(super) fn recompressor(&self) -> Encoder {
        Encoder::new(self.inner.config.compression_level.max(1))
    }
}

impl Inner {
    /// Checks chunks against their ids and returns those that have to be
    /// written or touched.
    fn lacking(
        &self,
        generation: Generation,
        domain: DedupDomain,
        chunks: Vec<Chunk>,
        mut encoder: Encoder,
    ) -> Result<Vec<(ChunkId, Payload)>, StoreError> {
        let mut lacking = Vec::with_capacity(chunks.len());
        for chunk in chunks {
            let (id, bytes) = (chunk.id, chunk.bytes.len());
            if bytes == 0 || bytes > MAX_CHUNK_BYTES {
                return Err(StoreError::Size { chunk: id, bytes });
            }
            if ChunkId::of(&chunk.bytes) != id {
                return Err(StoreError::Mismatch { chunk: id });
            }
            let entry = self.index.get(&Key { domain, id })?;
            match entry.filter(|entry| entry.is_intact()) {
                Some(entry) if entry.touched >= generation => {
                    self.metrics.present.inc();
                }
                // It is written only if it is dropped before its touch.
                Some(_) => lacking.push((id, Payload::plain(chunk.bytes))),
                None => lacking.push((id, encoder.encode(chunk.bytes))),
            }
        }
        Ok(lacking)
    }
}
