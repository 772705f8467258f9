//! Replaces secrets, and the forms in which programs print them, with `***`.

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The shortest piece of base64 that is masked. Shorter ones occur in ordinary text.
const MIN_BASE64_BYTES: usize = 6;

/// The width at which the program `base64` wraps its output.
const BASE64_LINE_BYTES: usize = 76;

/// The characters that RFC 3986 escapes.
const URL: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

/// The characters that `encodeURIComponent` escapes.
const JAVASCRIPT_URL: &AsciiSet = &URL
    .remove(b'!')
    .remove(b'*')
    .remove(b'\'')
    .remove(b'(')
    .remove(b')');

/// The secrets of a job.
#[derive(Default)]
pub(super) struct Masks {
    forms: BTreeSet<String>,
    /// The automaton of `forms`, which is built on first use after a change.
    searcher: Option<AhoCorasick>,
    /// Whether every text counts as a secret.
    pub(super) hides_everything: bool,
}

impl Masks {
    /// Adds a secret.
    pub(super) fn add(&mut self, secret: &str) {
        let trimmed = secret.trim();
        if trimmed.is_empty() {
            return;
        }
        let count = self.forms.len();
        for value in BTreeSet::from([secret, trimmed]) {
            self.forms.extend(escaped_forms(value));
            self.forms.extend(base64_forms(value));
        }
        // A line such as the `{` of a JSON file reveals nothing, and would match everywhere.
        let lines = trimmed.split(['\r', '\n']).map(str::trim);
        for line in lines.filter(|line| line.len() > 3 || line.contains(char::is_alphanumeric)) {
            self.forms.extend(escaped_forms(line));
        }
        if self.forms.len() != count {
            self.searcher = None;
        }
    }

    /// Returns a text without its secrets. Secrets that overlap or touch become one `***`.
    pub(super) fn hide(&mut self, text: &str) -> String {
        if text.is_empty() {
            return String::new();
        }
        if self.searcher.is_none() {
            let mut builder = AhoCorasick::builder();
            builder.kind(Some(AhoCorasickKind::NoncontiguousNFA));
            self.searcher = builder.build(&self.forms).ok();
        }
        let Some(searcher) = self.searcher.as_ref().filter(|_| !self.hides_everything) else {
            return "***".into();
        };
        let mut ranges: Vec<Range<usize>> = Vec::new();
        // Matches arrive in the order of their ends.
        for found in searcher.find_overlapping_iter(text) {
            let mut range = found.range();
            while let Some(last) = ranges.pop_if(|last| last.end >= range.start) {
                range.start = range.start.min(last.start);
            }
            ranges.push(range);
        }
        let (mut hidden, mut end) = (String::with_capacity(text.len()), 0);
        for range in ranges {
            hidden.extend([&text[end..range.start], "***"]);
            end = range.end;
        }
        hidden + &text[end..]
    }
}

/// Returns a value as it is, and escaped for JSON, URLs, XML and shells.
fn escaped_forms(value: &str) -> [String; 10] {
    let json = serde_json::Value::from(value).to_string();
    let url = utf8_percent_encode(value, URL).to_string();
    let xml = value
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    let with_backslashes = |special: &str| -> String {
        let escape = |c| special.contains(c).then_some('\\').into_iter().chain([c]);
        value.chars().flat_map(escape).collect()
    };
    [
        value.to_owned(),
        json[1..json.len() - 1].to_owned(),
        url.replace("%20", "+"),
        url,
        utf8_percent_encode(value, JAVASCRIPT_URL).to_string(),
        xml.replace('"', "&quot;").replace('\'', "&apos;"),
        value.replace('\'', r"'\''"),
        value.replace('\'', "''"),
        with_backslashes("\"\\$`"),
        with_backslashes(" !\"$&'()*,;<>?[\\]^`{|}"),
    ]
}

/// Returns the base64 of a value, and for each offset in a longer text the characters that depend on
/// the value alone.
fn base64_forms(value: &str) -> Vec<String> {
    let mut forms = vec![STANDARD.encode(value)];
    for offset in 0..3_usize {
        let encoded = STANDARD.encode([&[0; 2][..offset], value.as_bytes()].concat());
        let (start, end) = ((offset * 4).div_ceil(3), (offset + value.len()) * 4 / 3);
        forms.push(encoded[start..end].to_owned());
        if offset == 0 {
            let lines = encoded.as_bytes()[..end].chunks(BASE64_LINE_BYTES);
            forms.extend(lines.map(|line| String::from_utf8_lossy(line).into_owned()));
        }
    }
    forms.retain(|form| form.len() >= MIN_BASE64_BYTES);
    forms
}
