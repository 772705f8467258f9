//! Guesses which earlier line became each line that an ignored commit changed, with git's results.
//!
//! Two lines are as similar as the number of byte pairs that they share. Within a change, the
//! clearest match is fixed first and divides the rest, so matches keep their order. A line without
//! a match there is looked for in the whole file.

use std::cmp::{Ordering, Reverse};
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use git_pack::ReadError;

use crate::cancel;
use crate::diff::Change;

/// How many lines a match may be from the proportional position in its change.
const RADIUS: usize = 10;

/// The weight of a match at the proportional position. Each line of distance subtracts one.
const FULL_WEIGHT: usize = 1000;

/// The number of pairs that a line must share with one outside its change.
const MIN_DISTANT_PAIRS: usize = 10;

/// The sorted pairs of adjacent bytes of a line, ignoring case and the kind and amount of space.
struct Pairs(Vec<u16>);

impl Pairs {
    fn of(line: &[u8]) -> Self {
        let bytes = line.iter().map(|byte| match byte {
            b' ' | b'\t' | b'\n' | b'\r' => 0,
            _ => byte.to_ascii_lowercase(),
        });
        let pairs = std::iter::once(0)
            .chain(bytes.clone())
            .zip(bytes.chain([0]));
        let pairs = pairs.map(|(first, second)| u16::from_le_bytes([first, second]));
        let mut pairs: Vec<_> = pairs.filter(|pair| *pair != 0).collect();
        pairs.sort_unstable();
        Self(pairs)
    }

    /// Counts the pairs that both have, and charges the work to a budget.
    fn shared(&self, other: &Self, budget: &mut usize) -> usize {
        let (mut left, mut right, mut count) = (0, 0, 0);
        while left < self.0.len() && right < other.0.len() {
            match self.0[left].cmp(&other.0[right]) {
                Ordering::Less => left += 1,
                Ordering::Greater => right += 1,
                Ordering::Equal => (left, right, count) = (left + 1, right + 1, count + 1),
            }
        }
        *budget = budget.saturating_sub(1 + left + right);
        count
    }

    fn subtract(&mut self, other: &Self) {
        let mut others = other.0.iter().copied().peekable();
        self.0.retain(|pair| {
            while others.next_if(|other| other < pair).is_some() {}
            others.next_if_eq(pair).is_none()
        });
    }
}

/// The state of a new line within its change.
#[derive(Clone, Copy)]
enum Guess {
    Pending,
    NoMatch,
    Match {
        line: usize,
        runner_up: usize,
        /// Grows with the similarity, and with the lead over the runner-up.
        certainty: usize,
    },
}

/// Matches the lines of two versions of a file.
pub(super) struct Matcher<'a> {
    /// The pairs of each old line that no new line has claimed.
    old: Vec<Pairs>,
    new: Vec<Pairs>,
    /// The remaining steps. Without any, no further line is matched.
    budget: &'a mut usize,
    cancel: &'a AtomicBool,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(
        old: &[&[u8]],
        new: &[&[u8]],
        budget: &'a mut usize,
        cancel: &'a AtomicBool,
    ) -> Self {
        let pairs = |lines: &[&[u8]]| lines.iter().map(|line| Pairs::of(line)).collect();
        Self {
            old: pairs(old),
            new: pairs(new),
            budget,
            cancel,
        }
    }

    /// Returns the old line of each changed new line that is wanted, by the new line's index.
    pub(super) fn run(
        mut self,
        changes: &[Change],
        is_wanted: &[bool],
    ) -> Result<Vec<Option<u32>>, ReadError> {
        let mut origins = vec![None; self.new.len()];
        let widen = |range: &Range<u32>| range.start as usize..range.end as usize;
        // Every change claims pairs, which affects the search for later lines in the whole file.
        for change in changes {
            let (old, new) = (widen(&change.before), widen(&change.after));
            let matches = self.match_change(&old, &new)?;
            for (line, found) in new.zip(matches).filter(|(line, _)| is_wanted[*line]) {
                cancel::check(self.cancel)?;
                let found = found.or_else(|| self.search_file(line));
                origins[line] = found.map(|line| line as u32);
            }
        }
        Ok(origins)
    }

    /// Matches the new lines of one change with its old lines.
    fn match_change(
        &mut self,
        old: &Range<usize>,
        new: &Range<usize>,
    ) -> Result<Vec<Option<usize>>, ReadError> {
        let mut matches = vec![None; new.len()];
        if old.is_empty() || new.is_empty() {
            return Ok(matches);
        }
        let radius = RADIUS.min(old.len() - 1);
        // New lines that are further apart than this have no candidate in common.
        let reach = ((2 * radius + 1) * new.len() - 1) / old.len();
        let mut guesses = vec![Guess::Pending; new.len()];
        // Each region has old lines, and offsets into the new ones.
        let mut regions = vec![(old.clone(), 0..new.len())];
        while let Some((candidates, offsets)) = regions.pop() {
            cancel::check(self.cancel)?;
            *self.budget = self.budget.saturating_sub(offsets.len());
            let mut clearest = None;
            for offset in offsets.clone() {
                if *self.budget == 0 {
                    return Ok(matches);
                }
                if let Guess::Pending = guesses[offset] {
                    let centre = old.start + (2 * offset + 1) * old.len() / (2 * new.len());
                    let start = centre.saturating_sub(radius).max(candidates.start);
                    let window = start..candidates.end.min(centre + radius + 1);
                    guesses[offset] =
                        self.guess(new.start + offset, centre, window, candidates.start);
                }
                if let Guess::Match {
                    line, certainty, ..
                } = guesses[offset]
                {
                    clearest = clearest.max(Some((certainty, Reverse(offset), line)));
                }
            }
            let Some((_, Reverse(fixed), origin)) = clearest else {
                continue;
            };
            matches[fixed] = Some(origin);
            *self.budget = self.budget.saturating_sub(self.old[origin].0.len());
            self.old[origin].subtract(&self.new[new.start + fixed]);
            let near =
                fixed.saturating_sub(reach).max(offsets.start)..offsets.end.min(fixed + reach + 1);
            for (offset, guess) in near.clone().zip(&mut guesses[near]) {
                if let Guess::Match {
                    line, runner_up, ..
                } = *guess
                    && ((offset < fixed && line.max(runner_up) >= origin)
                        || (offset > fixed && line.min(runner_up) <= origin))
                {
                    *guess = Guess::Pending;
                }
            }
            // Both sides keep the matched line, because it may have been split.
            regions.push((origin..candidates.end, fixed + 1..offsets.end));
            regions.push((candidates.start..origin + 1, offsets.start..fixed));
        }
        Ok(matches)
    }

    /// Finds the two old lines of a window that are most similar to a new line. If only one is
    /// similar at all, the runner-up is `fallback`.
    fn guess(
        &mut self,
        line: usize,
        centre: usize,
        window: Range<usize>,
        fallback: usize,
    ) -> Guess {
        let (mut best, mut second) = ((0, fallback), (0, fallback));
        for candidate in window {
            let shared = self.new[line].shared(&self.old[candidate], self.budget);
            let score = shared * (FULL_WEIGHT - candidate.abs_diff(centre));
            if score > best.0 {
                (best, second) = ((score, candidate), best);
            } else if score > second.0 {
                second = (score, candidate);
            }
        }
        match best.0 {
            0 => Guess::NoMatch,
            score => Guess::Match {
                line: best.1,
                runner_up: second.1,
                certainty: 2 * score - second.0,
            },
        }
    }

    /// Finds the most similar old line in the whole file, and among equals the nearest.
    fn search_file(&mut self, line: usize) -> Option<usize> {
        let pairs = &self.new[line];
        if pairs.0.len() < MIN_DISTANT_PAIRS {
            return None;
        }
        let (mut best, mut needed) = (None, MIN_DISTANT_PAIRS);
        for (candidate, old) in self.old.iter().enumerate() {
            *self.budget = self.budget.checked_sub(1)?;
            if old.0.len() < needed {
                continue;
            }
            let shared = pairs.shared(old, self.budget);
            if shared >= needed {
                needed = shared;
                best = best.max(Some((shared, Reverse(candidate.abs_diff(line)), candidate)));
            }
        }
        best.map(|(_, _, candidate)| candidate)
    }
}
