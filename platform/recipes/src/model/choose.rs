//! Finds the model that fits a stream. The recipe names it, so this choice may change in any release.

use super::chains::{Hash, Lazy};
use super::tables::{Fast, Level};
use super::{Input, Model, Predictor};
use crate::corrections::Corrections;
use crate::deflate::Match;

/// The bytes on which each candidate is tried.
const SAMPLE_BYTES: usize = 65535;

/// Trials may take this many bytes, and a quarter of the file's.
const FREE_TRIAL_BYTES: usize = 4 << 20;

/// A model fits if it gets at most one of this many matches wrong.
const FIT: usize = 500;

/// Returns the models to try, the most likely first. A sample seldom reaches the first flush.
fn candidates(has_flush: bool) -> Vec<Model> {
    let lazy = |hash, level| {
        let [good, lazy, nice, chain] = match level {
            4 => [4, 4, 16, 16],
            5 => [8, 16, 32, 32],
            6 => [8, 16, 128, 128],
            7 => [8, 32, 128, 256],
            8 => [32, 128, 258, 1024],
            _ => [32, 258, 258, 4096],
        };
        Lazy {
            hash,
            good: if hash == Hash::Go { u16::MAX } else { good },
            lazy,
            nice,
            chain,
            max_distance: if hash == Hash::Go { 32768 } else { 32506 },
            drops_far: hash != Hash::Chromium,
        }
    };
    let mut models = Vec::new();
    for hash in [Hash::Zlib, Hash::Go, Hash::Chromium] {
        models.extend([6, 9].map(|level| Model::Lazy(lazy(hash, level))));
    }
    for level in [Level::Five, Level::Six, Level::One, Level::Snappy] {
        let variants = [has_flush, !has_flush];
        models.extend(variants.map(|restarts| Model::Fast(Fast { level, restarts })));
    }
    models.extend([4, 5, 7, 8].map(|level| Model::Lazy(lazy(Hash::Zlib, level))));
    // zlib-ng and zlib-rs at level 9.
    models.push(Model::Lazy(Lazy {
        drops_far: false,
        ..lazy(Hash::Zlib, 9)
    }));
    models
}

/// Keeps a file's model while it fits.
pub(crate) struct Chooser {
    predictor: Predictor,
    current: Option<Model>,
    /// The bytes that trials may still take.
    allowance: usize,
}

impl Default for Chooser {
    fn default() -> Self {
        Self {
            predictor: Predictor::default(),
            current: None,
            allowance: FREE_TRIAL_BYTES,
        }
    }
}

impl Chooser {
    /// Returns a model for some blocks, and the corrections that turn its prediction into their matches.
    pub(crate) fn describe(&mut self, input: Input<'_>, real: &[Match]) -> (Model, Corrections) {
        self.allowance += (input.plain.len() - input.start) / 4;
        let mut best = self.current.map(|it| (it, self.correct(it, input, real)));
        let fits = |(_, corrections): &(_, Corrections)| corrections.cost() <= real.len() / FIT;
        if !best.as_ref().is_some_and(fits)
            && let Some(model) = self.try_all(input, real)
            && self.current != Some(model)
        {
            let corrections = self.correct(model, input, real);
            if best
                .as_ref()
                .is_none_or(|it| corrections.cost() < it.1.cost())
            {
                best = Some((model, corrections));
            }
        }
        let best = best.expect("the first allowance covers a trial");
        self.current = Some(best.0);
        best
    }

    fn correct(&mut self, model: Model, input: Input<'_>, real: &[Match]) -> Corrections {
        Corrections::between(&self.predictor.predict(model, input), real)
    }

    /// Returns the best model for the first bytes, or `None` if trials have taken too long.
    fn try_all(&mut self, input: Input<'_>, real: &[Match]) -> Option<Model> {
        let models = candidates(
            input
                .blocks
                .iter()
                .any(|it| it.is_flush() && !it.is_final()),
        );
        let end = input.plain.len().min(input.start + SAMPLE_BYTES);
        self.allowance = self.allowance.checked_sub(models.len() * end)?;
        let sample = Input {
            plain: &input.plain[..end],
            ..input
        };
        let real = &real[..real.partition_point(|it| it.end() <= end)];
        let cost = |model: &Model| self.correct(*model, sample, real).cost();
        models.into_iter().min_by_key(cost)
    }
}
