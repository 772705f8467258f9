//! A chunk in a pack: its bytes, or from format 4 on a shorter zstd frame of them.
//!
//! The index does not say which, so that earlier releases can still read their backups at the same destination.

use bytes::Bytes;
use chunking::ChunkId;

use crate::limits::MAX_PACK_BYTES;

const ZSTD_LEVEL: i32 = 3;

/// Compresses a chunk if that saves an eighth.
pub(super) fn encode(chunk: &Bytes) -> Bytes {
    match zstd::bulk::compress(chunk, ZSTD_LEVEL) {
        Ok(frame) if frame.len() < chunk.len() - chunk.len() / 8 => frame.into(),
        _ => chunk.clone(),
    }
}

/// Returns a chunk's bytes, or `None` if they do not have its hash.
pub(crate) fn decode(id: ChunkId, stored: Bytes) -> Option<Bytes> {
    if ChunkId::of(&stored) == id {
        return Some(stored);
    }
    let length = zstd::zstd_safe::get_frame_content_size(&stored).ok()??;
    let bytes = zstd::bulk::decompress(&stored, length.min(MAX_PACK_BYTES) as usize).ok()?;
    (ChunkId::of(&bytes) == id).then(|| bytes.into())
}

#[cfg(test)]
mod tests {
    use super::{Bytes, ChunkId, decode, encode};

    #[test]
    fn text_shrinks_and_a_chunk_that_is_a_frame_stays_one() {
        let text = Bytes::from("a line\n".repeat(1000));
        let frame = encode(&text);
        assert!(frame.len() < 100);
        assert_eq!(decode(ChunkId::of(&text), frame.clone()), Some(text));
        assert_eq!(encode(&frame), frame);
        let id = ChunkId::of(&frame);
        assert_eq!(decode(id, frame.clone()), Some(frame.clone()));
        assert_eq!(decode(id, frame.slice(..frame.len() - 1)), None);
    }
}
