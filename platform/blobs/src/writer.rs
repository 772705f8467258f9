//! Hashing, chunking and writing bytes to the storage tier.

use std::fmt::Display;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use chunking::{BlobId, ChunkRef, DigestSet, Hashes, Profile};
use futures_util::{Stream, StreamExt};
use storage_node_api::blob::{Finished, Upload};
use storage_node_api::content::Lease;
use storage_node_api::{Content, DedupDomain, Slot};

use crate::{BlobError, Blobs};

/// How to store a blob.
#[derive(Clone, Copy, Debug)]
pub struct WriteOptions {
    /// The deduplication domain, which also selects the storage policy.
    pub domain: DedupDomain,
    /// How to cut the bytes into chunks.
    pub profile: Profile,
    /// Digests to compute besides SHA-256.
    pub digests: DigestSet,
    /// The largest accepted size in bytes; for a session, of all parts together.
    pub max_size: u64,
    /// The slot for the owner record if the blob is new. By default, a random one of the domain.
    pub slot: Option<Slot>,
}

impl WriteOptions {
    /// Options for generic content of any size, with SHA-256 only.
    pub fn new(domain: DedupDomain) -> Self {
        Self {
            domain,
            profile: Profile::GenericV1,
            digests: DigestSet::NONE,
            max_size: u64::MAX,
            slot: None,
        }
    }
}

/// The digests and size that a client announced. Content that differs is refused.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expected {
    /// The SHA-256.
    pub sha256: Option<BlobId>,
    /// The SHA-512.
    pub sha512: Option<[u8; 64]>,
    /// The length in bytes.
    pub size: Option<u64>,
}

impl Expected {
    /// The digests that verification needs besides SHA-256.
    pub(crate) fn digests(&self) -> DigestSet {
        self.sha512.map_or(DigestSet::NONE, |_| DigestSet::SHA512)
    }

    pub(crate) fn verify(&self, size: u64, hashes: &Hashes) -> Result<(), BlobError> {
        if let Some(expected) = self.size.filter(|expected| *expected != size) {
            return Err(BlobError::SizeMismatch {
                expected,
                actual: size,
            });
        }
        let sha256 = self.sha256.map(|digest| *digest.as_bytes());
        verify_digest("sha256", sha256, hashes.sha256)?;
        verify_digest("sha512", self.sha512, hashes.sha512)
    }
}

fn verify_digest<const N: usize>(
    algorithm: &str,
    expected: Option<[u8; N]>,
    actual: Option<[u8; N]>,
) -> Result<(), BlobError> {
    if expected.is_none() || expected == actual {
        return Ok(());
    }
    let show = |digest: Option<[u8; N]>| {
        let digest = digest.map(hex::encode).unwrap_or_default();
        format!("{algorithm}:{digest}")
    };
    Err(BlobError::DigestMismatch {
        expected: show(expected),
        actual: show(actual),
    })
}

/// Receives the bytes of one blob, holding a few megabytes at most. Dropping it leaves only
/// unlisted chunks, which the storage tier collects.
#[derive(Debug)]
pub struct BlobWriter {
    upload: Box<Upload>,
    lease: Lease,
    options: WriteOptions,
    expected: Expected,
    size: u64,
    _counted: Arc<()>,
    /// Bytes that earlier parts of a session count against `options.max_size`.
    pub(crate) size_before: u64,
}

/// Verified bytes whose chunks are durable, but which have no owner record yet.
#[derive(Clone, Debug)]
pub struct BlobContent {
    pub(crate) finished: Finished,
    pub(crate) options: WriteOptions,
    /// Keeps the chunks from being collected until they have an owner record.
    pub(crate) lease: Lease,
}

impl BlobContent {
    /// The SHA-256 and the digests that were requested.
    pub fn hashes(&self) -> Hashes {
        self.finished.hashes
    }

    /// The deduplication domain that has its chunks.
    pub fn domain(&self) -> DedupDomain {
        self.options.domain
    }

    /// The chunks in order.
    pub fn chunks(&self) -> &[ChunkRef] {
        &self.finished.manifest.chunks
    }

    /// The SHA-256 of the bytes.
    pub fn digest(&self) -> BlobId {
        self.finished.manifest.blob
    }

    /// The length in bytes.
    pub fn size(&self) -> u64 {
        self.finished.manifest.length
    }
}

impl Blobs {
    /// Starts writing a blob. [`Self::put`] does this and the following steps for a stream.
    #[boxed::future]
    pub async fn writer(
        &self,
        options: &WriteOptions,
        expected: &Expected,
    ) -> Result<BlobWriter, BlobError> {
        let limit = options.max_size;
        if expected.size.is_some_and(|size| size > limit) {
            return Err(BlobError::TooLarge { limit });
        }
        let inner = &self.0;
        let session = inner.storage.begin(options.domain).await?;
        let content: Arc<dyn Content> = inner.storage.clone();
        let upload = Upload::new(
            content,
            session,
            inner.runtime.clone(),
            options.profile,
            options.digests | expected.digests(),
            inner.config.threads,
        );
        Ok(BlobWriter {
            upload: Box::new(upload),
            lease: inner.storage.lease(&session),
            options: *options,
            expected: *expected,
            size: 0,
            size_before: 0,
            _counted: Arc::clone(&inner.writers),
        })
    }
}

impl BlobWriter {
    /// The number of bytes written so far.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Writes the next bytes, waiting while the storage tier is behind.
    #[boxed::future]
    pub async fn write(&mut self, bytes: Bytes) -> Result<(), BlobError> {
        self.size = self.size.saturating_add(bytes.len() as u64);
        if let Some(expected) = self.expected.size.filter(|size| self.size > *size) {
            let actual = self.size;
            return Err(BlobError::SizeMismatch { expected, actual });
        }
        let limit = self.options.max_size;
        if self.size.saturating_add(self.size_before) > limit {
            return Err(BlobError::TooLarge { limit });
        }
        Ok(self.upload.push(bytes).await?)
    }

    /// Writes all of a request body.
    pub async fn write_all<E: Display>(
        &mut self,
        body: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<(), BlobError> {
        let mut body = pin!(body.map(body_error));
        while let Some(bytes) = body.next().await {
            self.write(bytes?).await?;
        }
        Ok(())
    }

    /// Waits until all chunks are durable, and verifies size and digests.
    #[boxed::future]
    pub async fn finish(self) -> Result<BlobContent, BlobError> {
        let finished = Box::pin(self.upload.finish()).await?;
        self.expected.verify(self.size, &finished.hashes)?;
        Ok(BlobContent {
            finished,
            options: self.options,
            lease: self.lease,
        })
    }
}

/// A writer for a caller that hashes the bytes itself.
#[derive(Debug)]
pub struct ChunkWriter(pub(crate) BlobWriter);

impl ChunkWriter {
    /// Like [`Blobs::writer`].
    #[boxed::future]
    pub async fn new(
        blobs: &Blobs,
        options: &WriteOptions,
        expected: &Expected,
    ) -> Result<Self, BlobError> {
        let mut writer = blobs.writer(options, expected).await?;
        writer.upload.skip_hashes();
        Ok(Self(writer))
    }

    /// Writes the next bytes, and returns the chunks that are durable so far.
    // Not boxed: called for every chunk.
    pub async fn write(&mut self, bytes: Bytes) -> Result<&[ChunkRef], BlobError> {
        self.0.write(bytes).await?;
        Ok(self.0.upload.durable_chunks())
    }

    /// Like [`BlobWriter::finish`]. The caller must have computed `hashes` from the bytes that it wrote.
    ///
    /// # Panics
    ///
    /// If the SHA-256 is missing.
    #[boxed::future]
    pub async fn finish(self, hashes: Hashes) -> Result<BlobContent, BlobError> {
        let BlobWriter {
            upload,
            lease,
            options,
            expected,
            size,
            ..
        } = self.0;
        expected.verify(size, &hashes)?;
        let mut finished = Box::pin(upload.finish()).await?;
        finished.manifest.blob =
            BlobId::from_bytes(hashes.sha256.expect("a blob is named by its SHA-256"));
        finished.hashes = hashes;
        Ok(BlobContent {
            finished,
            options,
            lease,
        })
    }
}

pub(crate) fn body_error<E: Display>(item: Result<Bytes, E>) -> Result<Bytes, BlobError> {
    item.map_err(|error| BlobError::Body(error.to_string()))
}
