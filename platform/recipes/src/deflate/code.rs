//! The Huffman codes of a block.

use super::bits::BitReader;

/// The longest code word that one lookup decodes.
const LOOKUP_BITS: usize = 11;
const MAX_BITS: usize = 15;

/// The order in which a header lists the lengths of the code for lengths.
const HEADER_ORDER: [usize; 19] = [
    16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15,
];

/// A code word, in the order in which its bits are written. That of an unused symbol has no bits.
#[derive(Clone, Copy, Default)]
pub(super) struct Word {
    pub(super) value: u16,
    pub(super) bits: u8,
}

/// The word of each symbol.
pub(super) struct Code(pub(super) [Word; 288]);

impl Code {
    /// Assigns the canonical words. Returns `None` if the lengths allow too few.
    fn new(lengths: &[u8]) -> Option<Self> {
        let (mut counts, mut next) = ([0_u32; MAX_BITS + 1], [0_u32; MAX_BITS + 1]);
        for &bits in lengths.iter().filter(|bits| **bits > 0) {
            counts[usize::from(bits)] += 1;
        }
        for bits in 1..=MAX_BITS {
            next[bits] = (next[bits - 1] + counts[bits - 1]) << 1;
            if next[bits] + counts[bits] > 1 << bits {
                return None;
            }
        }
        let mut words = [Word::default(); 288];
        for (word, &bits) in words.iter_mut().zip(lengths).filter(|it| *it.1 > 0) {
            let next = &mut next[usize::from(bits)];
            let value = (*next as u16).reverse_bits() >> (16 - bits);
            (*word, *next) = (Word { value, bits }, *next + 1);
        }
        Some(Self(words))
    }

    /// Reads the rest of a block's header after its first three bits, and returns the codes for literals and for
    /// distances. `kind` is the block's type.
    pub(super) fn read_pair(kind: usize, input: &mut BitReader<'_>) -> Option<(Self, Self)> {
        match kind {
            1 => {
                let lengths: [u8; 288] = std::array::from_fn(|symbol| match symbol {
                    144..256 => 9,
                    256..280 => 7,
                    _ => 8,
                });
                Self::new(&lengths).zip(Self::new(&[5; 32]))
            }
            2 => Self::read_dynamic(input),
            _ => None,
        }
    }

    fn read_dynamic(input: &mut BitReader<'_>) -> Option<(Self, Self)> {
        let literals = input.take(5) + 257;
        let total = literals + input.take(5) + 1;
        let mut header_lengths = [0; 19];
        for symbol in &HEADER_ORDER[..input.take(4) + 4] {
            header_lengths[*symbol] = input.take(3) as u8;
        }
        let decoder = Decoder::new(&Self::new(&header_lengths)?);
        let mut lengths = Vec::with_capacity(total);
        while lengths.len() < total {
            let (symbol, bits) = decoder.decode(input.peek())?;
            input.position += bits as usize;
            let (length, count) = match symbol {
                16 => (*lengths.last()?, 3 + input.take(2)),
                17 => (0, 3 + input.take(3)),
                18 => (0, 11 + input.take(7)),
                _ => (symbol as u8, 1),
            };
            lengths.resize(lengths.len() + count, length);
        }
        let (literals, distances) = (lengths.len() == total).then(|| lengths.split_at(literals))?;
        Self::new(literals).zip(Self::new(distances))
    }
}

pub(super) struct Decoder {
    /// For the next bits, the symbol times 16 plus the length of its word, or 0.
    lookup: [u16; 1 << LOOKUP_BITS],
    /// The longer words, the shortest first.
    rare: Vec<(Word, u16)>,
}

impl Decoder {
    pub(super) fn new(code: &Code) -> Self {
        let (mut lookup, mut rare) = ([0; 1 << LOOKUP_BITS], Vec::new());
        for (symbol, word) in (0..).zip(code.0).filter(|it| it.1.bits > 0) {
            if usize::from(word.bits) > LOOKUP_BITS {
                rare.push((word, symbol));
                continue;
            }
            let entries = lookup[word.value.into()..].iter_mut();
            for entry in entries.step_by(1 << word.bits) {
                *entry = symbol << 4 | u16::from(word.bits);
            }
        }
        rare.sort_unstable_by_key(|(word, _)| word.bits);
        Self { lookup, rare }
    }

    /// Returns the symbol with which some bits begin, and the length of its word.
    #[inline(always)]
    pub(super) fn decode(&self, bits: u64) -> Option<(usize, u32)> {
        match self.lookup[bits as usize % (1 << LOOKUP_BITS)] {
            0 => self.decode_rare(bits as u16),
            entry => Some((usize::from(entry >> 4), u32::from(entry & 15))),
        }
    }

    #[cold]
    fn decode_rare(&self, bits: u16) -> Option<(usize, u32)> {
        let mut words = self.rare.iter();
        let (word, symbol) = words.find(|(word, _)| bits % (1 << word.bits) == word.value)?;
        Some(((*symbol).into(), word.bits.into()))
    }
}
