//! The parts of a session that this process has received in order, with the hashes of their concatenation.
//!
//! They become one blob without being read again, except for a few chunks at each boundary. Those are cut again, so
//! that the blob has the same chunks as after an upload in one part.

use bytes::Bytes;
use chunking::{BlobId, Chunk, ChunkId, ChunkRef, Cutter, DigestSet, Digests, Manifest};
use storage_node_api::blob::{Finished, put_renewed};
use storage_node_api::content::{Certificate, Held, Session};

use super::UploadSession;
use crate::cache::lock;
use crate::{BlobContent, BlobError, Blobs, WriteOptions};

/// The most chunks after a boundary that are cut again. In uniform content, the cuts never meet those of the part.
const MAX_RECUT: usize = 32;

/// The least that a session counts against the limit on remembered chunks.
const MIN_WEIGHT: u64 = 256;

#[derive(Debug)]
pub(crate) struct Joined {
    pub(super) digests: Digests,
    pub(super) kinds: DigestSet,
    pub(super) parts: Vec<BlobContent>,
}

impl Joined {
    pub(super) fn new(kinds: DigestSet) -> Self {
        let kinds = kinds | DigestSet::SHA256;
        Self {
            digests: Digests::new(kinds),
            kinds,
            parts: Vec::new(),
        }
    }
}

/// Lists the chunks of a part with their receipts.
fn held_chunks(part: &Finished) -> impl Iterator<Item = (ChunkRef, Held)> + Send {
    let Certificate { receipts, runs } = &part.certificate;
    let mut holders = Vec::new();
    for run in runs {
        holders.extend(std::iter::repeat_n(&run.holders, run.chunks as usize));
    }
    let chunks = part
        .manifest
        .chunks
        .iter()
        .zip(holders)
        .map(|(chunk, holders)| {
            let receipts = holders
                .iter()
                .map(|it| receipts[usize::from(*it)])
                .collect();
            (
                *chunk,
                Held {
                    chunk: chunk.id,
                    receipts,
                },
            )
        });
    Vec::from_iter(chunks).into_iter()
}

impl Blobs {
    /// Takes the state of a session, if it covers all parts so far.
    pub(super) fn take_joined(&self, session: &UploadSession) -> Option<Joined> {
        let joined = lock(&self.0.joined).remove(&session.id)?;
        let size: u64 = joined.parts.iter().map(BlobContent::size).sum();
        (joined.parts.len() == session.parts as usize && size == session.size).then_some(joined)
    }

    pub(super) fn keep_joined(&self, session: &UploadSession, mut joined: Joined) {
        // The parts have owner records, and an abandoned session must not delay collection.
        for part in &mut joined.parts {
            drop(std::mem::take(&mut part.lease));
        }
        let chunks: usize = joined.parts.iter().map(|it| it.chunks().len()).sum();
        lock(&self.0.joined).insert(session.id, joined, MIN_WEIGHT + chunks as u64);
    }

    /// Returns the concatenation of parts that were all written with the profile of `options`, or `None` if reading them
    /// again is cheaper.
    #[boxed::future]
    pub(super) async fn concatenate(
        &self,
        joined: Joined,
        options: WriteOptions,
    ) -> Result<Option<BlobContent>, BlobError> {
        let (storage, hashes) = (&self.0.storage, joined.digests.finish());
        let session = storage.begin(options.domain).await?;
        // The last part may have no owner record yet, and its lease is older than this session.
        let lease = joined.parts.last().map(|it| it.lease.clone());
        let manifest = Manifest {
            profile: options.profile,
            blob: BlobId::from_bytes(hashes.sha256.ok_or(BlobError::NotFound)?),
            length: joined.parts.iter().map(BlobContent::size).sum(),
            chunks: Vec::new(),
        };
        let mut whole = Finished {
            manifest,
            certificate: Certificate::default(),
            hashes,
        };
        // The cutter holds `carried` bytes that belong to no chunk of the whole yet.
        let (mut cutter, mut carried) = (Cutter::new(options.profile), 0);
        for part in &joined.parts {
            for (index, (chunk, held)) in held_chunks(&part.finished).enumerate() {
                if carried > 0 && index > MAX_RECUT {
                    return Ok(None);
                }
                if carried > 0 || index + 1 == part.chunks().len() {
                    let mut cut = Vec::new();
                    for bytes in storage.get(options.domain, &[chunk]).await? {
                        cutter.push(bytes, |it| cut.push(it));
                    }
                    // A cut is seen only with the bytes after it.
                    let meets_part = index + 1 < part.chunks().len()
                        && cut.first().is_some_and(|it| it.len() == carried);
                    cut.truncate(if meets_part { 1 } else { usize::MAX });
                    carried =
                        carried + chunk.length as usize - cut.iter().map(Bytes::len).sum::<usize>();
                    self.add_chunks(&mut whole, &session, cut).await?;
                    if !meets_part {
                        continue;
                    }
                    (cutter, carried) = (Cutter::new(options.profile), 0);
                }
                whole.manifest.chunks.push(chunk);
                whole.certificate.push(&held);
            }
        }
        let mut last = Vec::new();
        cutter.finish(|it| last.push(it));
        self.add_chunks(&mut whole, &session, last).await?;
        Ok(Some(BlobContent {
            finished: whole,
            options,
            lease: lease.unwrap_or_default(),
        }))
    }

    async fn add_chunks(
        &self,
        whole: &mut Finished,
        session: &Session,
        cut: Vec<Bytes>,
    ) -> Result<(), BlobError> {
        let (storage, clock) = (&*self.0.storage, &*self.0.runtime.clock);
        for bytes in cut {
            let (id, length) = (ChunkId::of(&bytes), bytes.len() as u32);
            whole.manifest.chunks.push(ChunkRef { id, length });
            for held in put_renewed(storage, clock, *session, vec![Chunk { id, bytes }]).await? {
                whole.certificate.push(&held);
            }
        }
        Ok(())
    }
}
