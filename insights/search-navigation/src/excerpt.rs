//! The part of a line around a name.

use std::ops::Range;

use crate::limits::EXCERPT_BYTES;

/// A line that has the name.
#[derive(Debug)]
pub(crate) struct Excerpt {
    /// Its number, from 1.
    pub(crate) line: u32,
    pub(crate) text: String,
    /// The place of the name in `text`.
    pub(crate) mark: Range<usize>,
}

impl Excerpt {
    /// Cuts out the name that is at, or just after, a byte offset in a line.
    pub(crate) fn new(lines: &[&str], line: u32, column: u32, name: &str) -> Self {
        let index = (line as usize).saturating_sub(1);
        let whole = lines.get(index).copied().unwrap_or_default();
        let (_, rest) = whole.split_at_checked(column as usize).unwrap_or_default();
        let start = whole.len() - rest.len() + rest.find(name).unwrap_or(0);
        let (before, rest) = whole.split_at(start);
        let (before, rest) = (before.trim_start(), rest.trim_end());
        let from = before.ceil_char_boundary(before.len().saturating_sub(EXCERPT_BYTES));
        let to = rest.floor_char_boundary(name.len() + EXCERPT_BYTES);
        let ellipsis = |is_cut: bool| if is_cut { "…" } else { "" };
        let head = [ellipsis(from > 0), &before[from..]].concat();
        Self {
            line,
            mark: head.len()..head.len() + name.len(),
            text: [head.as_str(), &rest[..to], ellipsis(to < rest.len())].concat(),
        }
    }
}
