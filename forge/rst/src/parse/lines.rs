//! Cuts lines into blocks by their indentation. Lines have no tabs and no trailing spaces.

use unicode_width::UnicodeWidthChar;

const TAB_WIDTH: usize = 8;

/// Expands tabs, unifies line endings, and removes a byte order mark.
pub(super) fn normalize(text: &str) -> String {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let (mut result, mut column) = (String::with_capacity(text.len()), 0);
    for found in text.chars() {
        match found {
            '\n' | '\r' => {
                result.push('\n');
                column = 0;
            }
            '\t' => {
                result.push_str(&" ".repeat(TAB_WIDTH - column % TAB_WIDTH));
                column = 0;
            }
            _ => {
                result.push(if found.is_ascii_control() { ' ' } else { found });
                column += 1;
            }
        }
    }
    result
}

pub(super) fn indent(line: &str) -> usize {
    line.bytes().take_while(|byte| *byte == b' ').count()
}

/// Returns the line at an index; after the end, a blank one.
pub(super) fn line_at<'a>(lines: &[&'a str], index: usize) -> &'a str {
    lines.get(index).copied().unwrap_or_default()
}

/// Returns the leading lines that satisfy a condition.
pub(super) fn leading<'a, 'b>(
    lines: &'b [&'a str],
    is_taken: impl Fn(&str) -> bool,
) -> &'b [&'a str] {
    &lines[..lines.iter().take_while(|line| is_taken(line)).count()]
}

pub(super) fn until_blank<'a, 'b>(lines: &'b [&'a str]) -> &'b [&'a str] {
    leading(lines, |line| !line.is_empty())
}

/// Returns the leading lines that are blank or have at least this indentation.
pub(super) fn indented<'a, 'b>(lines: &'b [&'a str], least: usize) -> &'b [&'a str] {
    leading(lines, |line| line.is_empty() || indent(line) >= least)
}

/// Removes the indentation that all lines share.
pub(super) fn dedent<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    let filled = lines.iter().filter(|line| !line.is_empty());
    strip(lines, filled.map(|line| indent(line)).min().unwrap_or(0))
}

fn strip<'a>(lines: &[&'a str], columns: usize) -> Vec<&'a str> {
    let strip = |line: &&'a str| line.get(columns..).unwrap_or_default();
    lines.iter().map(strip).collect()
}

/// Returns the body of a field, note or directive: `first`, which follows the marker in the first
/// line, and the indented lines after it. It has as many lines as the construct.
pub(super) fn body<'a>(lines: &[&'a str], first: &'a str) -> Vec<&'a str> {
    let mut body = dedent(indented(&lines[1..], 1));
    body.insert(0, first);
    body
}

/// Like [`body`], for a list item, whose lines are aligned with `first`.
pub(super) fn aligned_body<'a>(lines: &[&'a str], first: &'a str) -> Vec<&'a str> {
    if first.is_empty() {
        return body(lines, first);
    }
    let columns = lines[0][..lines[0].len() - first.len()].chars().count();
    let mut body = strip(indented(&lines[1..], columns), columns);
    body.insert(0, first);
    body
}

/// Returns the rest of a line after a marker that a space or the line's end follows.
pub(super) fn after_marker<'a>(line: &'a str, marker: &str) -> Option<&'a str> {
    let rest = line.strip_prefix(marker)?;
    (rest.is_empty() || rest.starts_with(' ')).then(|| rest.trim_start_matches(' '))
}

/// A line that is addressed by the columns of a fixed-width font.
pub(super) struct Columns<'a> {
    line: &'a str,
    /// The offset of the character in each column.
    offsets: Vec<usize>,
}

impl<'a> Columns<'a> {
    pub(super) fn new(line: &'a str) -> Self {
        let mut offsets = Vec::with_capacity(line.len());
        for (offset, found) in line.char_indices() {
            offsets.extend(std::iter::repeat_n(offset, found.width().unwrap_or(1)));
        }
        Self { line, offsets }
    }

    pub(super) fn width(&self) -> usize {
        self.offsets.len()
    }

    /// Returns the first byte of the character in a column; after the end, a space.
    pub(super) fn at(&self, column: usize) -> u8 {
        let offset = self.offsets.get(column);
        offset.map_or(b' ', |offset| self.line.as_bytes()[*offset])
    }

    /// Returns the text from one column up to another, without trailing spaces.
    pub(super) fn slice(&self, start: usize, end: usize) -> &'a str {
        let offset = |column: usize| self.offsets.get(column).map_or(self.line.len(), |at| *at);
        let text = self.line.get(offset(start)..offset(end));
        text.unwrap_or_default().trim_end()
    }
}
