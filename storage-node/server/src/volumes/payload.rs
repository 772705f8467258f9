//! Payloads of records, and the compression of chunks.
//!
//! Each chunk is one zstd frame of its own, so that it can be read, moved and dropped alone. Ids,
//! manifests and everything that leaves the node refer to the uncompressed bytes.

use bytes::Bytes;
use zstd::bulk::Compressor;

/// A chunk stays as it is unless compression saves one part in this many. Git packs and compressed
/// archives save less, so reading them costs nothing extra.
const MIN_SAVING_DIVISOR: usize = 8;

/// The bytes of a record after its header.
#[derive(Clone, Debug)]
pub(super) struct Payload {
    /// The bytes as they are stored. They are compressed exactly if they are fewer than `plain_length`.
    pub(super) bytes: Bytes,
    /// The length before compression.
    pub(super) plain_length: u32,
}

impl Payload {
    /// Wraps bytes that are stored as they are.
    pub(super) fn plain(bytes: Bytes) -> Self {
        let plain_length = u32::try_from(bytes.len()).expect("a payload is at most 1 MiB");
        Self {
            bytes,
            plain_length,
        }
    }
}

/// The bytes of a chunk that [`looks_random`] counts.
const SAMPLE_BYTES: usize = 1024;

/// Compresses a series of chunks with one zstd context.
pub(super) struct Encoder {
    compressor: Option<Compressor<'static>>,
    /// Whether the previous chunk stayed as it was. The next one is then sampled first.
    was_incompressible: bool,
}

impl Encoder {
    /// Creates an encoder for a zstd level. At level 0 it compresses nothing.
    pub(super) fn new(level: u8) -> Self {
        let compressor = (level > 0).then(|| Compressor::new(level.into()));
        Self {
            compressor: compressor.and_then(Result::ok),
            was_incompressible: false,
        }
    }

    /// Returns the payload to store for a chunk.
    pub(super) fn encode(&mut self, chunk: Bytes) -> Payload {
        let mut payload = Payload::plain(chunk);
        if self.was_incompressible && looks_random(&payload.bytes) {
            return payload;
        }
        self.was_incompressible = true;
        let limit = payload.bytes.len() - payload.bytes.len().div_ceil(MIN_SAVING_DIVISOR);
        if let Some(Ok(mut frame)) = self
            .compressor
            .as_mut()
            .map(|it| it.compress(&payload.bytes))
            && frame.len() <= limit
        {
            frame.shrink_to_fit();
            payload.bytes = frame.into();
            self.was_incompressible = false;
        }
        payload
    }
}

/// Returns whether a sample from all over a chunk has nearly uniform bytes, as compressed or encrypted content does.
fn looks_random(chunk: &[u8]) -> bool {
    // An odd stride meets every byte of fixed-size records, such as the weights of a model.
    let stride = (chunk.len() / SAMPLE_BYTES) | 1;
    let (mut counts, mut samples, mut equal_pairs) = ([0_usize; 256], 0, 0);
    for &byte in chunk.iter().step_by(stride) {
        equal_pairs += counts[usize::from(byte)];
        counts[usize::from(byte)] += 1;
        samples += 1;
    }
    // Among uniform bytes, one pair in 256 is equal. This allows an eighth more.
    equal_pairs * 256 * 8 < samples * samples / 2 * 9
}

/// Returns the content of a frame, or `None` if it is not a frame of exactly that many bytes.
pub(super) fn decompress(frame: &[u8], plain_length: u32) -> Option<Bytes> {
    let bytes = zstd::bulk::decompress(frame, plain_length as usize).ok()?;
    (bytes.len() == plain_length as usize).then(|| bytes.into())
}

#[cfg(test)]
mod tests {
    use super::Encoder;

    fn random(seed: u8, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        blake3::Hasher::new()
            .update(&[seed])
            .finalize_xof()
            .fill(&mut bytes);
        bytes
    }

    #[test]
    fn chunks_that_follow_an_incompressible_one_are_still_compressed() {
        let text = b"one line of a log, and another\n".repeat(1000);
        // Two bytes for each weight, of which the exponent takes few values.
        let weights = random(1, 80_000).into_iter().enumerate();
        let weights =
            Vec::from_iter(weights.map(|(at, it)| if at % 2 == 0 { it } else { it & 0x87 }));
        let partly = [random(2, 60_000), text.clone()].concat();
        let mut encoder = Encoder::new(3);
        for chunk in [text, weights, partly] {
            assert_eq!(encoder.encode(random(0, 80_000).into()).bytes.len(), 80_000);
            let alone = Encoder::new(3).encode(chunk.clone().into()).bytes;
            assert_eq!(encoder.encode(chunk.into()).bytes, alone);
        }
    }

    #[test]
    fn random_chunks_are_recognised_by_their_sample() {
        assert!((0..100).all(|seed| super::looks_random(&random(seed, 80_000))));
    }
}
