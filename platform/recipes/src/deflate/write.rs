//! Encoding blocks with their original codes.

use super::code::Code;
use super::{
    BitReader, BitWriter, Block, END_OF_BLOCK, MAX_MATCH, MIN_MATCH, Match, distance_range,
    length_range,
};
use crate::limits::WINDOW_BYTES;

/// Writes the blocks that unpack to `plain[start..]`. Returns `None` if the arguments contradict each other.
pub(crate) fn write_blocks(
    output: &mut BitWriter,
    blocks: &[Block],
    (plain, mut start): (&[u8], usize),
    mut matches: &[Match],
) -> Option<()> {
    for block in blocks {
        let mut header = BitReader::new(&block.header, 0);
        let mut left = u32::from(block.header_bits);
        if left as usize > block.header.len() * 8 {
            return None;
        }
        while left > 0 {
            let count = left.min(32);
            output.put(header.take(count) as u64, count);
            left -= count;
        }
        let end = start + block.length as usize;
        let inside;
        (inside, matches) = matches.split_at(matches.partition_point(|it| it.end() <= end));
        if block.is_stored() {
            output.put_bytes(plain.get(start..end)?);
        } else {
            let mut header = BitReader::new(&block.header, 1);
            let codes = Code::read_pair(header.take(2), &mut header)?;
            write_symbols(output, &codes, (plain.get(..end)?, start), inside)?;
        }
        start = end;
    }
    Some(())
}

fn write_symbols(
    output: &mut BitWriter,
    (Code(literals), Code(distances)): &(Code, Code),
    (plain, mut next): (&[u8], usize),
    matches: &[Match],
) -> Option<()> {
    // The word and the extra bits of each length.
    let mut lengths = [(0, 0); MAX_MATCH + 1];
    for index in 0..29 {
        let ((least, extra), word) = (length_range(index), literals[257 + index]);
        for (offset, entry) in (0..1 << extra).zip(&mut lengths[least..]) {
            let value = u32::from(word.value) | offset << word.bits;
            *entry = (value, u32::from(word.bits) + extra);
        }
    }
    let put_literals = |output: &mut BitWriter, bytes: &[u8]| {
        for byte in bytes {
            let word = literals[usize::from(*byte)];
            output.put(word.value.into(), word.bits.into());
        }
    };
    for found in matches {
        put_literals(output, plain.get(next..found.position as usize)?);
        next = found.end();
        let (length, distance) = (usize::from(found.length), usize::from(found.distance));
        if length < MIN_MATCH || !(1..=WINDOW_BYTES).contains(&distance) {
            return None;
        }
        let ((value, used), symbol) = (*lengths.get(length)?, distance_symbol(distance));
        let ((least, extra), word) = (distance_range(symbol), distances[symbol]);
        let far = u64::from(word.value) | ((distance - least) as u64) << word.bits;
        output.put(
            u64::from(value) | far << used,
            used + u32::from(word.bits) + extra,
        );
    }
    put_literals(output, plain.get(next..)?);
    let end = literals[END_OF_BLOCK];
    output.put(end.value.into(), end.bits.into());
    Some(())
}

fn distance_symbol(distance: usize) -> usize {
    let offset = distance - 1;
    let extra = (offset | 2).ilog2() as usize - 1;
    2 * extra + (offset >> extra)
}
