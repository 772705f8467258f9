//! What a write in three copies has to compute, with no socket, no disk and no copy in memory.

use std::hint::black_box;
use std::thread::available_parallelism;
use std::time::Instant;

use anyhow::anyhow;
use bytes::Bytes;
use chunking::{ChunkId, DigestSet, Pipeline, Profile};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

use super::blobs::COPIES;

/// The most bytes of a record of TLS (RFC 8446, section 5.1).
const RECORD: usize = 16 << 10;

/// Seconds that this content would take if all processors did nothing else and never waited: it is cut and hashed once,
/// and each copy is encrypted, decrypted and held against its ids.
pub(super) fn seconds(content: Bytes) -> anyhow::Result<f64> {
    let key = UnboundKey::new(&AES_256_GCM, &[0; 32]).map_err(|_| anyhow!("make a key"))?;
    let key = LessSafeKey::new(key);
    let nonce = || Nonce::assume_unique_for_key([0; 12]);
    let mut record = Vec::with_capacity(2 * RECORD);
    record.resize(RECORD, 0);
    let records = content.len().div_ceil(RECORD);

    let began = Instant::now();
    let mut pipeline = Pipeline::new(Profile::GenericV1, DigestSet::NONE, 1);
    let mut chunks = pipeline.push(content);
    chunks.extend(pipeline.finish().0);
    for _ in 0..COPIES {
        for _ in 0..records {
            key.seal_in_place_append_tag(nonce(), Aad::empty(), &mut record)
                .and_then(|()| key.open_in_place(nonce(), Aad::empty(), &mut record))
                .map_err(|_| anyhow!("encrypt and decrypt a record"))?;
            record.truncate(RECORD);
        }
    }
    for chunk in &chunks {
        for _ in 0..COPIES {
            black_box(ChunkId::of(black_box(&chunk.bytes)));
        }
    }
    Ok(began.elapsed().as_secs_f64() / available_parallelism()?.get() as f64)
}
