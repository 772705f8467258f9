//! DEFLATE (RFC 1951) as blocks and matches, from which the same bits can be written again.
//!
//! Libraries hide both. Unlike zlib, this accepts incomplete Huffman codes, which Go's encoders write.

mod bits;
mod code;
mod read;
mod write;

use serde::{Deserialize, Serialize};

pub(crate) use self::bits::{BitReader, BitWriter, Bits};
pub(crate) use self::read::read_block;
pub(crate) use self::write::write_blocks;

pub(crate) const MIN_MATCH: usize = 3;
pub(crate) const MAX_MATCH: usize = 258;

const END_OF_BLOCK: usize = 256;

/// A repetition of earlier bytes. All bytes outside of matches are literals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Match {
    pub(crate) position: u32,
    pub(crate) length: u16,
    pub(crate) distance: u16,
}

impl Match {
    pub(crate) fn new(position: usize, length: usize, distance: usize) -> Self {
        Self {
            position: position as u32,
            length: length as u16,
            distance: distance as u16,
        }
    }

    pub(crate) fn end(self) -> usize {
        self.position as usize + usize::from(self.length)
    }
}

/// A block without its symbols.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Block {
    /// The number of bytes that it unpacks to.
    pub(crate) length: u32,
    /// Its header as it was written, shifted to begin at the first bit.
    header: Vec<u8>,
    header_bits: u16,
}

impl Block {
    pub(crate) fn is_final(&self) -> bool {
        self.header.first().is_some_and(|it| it & 1 == 1)
    }

    fn is_stored(&self) -> bool {
        self.header.first().is_some_and(|it| it & 6 == 0)
    }

    /// Returns whether it is the empty stored block with which encoders flush.
    pub(crate) fn is_flush(&self) -> bool {
        self.is_stored() && self.length == 0
    }
}

/// Returns the smallest length of the symbol `257 + index`, and its number of extra bits.
const fn length_range(index: usize) -> (usize, u32) {
    match index {
        0..8 => (index + MIN_MATCH, 0),
        28 => (MAX_MATCH, 0),
        _ => {
            let extra = index / 4 - 1;
            (MIN_MATCH + ((4 + index % 4) << extra), extra as u32)
        }
    }
}

/// Returns the smallest distance of a symbol, and its number of extra bits.
const fn distance_range(symbol: usize) -> (usize, u32) {
    match symbol {
        0..4 => (symbol + 1, 0),
        _ => {
            let extra = symbol / 2 - 1;
            (1 + ((2 + symbol % 2) << extra), extra as u32)
        }
    }
}
