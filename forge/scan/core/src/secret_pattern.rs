//! A format of secrets that users define.

use serde::{Deserialize, Serialize};

use crate::Severity;

/// A custom pattern, as it is stored. `scan-secrets` validates and compiles it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SecretPattern {
    /// The title of its findings.
    pub name: String,
    /// A regular expression. The secret is its group named `secret`, or else the whole match.
    pub pattern: String,
    /// The severity of its findings.
    #[serde(default = "default_severity")]
    pub severity: Severity,
}

fn default_severity() -> Severity {
    Severity::High
}

impl SecretPattern {
    /// Parses `NAME = PATTERN` or `NAME [SEVERITY] = PATTERN`.
    pub fn parse(line: &str) -> Result<Self, &'static str> {
        let (head, pattern) = line.split_once('=').ok_or("expected NAME = PATTERN")?;
        let rated = head.trim().strip_suffix(']');
        let (name, severity) = match rated.and_then(|it| it.split_once('[')) {
            Some((name, severity)) => (name, Severity::parse(severity)),
            None => (head, Some(default_severity())),
        };
        Ok(Self {
            name: name.trim_start_matches('\u{feff}').trim().to_owned(),
            pattern: pattern.trim().to_owned(),
            severity: severity.ok_or("the severity must be info, low, medium, high or critical")?,
        })
    }
}

impl std::fmt::Display for SecretPattern {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} [{}] = {}", self.name, self.severity, self.pattern)
    }
}
