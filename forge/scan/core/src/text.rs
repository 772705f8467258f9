//! Decoded files and their changes.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// The largest source file that is scanned.
pub const MAX_SOURCE_BYTES: u64 = 1 << 20;

/// The line length from which a file may be minified.
const LONG_LINE_BYTES: usize = 1000;

/// The most characters of a line that its anchor holds.
const ANCHOR_CHARS: usize = 2000;

/// The reason why a file was not scanned, or only in part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum SkipReason {
    /// It is not text.
    #[error("binary")]
    Binary,
    /// It, or the work on it, exceeds a limit.
    #[error("too large")]
    TooLarge,
    /// Most of it is in very long lines.
    #[error("minified")]
    Minified,
    /// It has syntax errors.
    #[error("cannot be parsed")]
    Unparsable,
    /// A program wrote it.
    #[error("generated")]
    Generated,
    /// It declares dependencies in a format that is not read.
    #[error("unsupported format")]
    UnsupportedFormat,
    /// It is in a programming language that has no rules.
    #[error("unsupported language")]
    UnsupportedLanguage,
    /// It was read, but some of its dependencies or their versions are unknown.
    #[error("unresolved dependencies")]
    Unresolved,
    /// The model received only a part of it.
    #[error("truncated")]
    Truncated,
    /// The advisory database has nothing for the ecosystem of its dependencies.
    #[error("no advisories")]
    NoAdvisories,
    /// The advisories for the ecosystem of its dependencies are out of date.
    #[error("stale advisories")]
    StaleAdvisories,
}

impl SkipReason {
    /// Returns whether the file was read nevertheless, so that the scan replaces its earlier findings.
    pub fn was_read(self) -> bool {
        matches!(
            self,
            Self::Unresolved | Self::NoAdvisories | Self::StaleAdvisories
        )
    }
}

/// A file that was not scanned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    /// Its path.
    pub path: String,
    /// The reason.
    pub reason: SkipReason,
    /// Details, such as the line of a syntax error. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
}

impl Skipped {
    /// Creates an entry without details.
    pub fn new(path: &str, reason: SkipReason) -> Self {
        Self {
            path: path.to_owned(),
            reason,
            detail: String::new(),
        }
    }

    /// Sets the details.
    #[must_use]
    pub fn because(mut self, detail: impl std::fmt::Display) -> Self {
        self.detail = crate::excerpt(&detail.to_string(), 200);
        self
    }
}

impl std::fmt::Display for Skipped {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{}: {}", self.path, self.reason)?;
        match self.detail.as_str() {
            "" => Ok(()),
            detail => write!(out, " ({detail})"),
        }
    }
}

/// A file as UTF-8 without a byte order mark, with LF for CRLF. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextFile {
    /// Its path from the root of the repository.
    pub path: String,
    text: String,
    line_starts: Vec<usize>,
}

impl TextFile {
    /// Creates a file from text.
    pub fn new(path: &str, text: &str) -> Self {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let starts = text.match_indices('\n').map(|(index, _)| index + 1);
        let starts = [0].into_iter().chain(starts);
        let line_starts = starts.filter(|start| *start < text.len()).collect();
        Self {
            path: path.to_owned(),
            text,
            line_starts,
        }
    }

    /// Decodes a file in any common encoding, unless it is binary.
    pub fn decode(path: &str, bytes: &[u8]) -> Result<Self, Skipped> {
        let decoded = frontend_markup::text::decode(bytes);
        let decoded = decoded.ok_or_else(|| Skipped::new(path, SkipReason::Binary))?;
        Ok(Self::new(path, &decoded.text))
    }

    /// Returns the whole text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the number of lines.
    pub fn line_count(&self) -> u32 {
        self.line_starts.len() as u32
    }

    /// Returns a line without its line feed, or nothing if there is no such line.
    pub fn line(&self, number: u32) -> &str {
        let start = self.line_starts.get((number as usize).wrapping_sub(1));
        let end = self.line_starts.get(number as usize).copied();
        let line = start.map_or("", |start| {
            &self.text[*start..end.unwrap_or(self.text.len())]
        });
        line.strip_suffix('\n').unwrap_or(line)
    }

    /// Returns the line that has a byte offset.
    pub fn line_at(&self, offset: usize) -> u32 {
        self.line_starts
            .partition_point(|start| *start <= offset)
            .max(1) as u32
    }

    /// Returns an identity of a line that survives moving and indenting it: its words, and the number of
    /// equal lines above.
    pub fn anchor(&self, number: u32) -> String {
        let line = self.line(number).trim();
        let above = 1..number.min(self.line_count() + 1);
        let equal = above
            .filter(|other| self.line(*other).trim() == line)
            .count();
        let words = line
            .chars()
            .filter(|it| !it.is_whitespace())
            .take(ANCHOR_CHARS);
        format!("{equal}:{}", String::from_iter(words))
    }

    /// Refuses a file that people did not write: a minified or generated one.
    pub fn require_handwritten(&self) -> Result<(), Skipped> {
        let long = self
            .text
            .lines()
            .map(str::len)
            .filter(|length| *length >= LONG_LINE_BYTES);
        let is_marked = |line: &str| {
            let line = line.to_ascii_lowercase();
            line.contains("@generated")
                || line.contains("generated") && line.contains("do not edit")
        };
        if self.path.ends_with(".min.js") || long.sum::<usize>() * 2 > self.text.len() {
            Err(Skipped::new(&self.path, SkipReason::Minified))
        } else if self.text.lines().take(5).any(is_marked) {
            Err(Skipped::new(&self.path, SkipReason::Generated))
        } else {
            Ok(())
        }
    }
}

/// A set of line numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LineSet(Vec<RangeInclusive<u32>>);

impl LineSet {
    /// Returns whether it has a line.
    pub fn contains(&self, line: u32) -> bool {
        self.first_in(line..=line).is_some()
    }

    /// Returns its first line within a range.
    pub fn first_in(&self, range: RangeInclusive<u32>) -> Option<u32> {
        let index = self.0.partition_point(|own| own.end() < range.start());
        let first = *self.0.get(index)?.start().max(range.start());
        range.contains(&first).then_some(first)
    }

    /// Returns its runs of consecutive lines, in order.
    pub fn ranges(&self) -> &[RangeInclusive<u32>] {
        &self.0
    }

    /// Returns its lines in order.
    pub fn lines(&self) -> impl Iterator<Item = u32> + '_ {
        self.0.iter().cloned().flatten()
    }

    /// Returns whether it has no lines.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<RangeInclusive<u32>> for LineSet {
    fn from_iter<T: IntoIterator<Item = RangeInclusive<u32>>>(ranges: T) -> Self {
        let mut ranges = Vec::from_iter(ranges.into_iter().filter(|range| !range.is_empty()));
        ranges.sort_by_key(|range| *range.start());
        ranges.dedup_by(|next, kept| {
            let touches = *next.start() <= kept.end().saturating_add(1);
            if touches {
                *kept = *kept.start()..=*kept.end().max(next.end());
            }
            touches
        });
        Self(ranges)
    }
}

/// A file before and after a change. At least one side exists, and their paths differ after a rename.
#[derive(Clone, Debug)]
pub struct ChangedFile {
    /// The file before, unless it is new.
    pub old: Option<TextFile>,
    /// The file after, unless it was deleted.
    pub new: Option<TextFile>,
    /// The added or changed lines of `new`.
    pub added: LineSet,
    /// The removed or changed lines of `old`.
    pub removed: LineSet,
}

impl ChangedFile {
    /// Compares two versions of a file.
    pub fn compare(old: Option<TextFile>, new: Option<TextFile>) -> Self {
        let all = |file: &Option<TextFile>| file.iter().map(|it| 1..=it.line_count()).collect();
        let (added, removed) = match (&old, &new) {
            (Some(old), Some(new)) => {
                let options = git_services::LineOptions {
                    context: 0,
                    ..Default::default()
                };
                let diff =
                    git_services::diff_text(old.text.as_bytes(), new.text.as_bytes(), &options);
                let lines = |range: &std::ops::Range<u32>| range.start + 1..=range.end;
                let whole = |file: &TextFile| LineSet::from_iter(Some(1..=file.line_count()));
                match diff.is_binary || diff.is_long {
                    true => (whole(new), whole(old)),
                    false => (
                        diff.hunks.iter().map(|hunk| lines(&hunk.after)).collect(),
                        diff.hunks.iter().map(|hunk| lines(&hunk.before)).collect(),
                    ),
                }
            }
            _ => (all(&new), all(&old)),
        };
        Self {
            old,
            new,
            added,
            removed,
        }
    }

    /// Returns the new path, or the old one of a deleted file.
    pub fn path(&self) -> &str {
        let file = self.new.as_ref().or(self.old.as_ref());
        file.map_or("", |file| &file.path)
    }
}
