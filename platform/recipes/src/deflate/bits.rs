//! Reading and writing bits, the least significant first.

use serde::{Deserialize, Serialize};

/// Less than a byte.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Bits {
    value: u8,
    count: u8,
}

/// Reads zeros past the end of its bytes.
pub(crate) struct BitReader<'a> {
    pub(super) bytes: &'a [u8],
    /// The number of bits before the next one.
    pub(crate) position: usize,
}

impl<'a> BitReader<'a> {
    pub(crate) fn new(bytes: &'a [u8], position: usize) -> Self {
        Self { bytes, position }
    }

    /// Returns at least the next 56 bits.
    #[inline(always)]
    pub(super) fn peek(&self) -> u64 {
        let rest = self.bytes.get(self.position / 8..).unwrap_or_default();
        let word = rest.first_chunk().copied().unwrap_or_else(|| {
            let mut word = [0; 8];
            word[..rest.len()].copy_from_slice(rest);
            word
        });
        u64::from_le_bytes(word) >> (self.position % 8)
    }

    pub(super) fn take(&mut self, count: u32) -> usize {
        let value = self.peek() & ((1 << count) - 1);
        self.position += count as usize;
        value as usize
    }

    /// Reads up to 7 bits.
    pub(crate) fn take_bits(&mut self, count: usize) -> Bits {
        Bits {
            value: self.take(count as u32) as u8,
            count: count as u8,
        }
    }

    pub(super) fn is_past_end(&self) -> bool {
        self.position > self.bytes.len() * 8
    }
}

#[derive(Default)]
pub(crate) struct BitWriter {
    /// The complete bytes, followed by spare ones.
    bytes: Vec<u8>,
    length: usize,
    pending: u64,
    count: u32,
}

impl BitWriter {
    /// Appends up to 56 bits.
    #[inline(always)]
    pub(super) fn put(&mut self, value: u64, count: u32) {
        self.pending |= value << self.count;
        self.count += count;
        if self.bytes.len() < self.length + 8 {
            self.grow();
        }
        self.bytes[self.length..self.length + 8].copy_from_slice(&self.pending.to_le_bytes());
        self.length += self.count as usize / 8;
        self.pending >>= self.count & 56;
        self.count %= 8;
    }

    #[cold]
    fn grow(&mut self) {
        self.bytes.resize(self.length + (64 << 10), 0);
    }

    pub(crate) fn put_bits(&mut self, bits: Bits) {
        let count = u32::from(bits.count % 8);
        self.put(u64::from(bits.value) & ((1 << count) - 1), count);
    }

    /// Appends whole bytes at the last byte boundary.
    pub(crate) fn put_bytes(&mut self, bytes: &[u8]) {
        self.bytes.truncate(self.length);
        self.bytes.extend_from_slice(bytes);
        self.length += bytes.len();
        self.bytes.resize(self.length + 1024, 0);
    }

    /// Returns the complete bytes.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.bytes.truncate(self.length);
        self.bytes
    }
}
