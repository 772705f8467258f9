use std::ops::Range;

use similar::{Algorithm, DiffTag, capture_diff_slices};

use crate::limits::MAX_MARKED_WORDS;

type Marks = Vec<Range<usize>>;

/// Returns the byte ranges that differ between two versions of a line. They are empty if the lines
/// are too long or have too little in common for marks to help.
pub fn changed_words(old: &str, new: &str) -> (Marks, Marks) {
    let (Some(old_words), Some(new_words)) = (split_words(old), split_words(new)) else {
        return Default::default();
    };
    let (mut removed, mut added) = (Vec::new(), Vec::new());
    let (mut old_offset, mut new_offset, mut common) = (0, 0, 0);
    for operation in capture_diff_slices(Algorithm::Myers, &old_words, &new_words) {
        let (tag, old_range, new_range) = operation.as_tag_tuple();
        let length = |words: &[&str]| words.iter().map(|word| word.len()).sum::<usize>();
        let old_end = old_offset + length(&old_words[old_range]);
        let new_end = new_offset + length(&new_words[new_range]);
        if tag == DiffTag::Equal {
            common += old[old_offset..old_end].trim().len();
        } else {
            add_mark(&mut removed, old, old_offset..old_end);
            add_mark(&mut added, new, new_offset..new_end);
        }
        (old_offset, new_offset) = (old_end, new_end);
    }
    if common * 3 < old.trim().len().min(new.trim().len()) {
        return Default::default();
    }
    (removed, added)
}

/// Adds a mark, joining it to the previous one if only spaces are between them.
fn add_mark(marks: &mut Marks, text: &str, range: Range<usize>) {
    match marks.last_mut() {
        _ if range.is_empty() => {}
        Some(last) if text[last.end..range.start].trim().is_empty() => last.end = range.end,
        _ => marks.push(range),
    }
}

/// Splits a line into words, runs of white space and single other characters.
fn split_words(mut text: &str) -> Option<Vec<&str>> {
    // Scripts from U+2E80 on have no spaces between words.
    let is_letter = |found: char| found == '_' || (found.is_alphanumeric() && found < '\u{2e80}');
    let mut words = Vec::new();
    while let Some(first) = text.chars().next() {
        if words.len() == MAX_MARKED_WORDS {
            return None;
        }
        let rest = match first {
            _ if is_letter(first) => text.trim_start_matches(is_letter),
            _ if first.is_whitespace() => text.trim_start(),
            _ => &text[first.len_utf8()..],
        };
        words.push(&text[..text.len() - rest.len()]);
        text = rest;
    }
    Some(words)
}
