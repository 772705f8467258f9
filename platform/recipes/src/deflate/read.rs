//! Decoding a block.

use super::code::{Code, Decoder};
use super::{BitReader, Block, END_OF_BLOCK, MAX_MATCH, Match, distance_range, length_range};
use crate::Unsupported;
use crate::limits::BLOCK_BYTES;

/// Appends the bytes and the matches of the next block. Matches may reach back to `history` in `plain`.
///
/// After an error, the position and the appended items are meaningless.
pub(crate) fn read_block(
    input: &mut BitReader<'_>,
    plain: &mut Vec<u8>,
    history: usize,
    matches: &mut Vec<Match>,
) -> Result<Block, Unsupported> {
    let result = read(input, plain, history, matches);
    // The zeros past the end can look like any error.
    let margin = if result.is_ok() { 0 } else { 56 };
    match input.position + margin > input.bytes.len() * 8 {
        true => Err(Unsupported::Truncated),
        false => result,
    }
}

fn read(
    input: &mut BitReader<'_>,
    plain: &mut Vec<u8>,
    history: usize,
    matches: &mut Vec<Match>,
) -> Result<Block, Unsupported> {
    let (mut header, start) = (BitReader::new(input.bytes, input.position), plain.len());
    let kind = input.take(3) >> 1;
    let header_end;
    if kind == 0 {
        input.position = input.position.next_multiple_of(8);
        let length = input.take(16);
        if input.take(16) != length ^ 0xffff {
            return Err(Unsupported::Malformed);
        }
        header_end = input.position;
        input.position += length * 8;
        let stored = input.bytes.get(header_end / 8..input.position / 8);
        plain.extend_from_slice(stored.ok_or(Unsupported::Truncated)?);
    } else {
        let (literals, distances) = Code::read_pair(kind, input).ok_or(Unsupported::Malformed)?;
        header_end = input.position;
        let decoders = (&Decoder::new(&literals), &Decoder::new(&distances));
        read_symbols(input, decoders, plain, history, matches)?;
    }
    let header_bits = header_end - header.position;
    let counts = (0..header_bits)
        .step_by(8)
        .map(|at| (header_bits - at).min(8));
    Ok(Block {
        length: (plain.len() - start) as u32,
        header: counts
            .map(|count| header.take(count as u32) as u8)
            .collect(),
        header_bits: header_bits as u16,
    })
}

fn read_symbols(
    input: &mut BitReader<'_>,
    (literals, distances): (&Decoder, &Decoder),
    plain: &mut Vec<u8>,
    history: usize,
    matches: &mut Vec<Match>,
) -> Result<(), Unsupported> {
    let limit = plain.len() + BLOCK_BYTES - MAX_MATCH;
    let field = |bits: u64, start: u32, count: u32| (bits >> start) as usize % (1 << count);
    while plain.len() <= limit && !input.is_past_end() {
        let bits = input.peek();
        let (symbol, used) = literals.decode(bits).ok_or(Unsupported::Malformed)?;
        if symbol <= END_OF_BLOCK {
            input.position += used as usize;
            if symbol == END_OF_BLOCK {
                return Ok(());
            }
            plain.push(symbol as u8);
            continue;
        }
        let (least, extra) = length_range(symbol - 257);
        let (length, used) = (least + field(bits, used, extra), used + extra);
        let (far, word) = (distances.decode(bits >> used)).ok_or(Unsupported::Malformed)?;
        let (least, extra) = distance_range(far);
        let distance = least + field(bits, used + word, extra);
        // The longest length has a symbol of its own, but the one before can express it too.
        let is_standard = symbol == 285 || (symbol < 285 && length < MAX_MATCH);
        if !is_standard || far >= 30 || distance > plain.len() - history {
            return Err(Unsupported::Malformed);
        }
        input.position += (used + word + extra) as usize;
        matches.push(Match::new(plain.len(), length, distance));
        let (from, end) = (plain.len() - distance, plain.len() + length);
        while plain.len() < end {
            plain.extend_from_within(from..from + (end - plain.len()).min(plain.len() - from));
        }
    }
    Err(Unsupported::TooLarge)
}
