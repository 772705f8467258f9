//! One problem that a scanner reports.

use sha2::{Digest, Sha256};

use crate::{Category, Severity, TextFile};

/// A problem at a place. All texts are plain, not Markdown, and never contain a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The rule, such as `python/sql-injection`.
    pub rule: String,
    /// Its subject.
    pub category: Category,
    /// Its severity.
    pub severity: Severity,
    /// Whether no source rates the advisory, so that `severity` is only what it counts as.
    pub is_unrated: bool,
    /// Whether a comment in the code, such as `nosec`, asks to ignore it. The store of findings decides whether that
    /// dismisses it.
    pub is_marked: bool,
    /// One line that says what is wrong.
    pub title: String,
    /// Details. May be empty.
    pub description: String,
    /// How to fix it. May be empty.
    pub remediation: String,
    /// The file. May be empty.
    pub path: String,
    /// The first line, from 1; 0 for a whole file.
    pub line: u32,
    /// The last line.
    pub end_line: u32,
    /// The number of the weakness in the CWE list.
    pub cwe: Option<u32>,
    /// The advisory: its CVE id if it has one, otherwise its own id.
    pub advisory: Option<String>,
    /// An `http` or `https` address with more information.
    pub url: Option<String>,
    /// Text that replaces the whole lines from `line` to `end_line`, without a final line feed.
    pub fix: Option<String>,
    /// Text that identifies the place while lines move: [`TextFile::anchor`], or the name of a package or
    /// function. Only its hash is stored.
    pub anchor: String,
}

impl Finding {
    /// Creates a finding without a place.
    pub fn new(
        rule: impl Into<String>,
        category: Category,
        severity: Severity,
        title: impl Into<String>,
    ) -> Self {
        Self {
            rule: rule.into(),
            category,
            severity,
            is_unrated: false,
            is_marked: false,
            title: title.into(),
            description: String::new(),
            remediation: String::new(),
            path: String::new(),
            line: 0,
            end_line: 0,
            cwe: None,
            advisory: None,
            url: None,
            fix: None,
            anchor: String::new(),
        }
    }

    /// Places the finding on a line, which also becomes its anchor.
    #[must_use]
    pub fn at(mut self, file: &TextFile, line: u32) -> Self {
        self.path.clone_from(&file.path);
        (self.line, self.end_line) = (line, line);
        self.anchor = file.anchor(line);
        self
    }

    /// Sets the remediation.
    #[must_use]
    pub fn remedy(mut self, remediation: impl Into<String>) -> Self {
        self.remediation = remediation.into();
        self
    }

    /// Returns the identity of the problem, which is the same for every tool that reports it: a hash of
    /// its path, its anchor and its kind. The kind is the first of: being a secret, the advisory, the
    /// CWE id, the rule.
    pub fn fingerprint(&self) -> String {
        let kind = match (&self.advisory, self.cwe) {
            _ if self.category == Category::Secret => "secret".to_owned(),
            (Some(advisory), _) => advisory.to_ascii_uppercase(),
            (None, Some(cwe)) => format!("CWE-{cwe}"),
            (None, None) => self.rule.clone(),
        };
        let hash = Sha256::digest(
            [&kind, &self.path, &self.anchor]
                .map(String::as_str)
                .join("\0"),
        );
        hex::encode(&hash[..16])
    }
}

/// Returns at most `limit` characters of a text, with NUL replaced. A cut text ends with an ellipsis.
pub fn excerpt(text: &str, limit: usize) -> String {
    let kept = match text.chars().nth(limit) {
        Some(_) => text
            .chars()
            .take(limit.saturating_sub(1))
            .chain(['…'])
            .collect(),
        None => text.to_owned(),
    };
    kept.replace('\0', "\u{fffd}")
}
