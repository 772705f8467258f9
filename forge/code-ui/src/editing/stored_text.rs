//! Converts between a file's bytes and the text of a text area.

use frontend_markup::text::{decode, encode};
use git_services::{LineOptions, diff_text};

const BOM: &str = "\u{feff}";

/// A file's text, with what a browser does not send back: its encoding, byte order mark and line endings.
#[derive(Clone, Debug, Default)]
pub struct StoredText {
    text: String,
    has_bom: bool,
    /// `None` for UTF-8.
    encoding: Option<&'static str>,
}

/// Returns a text as a text area holds it.
pub(super) fn normalize(text: &str) -> String {
    text.replace("\r\n", "\n")
        .replace('\r', "\n")
        .replace('\0', "\u{fffd}")
}

impl StoredText {
    /// Reads a file in UTF-8.
    pub fn utf8(text: &str) -> Self {
        Self {
            text: text.strip_prefix(BOM).unwrap_or(text).to_owned(),
            has_bom: text.starts_with(BOM),
            encoding: None,
        }
    }

    /// Reads a file in any common encoding. Returns `None` if it is binary.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let decoded = decode(bytes)?;
        Some(Self {
            has_bom: encode(BOM, decoded.encoding).is_some_and(|mark| bytes.starts_with(&mark)),
            encoding: Some(decoded.encoding),
            text: decoded.text.into_owned(),
        })
    }

    /// Returns the text to edit.
    pub fn editable(&self) -> String {
        normalize(&self.text)
    }

    /// Returns the bytes of an edited text. They are UTF-8 if the old encoding would not read back the same.
    pub(super) fn encode(&self, edited: &str) -> Vec<u8> {
        let text = self.restore_line_endings(edited);
        let needs_bom = self.has_bom && !text.starts_with(BOM);
        let marked = [if needs_bom { BOM } else { "" }, &text].concat();
        self.encoding
            .and_then(|encoding| encode(&marked, encoding))
            .filter(|bytes| decode(bytes).is_some_and(|decoded| decoded.text == text))
            .unwrap_or_else(|| marked.into_bytes())
    }

    /// Keeps unchanged lines as they were, and gives the others the most common ending.
    fn restore_line_endings(&self, edited: &str) -> String {
        if !self.text.contains(['\r', '\0']) {
            return edited.to_owned();
        }
        let old = self.lines();
        let count = |ending: &&str| {
            let endings = old
                .iter()
                .filter_map(|line| line.get(line.find(['\r', '\n'])?..));
            endings.filter(|found| found == ending).count()
        };
        let ending = ["\r", "\r\n", "\n"]
            .into_iter()
            .max_by_key(count)
            .unwrap_or("\n");
        let options = LineOptions {
            context: 0,
            ..LineOptions::default()
        };
        let diff = diff_text(self.editable().as_bytes(), edited.as_bytes(), &options);
        let mut hunks = diff.hunks.iter().peekable();
        let (mut text, mut at) = (String::new(), 0);
        for (index, line) in edited.split_inclusive('\n').enumerate() {
            while let Some(hunk) = hunks.next_if(|hunk| hunk.after.end as usize <= index) {
                at = hunk.before.end as usize;
            }
            match old.get(at).filter(|old| normalize(old) == line) {
                Some(old) => text.push_str(old),
                None => text.push_str(&line.replace('\n', ending)),
            }
            at += 1;
        }
        text
    }

    /// Splits the text after each CRLF, LF and lone CR.
    fn lines(&self) -> Vec<&str> {
        let (mut lines, mut rest) = (Vec::new(), self.text.as_str());
        while !rest.is_empty() {
            let end = rest.find(['\r', '\n']).map_or(rest.len(), |at| {
                at + 1 + usize::from(rest[at..].starts_with("\r\n"))
            });
            lines.push(&rest[..end]);
            rest = &rest[end..];
        }
        lines
    }
}
