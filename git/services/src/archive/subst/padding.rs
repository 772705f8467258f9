//! `%<(N)`, `%>(N)` and `%><(N)`: pad or truncate the next placeholder.

use unicode_width::UnicodeWidthChar;

use super::parenthesized;

/// The greatest width, as in git.
const MAX_WIDTH: usize = 16 << 10;

/// Replaces the truncated part of a value.
const ELLIPSIS: &str = "..";

#[derive(Clone, Copy)]
enum Side {
    Left,
    Middle,
    Right,
}

/// The layout of the next placeholder.
#[derive(Clone, Copy)]
pub(super) struct Padding {
    alignment: Side,
    width: usize,
    /// Whether the width counts from the start of the line.
    is_column: bool,
    truncation: Option<Side>,
}

impl Padding {
    /// Parses the text after a `%`, and returns the placeholder's length too.
    pub(super) fn parse(text: &[u8]) -> Option<(Self, usize)> {
        let (alignment, rest) = match text {
            [b'<', rest @ ..] => (Side::Left, rest),
            [b'>', b'<', rest @ ..] => (Side::Middle, rest),
            [b'>', rest @ ..] => (Side::Right, rest),
            _ => return None,
        };
        let column = rest.strip_prefix(b"|");
        let rest = column.unwrap_or(rest);
        let arguments = str::from_utf8(parenthesized(rest)?).ok()?;
        let (width, truncation) = match arguments.split_once(',') {
            None => (arguments, None),
            Some((width, "ltrunc")) => (width, Some(Side::Left)),
            Some((width, "mtrunc")) => (width, Some(Side::Middle)),
            Some((width, "trunc")) => (width, Some(Side::Right)),
            Some(_) => return None,
        };
        let padding = Self {
            alignment,
            width: width.trim().parse().ok()?,
            is_column: column.is_some(),
            truncation,
        };
        let length = text.len() - rest.len() + arguments.len() + 2;
        let is_valid = (1..=MAX_WIDTH).contains(&padding.width);
        is_valid.then_some((padding, length))
    }

    pub(super) fn width(self) -> usize {
        self.width
    }

    /// Returns the part of the output that counts towards the width.
    pub(super) fn measured_line(self, out: &[u8]) -> &[u8] {
        match self.is_column {
            true => out.rsplit(|byte| *byte == b'\n').next().unwrap_or_default(),
            false => &[],
        }
    }

    /// Pads or truncates a value that follows [`Self::measured_line`].
    pub(super) fn apply(self, value: Vec<u8>, line: &[u8]) -> Vec<u8> {
        let used = columns(&String::from_utf8_lossy(line));
        let width = self.width.saturating_sub(used);
        let text = String::from_utf8_lossy(&value);
        if let Some(spare) = width.checked_sub(columns(&text)) {
            let before = match self.alignment {
                Side::Left => 0,
                Side::Middle => spare / 2,
                Side::Right => spare,
            };
            return [vec![b' '; before], value, vec![b' '; spare - before]].concat();
        }
        let kept = width.saturating_sub(ELLIPSIS.len());
        let head = match self.truncation {
            None => return value,
            Some(Side::Left) => 0,
            Some(Side::Middle) => kept / 2,
            Some(Side::Right) => kept,
        };
        let end = fitting_bytes(text.chars(), head);
        let start = text.len() - fitting_bytes(text.chars().rev(), kept - head);
        [&text[..end], ELLIPSIS, &text[start..]].concat().into()
    }
}

fn columns(text: &str) -> usize {
    text.chars().filter_map(UnicodeWidthChar::width).sum()
}

/// Returns the length in bytes of the leading characters that fit into a width.
fn fitting_bytes(characters: impl Iterator<Item = char>, width: usize) -> usize {
    let mut used = 0;
    let fitting = characters.take_while(|character| {
        used += character.width().unwrap_or(0);
        used <= width
    });
    fitting.map(char::len_utf8).sum()
}
