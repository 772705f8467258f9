//! Scores people as reviewers of a change, from earlier changes.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

/// The days after which an earlier change counts half.
const HALF_LIFE_DAYS: f64 = 60.0;
/// The weight of writing a similar change, where reviewing one has 1.
const WRITING: f64 = 0.5;
/// The weight of reviewing any change of the same author.
const FAMILIARITY: f64 = 0.5;
/// The number of pending review requests that halves a score.
const HALVING_LOAD: f64 = 8.0;
/// The most directories of a path that are compared.
const DIRECTORIES: usize = 20;

/// An earlier commit or pull request.
#[derive(Clone, Debug)]
pub struct Activity<'a, P> {
    /// Its author, if known.
    pub author: Option<P>,
    /// Its reviewers.
    pub reviewers: Vec<P>,
    /// Its age in seconds.
    pub age: i64,
    /// Its files.
    pub paths: &'a [String],
}

/// A person's score and its evidence.
#[derive(Clone, Copy, Debug, Default)]
pub struct Score {
    /// The score. Higher is better.
    pub value: f64,
    /// The number of changes to the same files that the person wrote.
    pub written: u32,
    /// The number of those that the person reviewed.
    pub reviewed: u32,
    /// The number of the author's changes that the person reviewed.
    pub for_author: u32,
}

impl Score {
    /// Returns the value for a person with some pending review requests.
    pub fn under_load(self, requests: u64) -> f64 {
        self.value / (1.0 + requests as f64 / HALVING_LOAD)
    }
}

/// Returns the directories of a path, the innermost first.
fn directories(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/')
        .map(|(end, _)| &path[..end])
        .take(DIRECTORIES)
}

/// Scores everyone in the history but the author.
pub fn score<P: Clone + Eq + Hash>(
    author: &P,
    paths: &[String],
    history: &[Activity<'_, P>],
) -> HashMap<P, Score> {
    let files: HashSet<&str> = paths.iter().map(String::as_str).collect();
    let parents: HashSet<&str> = paths
        .iter()
        .filter_map(|path| directories(path).next())
        .collect();
    let ancestors: HashSet<&str> = paths.iter().flat_map(|path| directories(path)).collect();
    let closeness = |path: &String| match directories(path).next() {
        _ if files.contains(path.as_str()) => 1.0,
        Some(parent) if parents.contains(parent) => 0.4,
        _ => {
            0.03 * directories(path)
                .filter(|it| ancestors.contains(it))
                .take(5)
                .count() as f64
        }
    };
    let mut scores = HashMap::<P, Score>::new();
    for activity in history.iter().filter(|activity| !activity.paths.is_empty()) {
        // A change to many files says little about each.
        let similarity =
            activity.paths.iter().map(closeness).sum::<f64>() / activity.paths.len() as f64;
        let recency = 0.5_f64
            .powf(activity.age.max(0) as f64 / 86_400.0 / HALF_LIFE_DAYS)
            .max(0.001);
        let has_same_file = u32::from(
            activity
                .paths
                .iter()
                .any(|path| files.contains(path.as_str())),
        );
        let has_same_author = u32::from(activity.author.as_ref() == Some(author));
        if let Some(writer) = &activity.author {
            let score = scores.entry(writer.clone()).or_default();
            score.value += recency * similarity * WRITING;
            score.written += has_same_file;
        }
        for reviewer in &activity.reviewers {
            let score = scores.entry(reviewer.clone()).or_default();
            score.value += recency * (similarity + FAMILIARITY * f64::from(has_same_author));
            score.reviewed += has_same_file;
            score.for_author += has_same_author;
        }
    }
    scores.retain(|person, score| person != author && score.value > 0.0);
    scores
}

/// Returns the addresses in a commit message's `Reviewed-by` lines, in lower case.
pub fn reviewed_by(message: &str) -> Vec<String> {
    let address = |line: &str| {
        let (_, person) = line
            .split_once(':')
            .filter(|(key, _)| key.eq_ignore_ascii_case("reviewed-by"))?;
        Some(person.split_once('<')?.1.split_once('>')?.0.to_lowercase())
    };
    message.lines().filter_map(address).take(10).collect()
}
