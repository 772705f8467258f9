//! Models of encoders, which predict the matches that those find in given bytes.
//!
//! Stored corrections refer to a model's exact output, so **the output of a released model never changes**. A model
//! need not equal its encoder: an error costs only space.

mod chains;
mod choose;
mod tables;

use serde::{Deserialize, Serialize};

use self::chains::{Chains, Lazy};
pub(crate) use self::choose::Chooser;
use self::tables::{Fast, Tables};
use crate::deflate::{Block, Match};

/// An encoder with its settings. Add variants only at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Model {
    Lazy(Lazy),
    Fast(Fast),
}

/// Consecutive blocks of one stream.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    /// The earlier bytes that matches may refer to, followed by those of the blocks.
    pub(crate) plain: &'a [u8],
    /// The offset of the first block.
    pub(crate) start: usize,
    pub(crate) blocks: &'a [Block],
}

/// The models' tables. Reusing them saves time, and changes no prediction.
#[derive(Default)]
pub(crate) struct Predictor {
    chains: Option<Chains>,
    tables: Option<Tables>,
}

impl Predictor {
    pub(crate) fn predict(&mut self, model: Model, input: Input<'_>) -> Vec<Match> {
        match model {
            Model::Lazy(it) => self.chains.get_or_insert_default().predict(it, input),
            Model::Fast(it) => self.tables.get_or_insert_default().predict(it, input),
        }
    }
}

/// Returns a table of zeros without building it on the stack.
fn zeros<T: Copy + Default, const N: usize>() -> Box<[T; N]> {
    let table = vec![T::default(); N].into_boxed_slice().try_into();
    table.ok().expect("the vector has that length")
}

/// Returns the 8 bytes at a position, with zeros past the end.
#[inline(always)]
fn word(plain: &[u8], position: usize) -> u64 {
    match plain.get(position..position + 8) {
        Some(bytes) => u64::from_le_bytes(bytes.try_into().unwrap_or_default()),
        None => last_word(plain, position),
    }
}

#[cold]
fn last_word(plain: &[u8], position: usize) -> u64 {
    let rest = plain.get(position..).unwrap_or_default();
    rest.iter()
        .rfold(0, |word, byte| word << 8 | u64::from(*byte))
}

/// Returns the number of bytes at `position`, up to `limit`, that equal those `distance` before.
#[inline(always)]
fn common_length(plain: &[u8], position: usize, distance: usize, limit: usize) -> usize {
    let (limit, mut length) = (limit.min(plain.len().saturating_sub(position)), 0);
    while length < limit {
        let at = position + length;
        let difference = word(plain, at) ^ word(plain, at - distance);
        if difference != 0 {
            return limit.min(length + difference.trailing_zeros() as usize / 8);
        }
        length += 8;
    }
    limit
}
