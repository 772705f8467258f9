//! Aligns two sequences: of words, lines, blocks or cells.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::hash::Hash;
use std::ops::Range;

use git_services::{LineOptions, diff_text};

use crate::limits::{PAIRING_WINDOW, SAMPLED_WORDS};

/// The percentage of shared words from which two items are versions of one.
const MIN_SIMILARITY: usize = 35;

/// Old items and new items that are equal, or of which the new replace the old.
pub(crate) struct Stretch {
    pub(crate) old: Range<usize>,
    pub(crate) new: Range<usize>,
    pub(crate) is_same: bool,
}

/// The change to an item, by its old and its new index.
#[derive(Clone, Copy)]
pub(crate) enum Step {
    Same(usize, usize),
    Changed(usize, usize),
    Removed(usize),
    Added(usize),
}

/// Splits two sequences into stretches, with git's algorithm for lines.
pub(crate) fn stretches<K: Hash + Eq>(old: &[K], new: &[K]) -> Vec<Stretch> {
    let mut numbers = HashMap::new();
    let [before, after] = [old, new].map(|keys| {
        let mut lines = String::new();
        for key in keys {
            let next = numbers.len();
            let _ = writeln!(lines, "{}", numbers.entry(key).or_insert(next));
        }
        lines
    });
    let options = LineOptions {
        context: 0,
        most_bytes: usize::MAX,
        ..LineOptions::default()
    };
    let diff = diff_text(before.as_bytes(), after.as_bytes(), &options);
    let widen = |range: &Range<u32>| range.start as usize..range.end as usize;
    let hunks = diff.hunks.iter();
    let changes: Vec<_> = match diff.is_binary {
        // They have too many items to be compared.
        true => vec![(0..old.len(), 0..new.len())],
        false => hunks
            .map(|it| (widen(&it.before), widen(&it.after)))
            .collect(),
    };
    let (mut all, mut ends) = (Vec::new(), (0, 0));
    let mut push = |old: Range<usize>, new: Range<usize>, is_same| {
        if !(old.is_empty() && new.is_empty()) {
            all.push(Stretch { old, new, is_same });
        }
    };
    for (removed, added) in changes {
        push(ends.0..removed.start, ends.1..added.start, true);
        ends = (removed.end, added.end);
        push(removed, added, false);
    }
    push(ends.0..old.len(), ends.1..new.len(), true);
    all
}

/// An item that may have been edited.
pub(crate) trait Item {
    type Key: Hash + Eq;

    /// Returns what is equal in items that have not changed.
    fn key(&self) -> Self::Key;

    /// Returns the text by which its other version is recognised.
    fn text(&self) -> impl Iterator<Item = &str>;

    /// Returns whether an edit can turn it into the other.
    fn is_same_kind(&self, other: &Self) -> bool;
}

/// Aligns items, and pairs removed ones with similar added ones.
pub(crate) fn align<T: Item>(old: &[T], new: &[T]) -> Vec<Step> {
    let keys = |items: &[T]| items.iter().map(T::key).collect::<Vec<_>>();
    let mut steps = Vec::new();
    for stretch in stretches(&keys(old), &keys(new)) {
        let (removed, added) = (stretch.old.clone(), stretch.new.clone());
        if stretch.is_same {
            steps.extend(removed.zip(added).map(|(old, new)| Step::Same(old, new)));
        } else if (removed.len(), added.len()) == (1, 1)
            && old[removed.start].is_same_kind(&new[added.start])
        {
            steps.push(Step::Changed(removed.start, added.start));
        } else {
            pair(old, new, &stretch, &mut steps);
        }
    }
    steps
}

fn pair<T: Item>(old: &[T], new: &[T], stretch: &Stretch, steps: &mut Vec<Step>) {
    let (removed, added) = (&stretch.old, &stretch.new);
    let old_words: Vec<_> = old[removed.clone()].iter().map(sorted_words).collect();
    let new_words: Vec<_> = new[added.clone()].iter().map(sorted_words).collect();
    let score = |from: usize, to: usize| {
        let words = old_words.get(from - removed.start);
        let words = words.filter(|_| old[from].is_same_kind(&new[to]));
        words.map_or(0, |it| similarity(it, &new_words[to - added.start]))
    };
    let mut next = added.start;
    for from in removed.clone() {
        let candidates = (next..added.end.min(next + PAIRING_WINDOW)).rev();
        let best = candidates.max_by_key(|to| score(from, *to));
        // The next old item may be the better match.
        match best.filter(|to| score(from, *to) >= MIN_SIMILARITY.max(score(from + 1, *to))) {
            Some(to) => {
                steps.extend((next..to).map(Step::Added));
                steps.push(Step::Changed(from, to));
                next = to + 1;
            }
            None => steps.push(Step::Removed(from)),
        }
    }
    steps.extend((next..added.end).map(Step::Added));
}

/// Splits a text into words, runs of white space, character references and other characters.
pub(crate) fn split_words(mut text: &str) -> impl Iterator<Item = &str> {
    // Scripts from U+2E80 on have no spaces between words.
    let is_letter = |found: char| found.is_alphanumeric() && found < '\u{2e80}';
    std::iter::from_fn(move || {
        let first = text.chars().next()?;
        let mut rest = &text[first.len_utf8()..];
        if first == '&' {
            let after = rest.trim_start_matches(|it: char| it == '#' || it.is_ascii_alphanumeric());
            rest = after.strip_prefix(';').unwrap_or(rest);
        } else if first.is_ascii_whitespace() {
            rest = rest.trim_ascii_start();
        } else if is_letter(first) {
            rest = rest.trim_start_matches(is_letter);
        }
        // Combining marks, joiners and variation selectors stay with their character.
        rest = rest.trim_start_matches(|found| {
            matches!(found, '\u{300}'..='\u{36f}' | '\u{200d}' | '\u{fe0f}')
        });
        let word = &text[..text.len() - rest.len()];
        text = rest;
        Some(word)
    })
}

fn sorted_words<T: Item>(item: &T) -> Vec<&str> {
    let words = item.text().flat_map(split_words);
    let words = words.filter(|word| word.starts_with(char::is_alphanumeric));
    let mut words: Vec<&str> = words.take(SAMPLED_WORDS).collect();
    words.sort_unstable();
    words
}

/// Returns the percentage of words that two sorted lists share.
fn similarity(old: &[&str], new: &[&str]) -> usize {
    let (mut rest, mut shared) = (new.iter().peekable(), 0);
    for word in old {
        while rest.next_if(|other| *other < word).is_some() {}
        shared += usize::from(rest.next_if_eq(&word).is_some());
    }
    (200 * shared)
        .checked_div(old.len() + new.len())
        .unwrap_or(100)
}
