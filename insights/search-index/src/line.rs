//! A line of a result.

use std::ops::Range;

/// A matching line, or a line of context around one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Its number, from 1.
    pub number: u32,
    /// Its text without the line ending. A very long line is cut to the part around its first match.
    pub text: String,
    /// Whether it matches. Otherwise it is context.
    pub is_match: bool,
    /// The matches as byte ranges of `text`: ordered, disjoint, not empty and on character boundaries.
    pub ranges: Vec<Range<usize>>,
    /// Whether it defines a symbol that the query names.
    pub is_definition: bool,
    /// Whether `text` is only a part of the line.
    pub is_truncated: bool,
}
