//! Encoders that search hash chains with lazy matching: zlib, gzip, Node.js, and Go before 1.27.
//!
//! They take the longest match among the latest positions with the same hash, and the nearest of those. This finds the
//! same match on sparser chains, whose hashes cover more bytes. A position's *rank* in the encoder's own chain tells
//! whether the encoder would have come that far.

use serde::{Deserialize, Serialize};

use super::{Input, common_length, word, zeros};
use crate::deflate::{MAX_MATCH, Match};
use crate::limits::WINDOW_BYTES;

/// The positions whose links are kept, and how many of them are linked at once.
const RING: usize = 1 << 16;
const BATCH: usize = 4096;

/// The bytes that the hashes of the sparser chains cover, the sparsest first.
const WIDTHS: [usize; 2] = [7, 4];
const SPARSE_BITS: u32 = 15;

/// A search of at least this depth may change to another chain after each so many steps.
const DEEP: u16 = 1024;
const PATIENCE: u16 = 16;

/// The largest distance of a shortest match, if the encoder drops far ones.
const NEAR: usize = 4096;

/// The hash of an encoder's chains. Add variants only at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Hash {
    Zlib,
    Go,
    Chromium,
}

impl Hash {
    /// Returns the number of bytes that it covers, which is the shortest match.
    fn width(self) -> usize {
        if self == Self::Zlib { 3 } else { 4 }
    }
}

/// The settings of an encoder, under zlib's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lazy {
    pub(super) hash: Hash,
    /// After a match of this length, the next position searches a quarter of the chain.
    pub(super) good: u16,
    /// After a match of this length, the next position is not tried.
    pub(super) lazy: u16,
    /// A match of this length ends the search.
    pub(super) nice: u16,
    /// The most positions that a search visits.
    pub(super) chain: u16,
    pub(super) max_distance: u16,
    /// Whether a shortest match must be [near](NEAR).
    pub(super) drops_far: bool,
}

struct Chain<const HEADS: usize> {
    /// The latest position of each hash, counted from before [`Chains::origin`].
    heads: Box<[u32; HEADS]>,
    /// The distance from each position to the previous one with its hash, or the largest number.
    links: Box<[u16; RING]>,
}

impl<const HEADS: usize> Default for Chain<HEADS> {
    fn default() -> Self {
        Self {
            heads: zeros(),
            links: zeros(),
        }
    }
}

impl<const HEADS: usize> Chain<HEADS> {
    #[inline(always)]
    fn link(&mut self, hash: usize, position: usize, origin: u32) -> usize {
        let stamp = origin + position as u32;
        let previous = std::mem::replace(&mut self.heads[hash % HEADS], stamp);
        let distance = (stamp - previous).min(u16::MAX.into());
        self.links[position % RING] = distance as u16;
        distance as usize
    }
}

pub(super) struct Chains {
    own: Chain<{ 1 << 17 }>,
    ranks: Box<[u16; RING]>,
    sparse: [Chain<{ 1 << SPARSE_BITS }>; WIDTHS.len()],
    /// The number of the input's first position. Those of earlier inputs are out of reach.
    origin: u32,
    /// The positions before this one are linked.
    linked: usize,
}

impl Default for Chains {
    fn default() -> Self {
        Self {
            own: Chain::default(),
            ranks: zeros(),
            sparse: Default::default(),
            origin: RING as u32,
            linked: 0,
        }
    }
}

impl Chains {
    pub(super) fn predict(&mut self, model: Lazy, input: Input<'_>) -> Vec<Match> {
        let (plain, shortest) = (input.plain, model.hash.width());
        let (mut position, mut matches) = (input.start, Vec::new());
        // The length and distance of a match at the previous position.
        let mut held = None;
        while position < plain.len() {
            while self.linked < plain.len().min(position + MAX_MATCH) {
                self.link(model.hash, plain);
            }
            let to_beat = held.map_or(shortest - 1, |(length, _)| length);
            let found = match held.is_none() || to_beat < model.lazy.into() {
                true => self.search(model, plain, position, to_beat),
                false => None,
            };
            let is_far = |&(length, distance): &_| length == shortest && distance > NEAR;
            let found = found.filter(|it| !(model.drops_far && is_far(it)));
            match std::mem::replace(&mut held, found) {
                Some((length, distance)) if found.is_none() => {
                    matches.push(Match::new(position - 1, length, distance));
                    position += length - 1;
                }
                _ => position += 1,
            }
        }
        self.origin += (plain.len() + RING) as u32;
        self.linked = 0;
        if self.origin > 1 << 31 {
            *self = Self::default();
        }
        matches
    }

    fn link(&mut self, hash: Hash, plain: &[u8]) {
        match hash {
            Hash::Zlib => self.link_by(plain, |it| {
                ((it & 0xff) << 10 ^ (it >> 8 & 0xff) << 5 ^ (it >> 16 & 0xff)) & 0x7fff
            }),
            Hash::Go => self.link_by(plain, |it| it.swap_bytes().wrapping_mul(0x1e35_a7bd) >> 15),
            Hash::Chromium => self.link_by(plain, |it| {
                it.wrapping_add(1).wrapping_mul(66521) >> 16 & 0x7fff
            }),
        }
    }

    fn link_by(&mut self, plain: &[u8], hash: impl Fn(u32) -> u32) {
        let (positions, origin) = (
            self.linked..plain.len().min(self.linked + BATCH),
            self.origin,
        );
        self.linked = positions.end;
        for position in positions {
            let bytes = word(plain, position);
            let distance = self.own.link(hash(bytes as u32) as usize, position, origin);
            let previous = self.ranks[position.wrapping_sub(distance) % RING];
            self.ranks[position % RING] = previous.wrapping_add(1);
            for (chain, width) in self.sparse.iter_mut().zip(WIDTHS) {
                let mixed = (bytes << (64 - 8 * width)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                chain.link((mixed >> (64 - SPARSE_BITS)) as usize, position, origin);
            }
        }
    }

    /// Returns the length and distance of the encoder's match, if that is longer than `to_beat`.
    #[inline(always)]
    fn search(
        &self,
        model: Lazy,
        plain: &[u8],
        position: usize,
        to_beat: usize,
    ) -> Option<(usize, usize)> {
        let longest = MAX_MATCH.min(plain.len() - position);
        let mut search = Search {
            plain,
            position,
            ranks: &self.ranks,
            longest,
            enough: longest.min(model.nice.into()),
            reach: WINDOW_BYTES.min(model.max_distance.into()).min(position),
            depth: match to_beat >= model.good.into() {
                true => model.chain / 4,
                false => model.chain,
            },
        };
        for (chain, width) in self.sparse.iter().zip(WIDTHS) {
            let found = search.walk(&chain.links, width, to_beat.max(width - 1));
            if found.is_some() || to_beat >= width - 1 {
                return found;
            }
            // A longer match would have been on that chain.
            search.enough = search.enough.min(width - 1);
        }
        search.walk(&self.own.links, model.hash.width(), to_beat)
    }
}

struct Search<'a> {
    plain: &'a [u8],
    position: usize,
    ranks: &'a [u16; RING],
    longest: usize,
    /// The length at which the search ends.
    enough: usize,
    reach: usize,
    depth: u16,
}

impl Search<'_> {
    /// Returns the best match that is longer than `best`, on chains whose hashes cover `width` bytes.
    #[inline(always)]
    fn walk(&self, links: &[u16; RING], width: usize, mut best: usize) -> Option<(usize, usize)> {
        let Self {
            plain, position, ..
        } = *self;
        if best >= self.longest {
            return None;
        }
        // A longer match has these bytes, the last of which is past the best one.
        let last_bytes = |start: usize, best: usize| match best {
            0..3 => word(plain, start) as u32 & 0xff_ffff,
            _ => word(plain, start + best - 3) as u32,
        };
        let (mut wanted, mut distance, mut found) = (last_bytes(position, best), 0, None);
        let mut anchor = position;
        for step in 1..=self.depth {
            // In repetitive data, the chain of the bytes that end just past the best match is far sparser.
            if step % PATIENCE == 0 && self.depth >= DEEP && anchor != position + best + 1 - width {
                (anchor, distance) = (position + best + 1 - width, 0);
            }
            distance += usize::from(links[(anchor - distance) % RING]);
            if distance > self.reach {
                break;
            }
            let candidate = position - distance;
            if last_bytes(candidate, best) != wanted {
                continue;
            }
            let length = common_length(plain, position, distance, self.longest);
            if length <= best {
                continue;
            }
            if self.ranks[position % RING].wrapping_sub(self.ranks[candidate % RING]) > self.depth {
                break;
            }
            (best, found) = (length, Some((length, distance)));
            if length >= self.enough {
                break;
            }
            wanted = last_bytes(position, best);
        }
        found
    }
}
