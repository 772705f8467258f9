//! Encoders that keep one or two positions for each hash, and record only some positions.
//!
//! They belong to Go 1.27 and to klauspost/compress, which podman uses through pgzip. Their next match depends on which
//! positions they recorded, so the models record the same ones.

use serde::{Deserialize, Serialize};

use super::{Input, common_length, word, zeros};
use crate::deflate::{MAX_MATCH, MIN_MATCH, Match};
use crate::limits::WINDOW_BYTES;

const BITS: u32 = 15;

/// The bytes that these encoders take at once. No match continues past them.
const STEP_BYTES: usize = 65535;

/// The last bytes of a step, in which no search begins.
const MARGIN: usize = 11;

/// The bytes of the previous piece that pgzip gives its encoder first.
const DICTIONARY_BYTES: usize = 16 << 10;

/// Add variants only at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Level {
    /// Level 1 of Go before 1.27, which derives from Snappy.
    Snappy,
    One,
    Five,
    Six,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fast {
    pub(super) level: Level,
    /// Whether a new encoder takes over after each flush, as in pgzip.
    pub(super) restarts: bool,
}

pub(super) struct Tables {
    /// The latest recorded position for each hash of 4 or 5 bytes, plus `origin`.
    short: Box<[u32; 1 << BITS]>,
    /// The latest two for each hash of 7 bytes.
    long: Box<[[u32; 2]; 1 << BITS]>,
    /// Raising this puts all entries out of reach.
    origin: u32,
}

impl Default for Tables {
    fn default() -> Self {
        Self {
            short: zeros(),
            long: zeros(),
            origin: 0,
        }
    }
}

impl Tables {
    pub(super) fn predict(&mut self, model: Fast, input: Input<'_>) -> Vec<Match> {
        let (mut matches, mut start, mut is_new) = (Vec::new(), input.start, true);
        // The first byte that the encoder knows.
        let mut floor = 0;
        for block in input.blocks {
            let end = input.plain.len().min(start + block.length as usize);
            if start < end && std::mem::take(&mut is_new) {
                self.forget(start);
                floor = start.saturating_sub(match model.restarts {
                    true => DICTIONARY_BYTES,
                    false => WINDOW_BYTES,
                });
                let known = &input.plain[..start];
                Step::new(self, known, floor, floor, &mut Vec::new()).run(model.level);
            }
            for first in (start..end).step_by(STEP_BYTES) {
                let known = &input.plain[..end.min(first + STEP_BYTES)];
                Step::new(self, known, floor, first, &mut matches).run(model.level);
            }
            // No piece of pgzip is shorter than its dictionary. That bounds the work for other streams.
            is_new |= model.restarts && block.is_flush() && end - floor >= 2 * DICTIONARY_BYTES;
            start = end;
        }
        self.forget(start);
        matches
    }

    /// Puts the positions up to `end` out of reach.
    fn forget(&mut self, end: usize) {
        if self.origin > 1 << 31 {
            *self = Self::default();
        }
        self.origin += (end + 2 * WINDOW_BYTES) as u32;
    }
}

fn hash_of_4(bytes: u64) -> usize {
    ((bytes as u32).wrapping_mul(2_654_435_761) >> (32 - BITS)) as usize
}

fn hash_of_5(bytes: u64) -> usize {
    ((bytes << 24).wrapping_mul(889_523_592_379) >> (64 - BITS)) as usize
}

fn hash_of_7(bytes: u64) -> usize {
    ((bytes << 8).wrapping_mul(58_295_818_150_454_627) >> (64 - BITS)) as usize
}

fn hash_of_snappy(bytes: u64) -> usize {
    ((bytes as u32).wrapping_mul(0x1e35_a7bd) >> 18) as usize
}

/// A match of any length.
#[derive(Clone, Copy)]
struct Run {
    position: usize,
    length: usize,
    distance: usize,
}

/// The search in the bytes that the encoder takes at once.
struct Step<'a> {
    short: &'a mut [u32; 1 << BITS],
    long: &'a mut [[u32; 2]; 1 << BITS],
    origin: u32,
    /// It ends with the step.
    plain: &'a [u8],
    floor: usize,
    /// The end of the last match.
    done: usize,
    matches: &'a mut Vec<Match>,
}

impl<'a> Step<'a> {
    fn new(
        tables: &'a mut Tables,
        plain: &'a [u8],
        floor: usize,
        start: usize,
        matches: &'a mut Vec<Match>,
    ) -> Self {
        Self {
            short: &mut tables.short,
            long: &mut tables.long,
            origin: tables.origin,
            plain,
            floor,
            done: start,
            matches,
        }
    }

    fn run(mut self, level: Level) {
        let length = self.plain.len() - self.done;
        match level {
            Level::Snappy if length >= 17 => self.snappy(),
            Level::One if length >= MARGIN + 2 => self.level_one(),
            Level::Five if length >= MARGIN + 2 => self.two_tables::<false>(),
            Level::Six if length >= MARGIN + 2 => self.two_tables::<true>(),
            _ => {}
        }
    }

    /// Records a position in the short table, and returns the entry that it replaces.
    #[inline(always)]
    fn record(&mut self, position: usize, hash: fn(u64) -> usize) -> u32 {
        let entry = &mut self.short[hash(word(self.plain, position))];
        std::mem::replace(entry, self.origin + position as u32)
    }

    #[inline(always)]
    fn record_long(&mut self, position: usize) -> [u32; 2] {
        let entry = &mut self.long[hash_of_7(word(self.plain, position))];
        std::mem::replace(entry, [self.origin + position as u32, entry[0]])
    }

    /// Returns the distance from a position to an entry, if it is at most `reach`.
    #[inline(always)]
    fn distance(&self, position: usize, entry: u32, reach: usize) -> Option<usize> {
        let distance = (self.origin + position as u32).wrapping_sub(entry) as usize;
        (1..=reach).contains(&distance).then_some(distance)
    }

    /// Like [`Self::distance`], if four bytes are equal there.
    #[inline(always)]
    fn hit(&self, position: usize, entry: u32, reach: usize) -> Option<usize> {
        let distance = self.distance(position, entry, reach)?;
        let bytes = |at| word(self.plain, at) as u32;
        (bytes(position) == bytes(position - distance)).then_some(distance)
    }

    #[inline(always)]
    fn measure(&self, position: usize, distance: usize, limit: usize) -> Run {
        Run {
            position,
            length: common_length(self.plain, position, distance, limit),
            distance,
        }
    }

    /// Extends a run backwards, adds its matches, and returns its length.
    #[inline(always)]
    fn emit(&mut self, run: Run) -> usize {
        let (mut start, end) = (run.position, run.position + run.length);
        while start > self.done.max(self.floor + run.distance)
            && self.plain[start - 1] == self.plain[start - 1 - run.distance]
        {
            start -= 1;
        }
        let total = end - start;
        while start < end {
            let length = match end - start {
                rest @ ..=MAX_MATCH => rest,
                rest if rest <= MAX_MATCH + MIN_MATCH => MAX_MATCH - MIN_MATCH,
                _ => MAX_MATCH,
            };
            self.matches.push(Match::new(start, length, run.distance));
            start += length;
        }
        self.done = end;
        total
    }

    fn snappy(&mut self) {
        let (limit, mut position) = (self.plain.len() - 15, self.done);
        // The stride grows by a byte after each 32 that had no match.
        let (mut skipped, mut follows_match) = (32, false);
        loop {
            let stride = skipped / 32;
            if follows_match {
                self.record(position - 1, hash_of_snappy);
            } else if position + stride > limit {
                return;
            }
            let entry = self.record(position, hash_of_snappy);
            let Some(distance) = self.hit(position, entry, WINDOW_BYTES) else {
                skipped += if follows_match { 0 } else { stride };
                (position, follows_match) = (position + stride, false);
                continue;
            };
            let length = self.measure(position, distance, MAX_MATCH).length;
            self.matches.push(Match::new(position, length, distance));
            (position, skipped, follows_match) = (position + length, 32, true);
            if position >= limit {
                return;
            }
        }
    }

    fn level_one(&mut self) {
        let (limit, mut position) = (self.plain.len() - MARGIN, self.done);
        loop {
            // Each round tries two positions, and records the one after a hit.
            let mut ahead = position + 2 + ((position - self.done) >> 5);
            if ahead > limit {
                return;
            }
            let entry = self.record(position, hash_of_5);
            let mut found = self.hit(position, entry, WINDOW_BYTES - 1);
            let entry = self.record(ahead, hash_of_5);
            if found.is_none() {
                (position, ahead) = (ahead, ahead + 1);
                found = self.hit(position, entry, WINDOW_BYTES - 1);
                if found.is_some() {
                    self.short[hash_of_5(word(self.plain, position))] = self.origin + ahead as u32;
                }
            }
            while let Some(distance) = found {
                let length = self.emit(self.measure(position, distance, usize::MAX));
                position = self.done.max(ahead + 1);
                if position >= limit {
                    if position + length + 8 < self.plain.len() {
                        self.record(position, hash_of_5);
                    }
                    return;
                }
                self.record(position - 2, hash_of_5);
                let entry = self.record(position, hash_of_5);
                found = self.hit(position, entry, WINDOW_BYTES);
            }
            position += 1;
        }
    }

    /// Levels 5 and 6.
    fn two_tables<const IS_SIX: bool>(&mut self) {
        let (limit, mut position, mut repeated) = (self.plain.len() - MARGIN, self.done, 1);
        loop {
            let ahead = position + 1 + ((position - self.done) >> if IS_SIX { 7 } else { 6 });
            if ahead > limit {
                return;
            }
            let Some(mut run) = self.find::<IS_SIX>(position, ahead, repeated) else {
                position = ahead;
                continue;
            };
            if run.length == MAX_MATCH {
                run = self.measure(run.position, run.distance, usize::MAX);
            }
            if run.position + run.length < limit && (IS_SIX || run.length < 30) {
                run = self.improve_by_end(run, if IS_SIX { 2 } else { 1 });
            }
            let length = self.emit(run);
            (position, repeated) = (self.done.max(ahead + 1), run.distance);
            match (IS_SIX, position < limit) {
                (true, true) => {
                    for at in (ahead + 1..position - 1).step_by(2) {
                        self.record_both(at);
                        self.record_long(at + 1);
                    }
                }
                (true, false) => {
                    let rest = (ahead + 1..self.plain.len() - 8).step_by(2);
                    return rest.for_each(|at| self.record_both(at));
                }
                (false, true) => self.record_thirds(position - length + 1, position - 1),
                (false, false) => return,
            }
        }
    }

    #[inline(always)]
    fn record_both(&mut self, position: usize) {
        self.record(position, hash_of_4);
        self.record_long(position);
    }

    /// Records the positions of a match from `first` to `last` as level 5 does.
    #[inline(always)]
    fn record_thirds(&mut self, first: usize, last: usize) {
        if first < last {
            self.record_both(first);
            self.record_long(first + 1);
            self.record(first + 2, hash_of_4);
            for at in (first + 4..last).step_by(3) {
                self.record_long(at);
                self.record(at + 1, hash_of_4);
            }
        }
        self.record_both(last);
    }

    /// Returns the best candidate, of at most the longest match. After a hit in the short table only, the position
    /// `ahead` competes, and at level 6 first the distance of the previous match.
    #[inline(always)]
    fn find<const IS_SIX: bool>(
        &mut self,
        position: usize,
        ahead: usize,
        repeated: usize,
    ) -> Option<Run> {
        let (short, long) = (self.record(position, hash_of_4), self.record_long(position));
        let candidate = |this: &Self, at, entry| {
            let distance = this.hit(at, entry, WINDOW_BYTES - 1)?;
            Some(this.measure(at, distance, MAX_MATCH))
        };
        let longer = |a: Run, b: Option<Run>| b.filter(|b| b.length > a.length).unwrap_or(a);
        match long.map(|entry| candidate(self, position, entry)) {
            [None, None] => {}
            [latest, earlier] => {
                self.record_both(ahead);
                return latest.map(|it| longer(it, earlier)).or(earlier);
            }
        }
        let first = candidate(self, position, short)?;
        self.record(ahead, hash_of_4);
        let [latest, earlier] = self.record_long(ahead);
        if IS_SIX {
            let again = self.measure(position + 1, repeated, MAX_MATCH);
            if again.length > first.length {
                return Some(again);
            }
        }
        let best = longer(first, candidate(self, ahead, latest));
        Some(match IS_SIX || best.position == position {
            true => longer(best, candidate(self, ahead, earlier)),
            false => best,
        })
    }

    /// Tries the distances at which the bytes after a run were seen, from the run's third byte.
    #[inline(always)]
    fn improve_by_end(&self, run: Run, candidates: usize) -> Run {
        let (start, end) = (run.position + 2, run.position + run.length);
        let mut best = run;
        for entry in &self.long[hash_of_7(word(self.plain, end))][..candidates] {
            // The encoder aligns the second candidate with the end of the run that the first has given.
            let aligned = run.position + best.length;
            let Some(distance) = self.distance(aligned, *entry, WINDOW_BYTES - 1) else {
                break;
            };
            if start >= self.floor + distance {
                let other = self.measure(start, distance, usize::MAX);
                if other.length > best.length {
                    best = other;
                }
            }
        }
        best
    }
}
