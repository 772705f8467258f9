//! Content-defined places in contents, by which similar files and their corresponding parts are found.
//!
//! Recipes do not depend on them.

use std::ops::Range;

/// One position in this many is an anchor, but none within [`GAP_BYTES`] of the last.
const RARITY: u64 = 1024;
const GAP_BYTES: u64 = 256;

/// The most bytes of a base that one patch refers to.
const BASE_BYTES: u64 = 6 << 20;

/// The bytes around the outermost anchors that a patch may need too.
const MARGIN_BYTES: u64 = 64 << 10;

/// The most places of one hash that count.
const REPEATS: usize = 4;

/// Finds the anchors of a stream.
#[derive(Debug, Default)]
pub struct AnchorFinder {
    /// The hash of the last 64 bytes.
    hash: u64,
    length: u64,
    found: Vec<(u64, u64)>,
}

impl AnchorFinder {
    /// Takes the next bytes. It keeps about a sixtieth of their size.
    pub fn push(&mut self, bytes: &[u8]) {
        for (byte, position) in bytes.iter().zip(self.length..) {
            let mixed = (u64::from(*byte) + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            self.hash = (self.hash << 1).wrapping_add(mixed ^ mixed >> 29);
            if self.hash < u64::MAX / RARITY
                && self
                    .found
                    .last()
                    .is_none_or(|it| position - it.1 >= GAP_BYTES)
            {
                self.found.push((self.hash, position));
            }
        }
        self.length += bytes.len() as u64;
    }

    /// Forgets all but the `count` smallest hashes, which suffice for a sample of [`Anchors::hashes`].
    pub fn keep_smallest(&mut self, count: usize) {
        // The next anchor's gap counts from the last one.
        let last = self.found.pop();
        self.found.sort_unstable();
        self.found.dedup_by_key(|it| it.0);
        self.found.truncate(count);
        self.found.extend(last);
    }

    /// Ends the stream.
    pub fn finish(mut self) -> Anchors {
        self.found.sort_unstable();
        Anchors {
            length: self.length,
            found: self.found,
        }
    }
}

/// The anchors of a stream, as hashes with positions.
#[derive(Debug)]
pub struct Anchors {
    length: u64,
    found: Vec<(u64, u64)>,
}

impl Anchors {
    /// Returns the distinct hashes, the smallest first. Similar streams have most of their first ones in common.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        self.found.chunk_by(|a, b| a.0 == b.0).map(|same| same[0].0)
    }

    /// Returns the part of the stream that has the most in common with some bytes.
    pub fn closest(&self, bytes: &[u8]) -> Range<u64> {
        let (mut other, mut places) = (AnchorFinder::default(), Vec::new());
        other.push(bytes);
        for hash in other.finish().hashes() {
            let same = &self.found[self.found.partition_point(|it| it.0 < hash)..];
            let same = same.iter().take(REPEATS).take_while(|it| it.0 == hash);
            places.extend(same.map(|it| it.1));
        }
        places.sort_unstable();
        let within_reach = |first: usize| {
            let rest = &places[first..];
            &rest[..rest.partition_point(|it| it - rest[0] <= BASE_BYTES)]
        };
        let densest = (0..places.len())
            .map(within_reach)
            .max_by_key(|it| it.len());
        let ends = densest.and_then(|it| it.first().zip(it.last()));
        ends.map_or(0..0, |(first, last)| {
            first.saturating_sub(MARGIN_BYTES)..self.length.min(last + MARGIN_BYTES)
        })
    }
}
