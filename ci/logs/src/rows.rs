//! The stored form of rows: one line each, with the milliseconds since the Unix epoch before the text.

use runtime::Timestamp;

use crate::limits::ROW_BYTES;

/// A line of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// When the runner read it.
    pub time: Timestamp,
    /// Its text, without a line ending.
    pub text: String,
}

impl Row {
    pub(crate) fn encode(&self) -> String {
        let text = self.text.trim_end_matches(['\r', '\n']);
        let kept = prefix(text, ROW_BYTES);
        let mark = if kept.len() < text.len() { "…" } else { "" };
        let kept = kept.replace('\n', "\\n").replace('\0', "\u{fffd}");
        format!("{} {kept}{mark}\n", self.time.millis())
    }

    pub(crate) fn decode(line: &str) -> Self {
        let (time, text) = line.split_once(' ').unwrap_or_default();
        Self {
            time: Timestamp(time.parse().unwrap_or(0)),
            text: text.to_owned(),
        }
    }
}

/// Returns the lines of a part.
pub(crate) fn lines(part: &str) -> impl Iterator<Item = &str> {
    part.split_terminator('\n')
}

/// Returns the whole characters among the first `bytes` of a text.
pub(crate) fn prefix(text: &str, bytes: usize) -> &str {
    let end = (0..=bytes.min(text.len())).rfind(|end| text.is_char_boundary(*end));
    &text[..end.unwrap_or(0)]
}
