//! The difference between the predicted and the real matches.

use serde::{Deserialize, Serialize};

use crate::deflate::{MIN_MATCH, Match};

/// Each field is a column, because like values compress better together.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Corrections {
    /// For each edit, the predicted matches that are kept before it, and those that it drops. The rest is kept.
    kept: Vec<u32>,
    dropped: Vec<u32>,
    /// For each edit, the number of matches that it inserts.
    inserted: Vec<u32>,
    /// For each inserted match, the number of bytes since the end of the match before it.
    gaps: Vec<u32>,
    /// Its length less 3.
    lengths: Vec<u8>,
    /// The bytes of its distance.
    distances: [Vec<u8>; 2],
}

impl Corrections {
    /// Compares two lists in the order of their positions.
    pub(crate) fn between(predicted: &[Match], real: &[Match]) -> Self {
        let (mut this, mut p, mut r) = (Self::default(), 0, 0);
        loop {
            let pairs = predicted[p..].iter().zip(&real[r..]);
            let kept = pairs.take_while(|(a, b)| a == b).count();
            (p, r) = (p + kept, r + kept);
            let (first_dropped, first_inserted) = (p, r);
            loop {
                match (predicted.get(p), real.get(r)) {
                    (a, b) if a == b => break,
                    (a, Some(b)) if a.is_none_or(|a| b.position <= a.position) => {
                        let before = r.checked_sub(1).map_or(0, |it| real[it].end());
                        this.insert(*b, before);
                        r += 1;
                    }
                    _ => p += 1,
                }
            }
            if (p, r) == (first_dropped, first_inserted) {
                return this;
            }
            this.kept.push(kept as u32);
            this.dropped.push((p - first_dropped) as u32);
            this.inserted.push((r - first_inserted) as u32);
        }
    }

    fn insert(&mut self, found: Match, before: usize) {
        self.gaps.push(found.position - before as u32);
        self.lengths.push((found.length - MIN_MATCH as u16) as u8);
        for (column, byte) in self.distances.iter_mut().zip(found.distance.to_le_bytes()) {
            column.push(byte);
        }
    }

    /// Returns the number of edits and inserted matches, each of which takes about three bytes.
    pub(crate) fn cost(&self) -> usize {
        self.kept.len() + self.gaps.len()
    }

    /// Returns the real matches, or `None` if the corrections belong to another prediction.
    pub(crate) fn apply(&self, mut predicted: &[Match]) -> Option<Vec<Match>> {
        let (mut real, mut next) = (Vec::with_capacity(predicted.len()), 0);
        for ((kept, dropped), inserted) in self.kept.iter().zip(&self.dropped).zip(&self.inserted) {
            real.extend_from_slice(predicted.split_off(..*kept as usize)?);
            predicted.split_off(..*dropped as usize)?;
            for _ in 0..*inserted {
                let before = real.last().map_or(0, |it: &Match| it.end());
                let [low, high] = &self.distances;
                real.push(Match::new(
                    before + *self.gaps.get(next)? as usize,
                    MIN_MATCH + usize::from(*self.lengths.get(next)?),
                    u16::from_le_bytes([*low.get(next)?, *high.get(next)?]).into(),
                ));
                next += 1;
            }
        }
        real.extend_from_slice(predicted);
        Some(real)
    }
}
