//! Hashes a stream on a blocking thread while the caller receives its next bytes.

use bytes::Bytes;
use chunking::{DigestSet, Digests, Hashes};
use runtime::Runtime;
use tokio::sync::oneshot;

use crate::limits::BLOCK_BYTES;
use crate::{Blob, BlobError, Blobs};

/// The running hashes of a stream.
#[derive(Debug)]
pub struct StreamHasher {
    runtime: Runtime,
    /// The state after the bytes before `pending`.
    state: oneshot::Receiver<Digests>,
    pending: Vec<Bytes>,
    pending_bytes: u64,
}

impl Blobs {
    /// Continues hashing from a state.
    pub fn hasher(&self, digests: Digests) -> StreamHasher {
        let (sender, state) = oneshot::channel();
        drop(sender.send(digests));
        StreamHasher {
            runtime: self.0.runtime.clone(),
            state,
            pending: Vec::new(),
            pending_bytes: 0,
        }
    }

    /// Reads a blob to compute hashes that were not needed when it was stored.
    #[boxed::future]
    pub async fn hash(&self, blob: &Blob, digests: DigestSet) -> Result<Hashes, BlobError> {
        let (mut hasher, mut reader) = (
            self.hasher(Digests::new(digests)),
            self.read(blob, 0..blob.size),
        );
        while let Some(bytes) = reader.next().await? {
            hasher.update(bytes).await?;
        }
        Ok(hasher.into_state().await?.finish())
    }
}

impl StreamHasher {
    /// Takes the next bytes.
    // Not boxed: called for every chunk.
    pub async fn update(&mut self, bytes: Bytes) -> Result<(), BlobError> {
        self.pending_bytes += bytes.len() as u64;
        self.pending.push(bytes);
        match self.pending_bytes >= 2 * BLOCK_BYTES {
            true => self.start_batch().await,
            false => Ok(()),
        }
    }

    /// Returns the state after all bytes.
    #[boxed::future]
    pub async fn into_state(mut self) -> Result<Digests, BlobError> {
        self.start_batch().await?;
        self.state.await.map_err(|_| BlobError::ShuttingDown)
    }

    async fn start_batch(&mut self) -> Result<(), BlobError> {
        let (sender, next) = oneshot::channel();
        let mut digests = std::mem::replace(&mut self.state, next)
            .await
            .map_err(|_| BlobError::ShuttingDown)?;
        let batch = std::mem::take(&mut self.pending);
        self.pending_bytes = 0;
        let hash = move || {
            batch.iter().for_each(|bytes| digests.update(bytes));
            drop(sender.send(digests));
        };
        self.runtime.tasks.blocking("hash a stream", Box::new(hash));
        Ok(())
    }
}
