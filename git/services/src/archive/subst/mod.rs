//! The `export-subst` attribute: expands `$Format:…$` with the placeholders of git-log(1).
//!
//! Placeholders for signatures, notes, trailers and wrapping stay as they are, like unknown ones.

mod context;
mod date;
mod describe;
mod fields;
mod mailmap;
mod padding;

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::ArchiveError;
use crate::limits::{EXPANDED_BYTES, PLACEHOLDER_ARGUMENT_BYTES, PLACEHOLDER_COST_BYTES};
pub use context::{FormatContext, FormatRef};
pub(super) use fields::Fields;
use padding::Padding;

static FORMAT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?-u)\$Format:[^$]*\$").expect("the pattern is valid"));

/// Expands the files of one archive.
pub(super) struct Expander<'a> {
    fields: Fields<'a>,
    /// The rest of [`EXPANDED_BYTES`].
    budget: usize,
}

impl<'a> Expander<'a> {
    pub(super) fn new(fields: Fields<'a>) -> Self {
        Self {
            fields,
            budget: EXPANDED_BYTES,
        }
    }

    /// Returns a file's content with every format expanded.
    pub(super) fn expand(&mut self, content: &[u8]) -> Result<Vec<u8>, ArchiveError> {
        let (mut out, mut copied) = (Vec::with_capacity(content.len()), 0);
        for found in FORMAT.find_iter(content) {
            out.extend_from_slice(&content[copied..found.start()]);
            let format = &content[found.start() + "$Format:".len()..found.end() - 1];
            self.expand_format(format, &mut out)?;
            copied = found.end();
        }
        out.extend_from_slice(&content[copied..]);
        Ok(out)
    }

    fn expand_format(&mut self, mut rest: &[u8], out: &mut Vec<u8>) -> Result<(), ArchiveError> {
        let mut padding = None;
        while let Some(percent) = rest.iter().position(|byte| *byte == b'%') {
            out.extend_from_slice(&rest[..percent]);
            rest = &rest[percent + 1..];
            self.charge(PLACEHOLDER_COST_BYTES)?;
            if let [b'%', after @ ..] = rest {
                out.push(b'%');
                rest = after;
                continue;
            }
            let length = self.expand_placeholder(rest, &mut padding, out)?;
            if length == 0 {
                out.push(b'%');
            }
            rest = &rest[length..];
        }
        out.extend_from_slice(rest);
        Ok(())
    }

    /// Expands the placeholder after a `%`, and returns its length, which is 0 if it is unknown.
    fn expand_placeholder(
        &mut self,
        text: &[u8],
        padding: &mut Option<Padding>,
        out: &mut Vec<u8>,
    ) -> Result<usize, ArchiveError> {
        let (modifier, text) = match text {
            [b'+' | b'-' | b' ', b'w', ..] => return Ok(0),
            [modifier @ (b'+' | b'-' | b' '), text @ ..] => (Some(*modifier), text),
            _ => (None, text),
        };
        if let Some((parsed, length)) = Padding::parse(text) {
            *padding = Some(parsed);
            return Ok(length + usize::from(modifier.is_some()));
        }
        let (mut value, length) = self.fields.expand(text)?.unwrap_or_default();
        self.charge(value.len())?;
        // A colour is empty, and leaves the padding to the next placeholder.
        if let Some(padding) = padding.take_if(|_| !text.starts_with(b"C")) {
            let line = padding.measured_line(out);
            self.charge(line.len() + padding.width())?;
            value = padding.apply(value, line);
        }
        match (modifier, value.is_empty()) {
            (Some(b'-'), true) => while out.pop_if(|byte| *byte == b'\n').is_some() {},
            (Some(b'+'), false) => out.push(b'\n'),
            (Some(b' '), false) => out.push(b' '),
            _ => {}
        }
        out.extend(value);
        Ok(length + usize::from(modifier.is_some()))
    }

    fn charge(&mut self, bytes: usize) -> Result<(), ArchiveError> {
        let limit = EXPANDED_BYTES;
        let rest = self.budget.checked_sub(bytes);
        self.budget = rest.ok_or(ArchiveError::ExpansionTooLarge { limit })?;
        Ok(())
    }
}

/// Returns the text between an opening parenthesis at the start and the next closing one.
fn parenthesized(text: &[u8]) -> Option<&[u8]> {
    let text = text.strip_prefix(b"(")?;
    let mut searched = text.iter().take(PLACEHOLDER_ARGUMENT_BYTES);
    Some(&text[..searched.position(|byte| *byte == b')')?])
}
