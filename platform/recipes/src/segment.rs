//! The recipe of a segment, and restoring from it.

use serde::{Deserialize, Serialize};

use crate::corrections::Corrections;
use crate::deflate::{BitWriter, Bits, Block, write_blocks};
use crate::layout::Layout;
use crate::limits::{MAX_PLAIN_BYTES, MAX_RECIPE_BYTES, SEGMENT_ITEMS, WINDOW_BYTES};
use crate::model::{Input, Model, Predictor};
use crate::{DamagedRecipe, patch};

const ZSTD_LEVEL: i32 = 6;

/// It is stored with postcard and followed by its header bytes, together in one zstd frame. A [patch] may follow that.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Segment {
    /// The BLAKE3 hash of the bytes that it restores.
    pub(crate) hash: [u8; 32],
    /// The first unpacked bytes, which only serve the matches of a stream that began earlier.
    pub(crate) window: u32,
    /// The start of its first byte, which belongs to the previous segment's last block.
    pub(crate) first_bits: Bits,
    pub(crate) layout: Layout,
    /// Each takes the next unpacked bytes.
    pub(crate) parts: Vec<Part>,
}

/// Add variants only at the end.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Part {
    /// This many bytes as they are.
    Copy(u32),
    Deflate(Box<Deflate>),
}

/// Consecutive blocks of one stream.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Deflate {
    pub(crate) model: Model,
    pub(crate) blocks: Vec<Block>,
    pub(crate) corrections: Corrections,
    /// The bits that fill the stream's last byte.
    pub(crate) padding: Bits,
}

impl Segment {
    pub(crate) fn encode(&self, headers: &[u8]) -> Vec<u8> {
        let mut bytes = postcard::to_vec(self).expect("numbers can be encoded");
        bytes.extend_from_slice(headers);
        zstd::bulk::compress(&bytes, ZSTD_LEVEL).expect("zstd compresses any bytes")
    }

    fn write(&self, plain: &[u8]) -> Option<Vec<u8>> {
        let (mut history, mut start) = (0, self.window as usize);
        let count = |part: &Part| match part {
            Part::Copy(_) => 0,
            Part::Deflate(part) => part.blocks.len().max(1),
        };
        let blocks: usize = self.parts.iter().map(count).sum();
        if start > WINDOW_BYTES || plain.len() > MAX_PLAIN_BYTES || blocks > SEGMENT_ITEMS {
            return None;
        }
        let (mut output, mut predictor) = (BitWriter::default(), Predictor::default());
        output.put_bits(self.first_bits);
        for part in &self.parts {
            let length = match part {
                Part::Copy(length) => *length as usize,
                Part::Deflate(part) => part.blocks.iter().map(|it| it.length as usize).sum(),
            };
            let (bytes, window) = (plain.get(history..start + length)?, start - history);
            match part {
                Part::Copy(_) => output.put_bytes(&bytes[window..]),
                Part::Deflate(part) => {
                    let input = Input {
                        plain: bytes,
                        start: window,
                        blocks: &part.blocks,
                    };
                    let matches =
                        (part.corrections).apply(&predictor.predict(part.model, input))?;
                    write_blocks(&mut output, &part.blocks, (bytes, window), &matches)?;
                    output.put_bits(part.padding);
                }
            }
            start += length;
            history = start;
        }
        Some(output.finish())
    }
}

/// A segment with its unpacked bytes. It is smaller than a patch's base, which can be freed before the slow step.
#[derive(Debug)]
pub struct UnpackedSegment {
    segment: Segment,
    plain: Vec<u8>,
}

impl UnpackedSegment {
    /// Joins the bytes that a [`Checkpoint`](crate::Checkpoint) names.
    pub fn new(recipe: &[u8], contents: &[u8]) -> Result<Self, DamagedRecipe> {
        let join = || {
            let end = zstd::zstd_safe::find_frame_compressed_size(recipe).ok()?;
            let (recipe, patch) = recipe.split_at_checked(end)?;
            let contents = match patch {
                [] => contents,
                _ => &patch::decode(contents, patch)?,
            };
            let length = zstd::zstd_safe::get_frame_content_size(recipe).ok()??;
            let length = usize::try_from(length).ok()?.min(MAX_RECIPE_BYTES);
            let recipe = zstd::bulk::decompress(recipe, length).ok()?;
            let (segment, headers): (Segment, _) = postcard::take_from_bytes(&recipe).ok()?;
            let plain = segment.layout.join([headers, contents])?;
            Some(Self { segment, plain })
        };
        join().ok_or(DamagedRecipe::Malformed)
    }

    /// Compresses it as the file's encoder did, and verifies the result.
    pub fn restore(self) -> Result<Vec<u8>, DamagedRecipe> {
        let bytes = self.segment.write(&self.plain);
        let bytes = bytes.ok_or(DamagedRecipe::Malformed)?;
        (blake3::hash(&bytes) == self.segment.hash)
            .then_some(bytes)
            .ok_or(DamagedRecipe::Mismatch)
    }
}

/// Restores and verifies one segment from the bytes that its [`Checkpoint`](crate::Checkpoint) names.
pub fn restore(recipe: &[u8], contents: &[u8]) -> Result<Vec<u8>, DamagedRecipe> {
    UnpackedSegment::new(recipe, contents)?.restore()
}
