//! Finds credentials in text. No I/O.
//!
//! One pass looks for the keywords of all rules. A rule's pattern is compiled when one of its keywords is
//! first seen, and is tried only there.

mod assignment;
mod custom;
mod kubernetes;
mod rules;
mod verify;

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hasher};
use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use regex::bytes::Regex;
use scan_core::{Category, Finding, SecretPattern, Severity, TextFile};

pub use crate::custom::{CustomRules, InvalidRule};
use crate::rules::{Kind, RULES};

/// The version of the rules. Raising it makes servers scan everything again.
pub const VERSION: &str = "3";

/// The most findings of one file. The most severe are kept.
pub const FINDINGS_PER_FILE: usize = 100;

/// The longest match.
const MATCH_BYTES: usize = 16 << 10;

/// The furthest that a match starts before its keyword.
const LOOK_BACK_BYTES: usize = 16;

/// The comments that ask to ignore a line.
const MARKERS: [&str; 2] = ["devflow:ignore", "gitleaks:allow"];

/// Each keyword with the index of its rule.
static KEYWORDS: LazyLock<Vec<(&str, usize)>> = LazyLock::new(|| {
    let rules = RULES.iter().enumerate();
    let keywords = rules.flat_map(|(index, rule)| rule.3.split('|').map(move |it| (it, index)));
    keywords.collect()
});

static PREFILTER: LazyLock<AhoCorasick> = LazyLock::new(|| {
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .kind(Some(AhoCorasickKind::DFA))
        .build(KEYWORDS.iter().map(|(keyword, _)| keyword))
        .expect("the keywords are few")
});

static PATTERNS: [OnceLock<Regex>; RULES.len()] = [const { OnceLock::new() }; RULES.len()];

#[derive(Debug)]
struct Secret {
    /// An index into the built-in rules, followed by the custom patterns.
    rule: usize,
    severity: Severity,
    /// The line of the value, or of a private key's header.
    line: u32,
    /// The value.
    range: Range<usize>,
    /// Whether its line has one of the [`MARKERS`].
    is_marked: bool,
}

/// Returns where a pattern is to be tried for a keyword that was found, in any case, at an offset.
fn match_start(text: &[u8], offset: usize, keyword: &str, pattern: &str) -> Option<usize> {
    if pattern.starts_with("(?i)") {
        return Some(offset);
    } else if !text[offset..].starts_with(keyword.as_bytes()) {
        return None;
    }
    let before = text[..offset].iter().rev().take(LOOK_BACK_BYTES);
    let word = offset - before.take_while(|it| it.is_ascii_alphanumeric()).count();
    // An escape such as `\n` or `%20` is not part of the word.
    let start = match text[..word].last() {
        Some(b'\\') => offset.min(word + 1),
        Some(b'%') => offset.min(word + 2),
        _ => word,
    };
    (start == offset || pattern.starts_with('[')).then_some(start)
}

/// The secrets in one file.
pub struct Secrets<'a> {
    file: &'a TextFile,
    found: Vec<Secret>,
    custom: &'a [(SecretPattern, Regex)],
}

impl<'a> Secrets<'a> {
    /// Searches a file.
    pub fn find(file: &'a TextFile) -> Self {
        let (text, mut found) = (file.text().as_bytes(), Vec::new());
        // No rule is tried twice on the same word or match, which keeps the time linear.
        let mut tried = [0; RULES.len()];
        for hit in PREFILTER.find_overlapping_iter(text) {
            let (keyword, rule) = KEYWORDS[hit.pattern().as_usize()];
            let (kind, _, _, _, pattern) = RULES[rule];
            let start = match_start(text, hit.start(), keyword, pattern);
            let Some(start) = start.filter(|_| hit.start() >= tried[rule]) else {
                continue;
            };
            let regex = PATTERNS[rule].get_or_init(|| {
                Regex::new(&format!("(?-u)^(?:{pattern})")).expect("a test compiles every rule")
            });
            let window = &text[start..text.len().min(start + MATCH_BYTES)];
            let Some(groups) = regex
                .is_match(window)
                .then(|| regex.captures(window))
                .flatten()
            else {
                if matches!(kind, Kind::Token | Kind::Unsure) {
                    let is_word = |it: &&u8| it.is_ascii_alphanumeric() || b"_-".contains(it);
                    tried[rule] = start + window.iter().take_while(is_word).count();
                }
                continue;
            };
            let [whole, value] = [0, 1].map(|index| {
                let range = groups
                    .get(index)
                    .or(groups.get(0))
                    .map_or(0..0, |it| it.range());
                start + range.start..start + range.end
            });
            // The word after a keyword may be the name of the next assignment.
            tried[rule] = if kind == Kind::Generic && text[value.start - 1] == b' ' {
                value.start
            } else {
                whole.end
            };
            let mut values = vec![value];
            if kind == Kind::Kubernetes {
                (values, tried[rule]) = (kubernetes::credentials(file.text()), text.len());
            }
            found.extend(values.into_iter().filter_map(|value| {
                verify::rate(kind, file, &whole, &value).map(|severity| Secret {
                    rule,
                    severity,
                    line: file.line_at(if kind == Kind::PrivateKey {
                        start
                    } else {
                        value.start
                    }),
                    range: value,
                    is_marked: false,
                })
            }));
        }
        let mut secrets = Self {
            file,
            found,
            custom: &[],
        };
        secrets.find_markers();
        secrets
    }

    /// Sets which secrets are on marked lines. It reads each line once, however many secrets that has.
    fn find_markers(&mut self) {
        let mut lines = HashMap::new();
        for secret in &mut self.found {
            let text = self.file.line(secret.line);
            secret.is_marked = *lines
                .entry(secret.line)
                .or_insert_with(|| MARKERS.iter().any(|it| text.contains(it)));
        }
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Returns a hash of each value, by which other files can be compared. It must not be stored. A marked secret has
    /// a second one, so that a new marker is reported like a new secret.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        let marked = self.found.iter().filter(|it| it.is_marked);
        let plain = self.found.iter().map(|it| hash(self.file, it, false));
        plain.chain(marked.map(|it| hash(self.file, it, true)))
    }

    /// Forgets the secrets that have one of these [hashes](Self::hashes).
    pub fn remove(&mut self, known: &HashSet<u64>) {
        self.found
            .retain(|it| !known.contains(&hash(self.file, it, it.is_marked)));
    }

    /// Returns one finding for each line that has a secret, in order.
    pub fn into_findings(self) -> Vec<Finding> {
        let Self {
            file,
            mut found,
            custom,
        } = self;
        found.sort_by_key(|it| (it.line, Reverse(it.severity), it.rule));
        found.dedup_by_key(|it| it.line);
        found.sort_by_cached_key(|it| (Reverse(it.severity), it.is_marked));
        found.truncate(FINDINGS_PER_FILE);
        found.sort_by_key(|it| it.line);
        found.iter().map(|it| describe(file, it, custom)).collect()
    }

    fn redact(self) -> TextFile {
        let (file, text, mut found) = (self.file, self.file.text(), self.found);
        found.sort_by_key(|it| it.range.start);
        let (mut redacted, mut end) = (String::with_capacity(text.len()), 0);
        for Secret { range, .. } in found {
            let start = range.start.max(end);
            redacted.push_str(&text[end..start]);
            end = range.end.max(end);
            let lines = text[start..end].split('\n');
            let lines = lines.map(|line| {
                if line.trim().is_empty() {
                    line
                } else {
                    "[REDACTED]"
                }
            });
            redacted.push_str(&Vec::from_iter(lines).join("\n"));
        }
        redacted.push_str(&text[end..]);
        TextFile::new(&file.path, &redacted)
    }
}

fn hash(file: &TextFile, secret: &Secret, is_marked: bool) -> u64 {
    let mut hasher = DefaultHasher::new();
    let words = file.text()[secret.range.clone()].split_whitespace();
    words.for_each(|word| hasher.write(word.as_bytes()));
    hasher.write_u8(is_marked.into());
    hasher.finish()
}

fn describe(file: &TextFile, secret: &Secret, custom: &[(SecretPattern, Regex)]) -> Finding {
    let (kind, id, title) = match RULES.get(secret.rule) {
        Some(&(kind, id, title, ..)) => (kind, id.to_owned(), title),
        None => {
            let name = custom[secret.rule - RULES.len()].0.name.as_str();
            let id = name
                .to_lowercase()
                .replace(|it: char| !it.is_alphanumeric(), "-");
            (Kind::Generic, format!("custom-{id}"), name)
        }
    };
    let value = &file.text()[secret.range.clone()];
    let mut finding = Finding::new(format!("secret/{id}"), Category::Secret, secret.severity, title)
        .at(file, secret.line)
        .remedy(
            "Revoke or replace the credential: deleting the line leaves it in the history. Read the new \
             one from the environment or a secret store.",
        );
    (finding.cwe, finding.is_marked) = (Some(798), secret.is_marked);
    if matches!(kind, Kind::Token | Kind::Unsure) {
        finding.description = format!("The value starts with \"{}\".", &value[..4]);
    }
    // The first line of every key is the same, and a dismissal must not hold for its successor.
    if !finding.anchor.contains(value) {
        finding.anchor.extend(value.split_whitespace());
    }
    finding
}

/// Returns the secrets in a whole file. The findings do not reveal them, except in `anchor`, which must
/// only be hashed.
pub fn scan(file: &TextFile) -> Vec<Finding> {
    Secrets::find(file).into_findings()
}

/// Returns the file with every secret, marked or not, replaced by `[REDACTED]`. Line numbers stay the same.
pub fn redact(file: &TextFile) -> TextFile {
    Secrets::find(file).redact()
}
