use std::fmt::Write as _;
use std::ops::Range;

use maud::Render;

/// A CSS class, or `None` for plain text.
pub(super) type Class = Option<&'static str>;

/// A run of one class. It starts where the previous one ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) end: usize,
    pub(super) class: Class,
}

/// A highlighted line. It renders as HTML in which every element is closed.
#[derive(Clone, Debug)]
pub struct Line<'a> {
    text: &'a str,
    pub(super) spans: Vec<Span>,
    marks: Vec<Range<usize>>,
}

impl<'a> Line<'a> {
    /// Creates a line without colours.
    pub fn plain(text: &'a str) -> Self {
        Self {
            text,
            spans: Vec::new(),
            marks: Vec::new(),
        }
    }

    /// Returns the line's text.
    pub fn text(&self) -> &'a str {
        self.text
    }

    /// Marks byte ranges, which must be in order and must not overlap.
    pub fn mark(&mut self, marks: Vec<Range<usize>>) {
        let is_valid = |mark: &Range<usize>| self.text.get(mark.clone()).is_some();
        self.marks = marks.into_iter().filter(is_valid).collect();
    }

    fn write_range(&self, range: Range<usize>, output: &mut String) {
        let mut start = range.start;
        let first = self.spans.partition_point(|span| span.end <= start);
        let rest = Span {
            end: range.end,
            class: None,
        };
        for span in self.spans[first..].iter().chain([&rest]) {
            if start >= range.end {
                break;
            }
            let end = span.end.min(range.end);
            let text = self.text.get(start..end).unwrap_or_default();
            match span.class {
                Some(class) => {
                    output.extend(["<span class=\"", class, "\">"]);
                    escape(text, output);
                    output.push_str("</span>");
                }
                None => escape(text, output),
            }
            start = end;
        }
    }
}

impl Render for Line<'_> {
    fn render_to(&self, output: &mut String) {
        let mut position = 0;
        for mark in &self.marks {
            self.write_range(position..mark.start, output);
            output.push_str("<mark>");
            self.write_range(mark.clone(), output);
            output.push_str("</mark>");
            position = mark.end;
        }
        self.write_range(position..self.text.len(), output);
    }
}

/// Escapes text, and reveals the characters that make code read differently from how it runs.
fn escape(text: &str, output: &mut String) {
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~' | b'\t')) {
        return text.render_to(output);
    }
    let (mut written, mut follows_letter) = (0, false);
    for (at, found) in text.char_indices() {
        let visibility = Visibility::of(found, follows_letter);
        follows_letter = !found.is_ascii() && visibility == Visibility::Visible;
        if visibility == Visibility::Visible {
            continue;
        }
        text[written..at].render_to(output);
        written = at + found.len_utf8();
        let code = format!("U+{:04X}", u32::from(found));
        let _ = match visibility {
            Visibility::Reordering => write!(output, "<span class=\"hl-control\">{code}</span>"),
            Visibility::Space => write!(
                output,
                "<span class=\"hl-space\" title=\"{code}\">{found}</span>"
            ),
            _ => write!(
                output,
                "<span class=\"hl-control\" data-code=\"{code}\">{found}</span>"
            ),
        };
    }
    text[written..].render_to(output);
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Visibility {
    Visible,
    /// Changes the order of its neighbours, so its code replaces it.
    Reordering,
    /// Gets a label, and stays in text that is copied.
    Invisible,
    /// Looks like an ordinary space.
    Space,
}

impl Visibility {
    /// Joiners and variation selectors are ordinary after an emoji or a letter outside ASCII.
    fn of(found: char, follows_letter: bool) -> Self {
        match u32::from(found) {
            0x61c | 0x200e | 0x200f | 0x202a..=0x202e | 0x2066..=0x2069 => Self::Reordering,
            0x200c | 0x200d | 0xfe0e | 0xfe0f if follows_letter => Self::Visible,
            0x1..=0x8 | 0xb | 0xc | 0xe..=0x1f | 0x7f..=0x9f | 0xad | 0x34f => Self::Invisible,
            0x115f | 0x1160 | 0x180e | 0x200b..=0x200d | 0x2028 | 0x2029 => Self::Invisible,
            0x2060..=0x2064 | 0x206a..=0x206f | 0x3164 | 0xfe00..=0xfe0f => Self::Invisible,
            0xfeff | 0xffa0 | 0xfff9..=0xfffb | 0xe0000..=0xe01ef => Self::Invisible,
            0xa0 | 0x2000..=0x200a | 0x202f | 0x205f => Self::Space,
            _ => Self::Visible,
        }
    }
}
