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
    let is_bidi = |found: char| matches!(found, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    for piece in text.split_inclusive(is_bidi) {
        match piece.chars().next_back().filter(|last| is_bidi(*last)) {
            Some(control) => {
                piece[..piece.len() - control.len_utf8()].render_to(output);
                let code = u32::from(control);
                let _ = write!(output, "<span class=\"hl-control\">U+{code:04X}</span>");
            }
            None => piece.render_to(output),
        }
    }
}
