//! The findings of earlier reviews, and the model's verdicts on them.

use std::collections::HashSet;

use scan_core::Finding;
use serde::Deserialize;

use crate::RankedFinding;

/// The most lines between a finding and its repetition.
const NEAR_LINES: u32 = 3;

/// A finding that is still open.
#[derive(Clone, Debug)]
pub struct OpenFinding {
    /// The finding, at its present line.
    pub finding: Finding,
    /// The replies in its thread, oldest first, each with its author.
    pub replies: Vec<String>,
}

/// The model's verdict on an open finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The problem remains. Silence means this too.
    #[default]
    Stands,
    /// The code no longer has the problem.
    Fixed,
    /// The finding was wrong.
    Withdrawn,
}

/// Returns whether at least half of the words of `old` are in `new`.
pub fn is_similar(old: &str, new: &str) -> bool {
    let [old, new] = [old, new].map(|text| -> HashSet<String> {
        text.split(|it: char| !it.is_alphanumeric())
            .filter(|it| !it.is_empty())
            .map(str::to_lowercase)
            .collect()
    });
    !old.is_empty() && 2 * old.intersection(&new).count() >= old.len()
}

pub(crate) fn problem(finding: &Finding) -> String {
    format!("{} {}", finding.title, finding.description)
        .trim_end()
        .to_owned()
}

/// Removes the findings that repeat an open one. Each open one accounts for only its nearest repetition, since
/// neighbouring lines can have the same bug.
pub(crate) fn remove_repeated<'a>(
    found: &mut Vec<RankedFinding>,
    open: impl Iterator<Item = &'a Finding>,
) {
    let mut open = Vec::from_iter(open);
    for distance in 0..=NEAR_LINES {
        open.retain(|old| {
            let repeats = |new: &Finding| {
                new.path == old.path
                    && new.line.abs_diff(old.line) == distance
                    && is_similar(&problem(old), &problem(new))
            };
            found
                .iter()
                .position(|it| repeats(&it.finding))
                .map(|index| found.remove(index))
                .is_none()
        });
    }
}
