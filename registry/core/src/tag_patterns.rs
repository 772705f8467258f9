//! Immutable-tag rules.

use serde::Deserialize;

use crate::RegistryError;
use crate::limits::{MAX_NAME_BYTES, MAX_TAG_PATTERNS};

/// Tag patterns in which `*` matches any text, stored separated by spaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct TagPatterns(String);

impl TagPatterns {
    /// Validates a list of patterns.
    pub fn new<'a>(patterns: impl IntoIterator<Item = &'a str>) -> Result<Self, RegistryError> {
        let patterns: Vec<_> = patterns.into_iter().collect();
        RegistryError::check_count("immutable-tag patterns", patterns.len(), MAX_TAG_PATTERNS)?;
        let is_valid = |pattern: &&str| {
            (1..=MAX_NAME_BYTES).contains(&pattern.len())
                && pattern
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "*._-+".contains(c))
        };
        if !patterns.iter().all(is_valid) {
            return Err(RegistryError::Invalid {
                field: "immutable-tag pattern",
                rule: "use 1 to 255 letters, digits, '.', '_', '-', '+' and the wildcard '*'",
            });
        }
        Ok(Self(patterns.join(" ")))
    }

    /// The patterns, separated by spaces.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether any pattern matches the whole tag.
    pub fn matches(&self, tag: &str) -> bool {
        self.0
            .split_whitespace()
            .any(|pattern| glob(pattern, tag).is_some())
    }
}

fn glob(pattern: &str, text: &str) -> Option<()> {
    let mut literals = pattern.split('*');
    let rest = text.strip_prefix(literals.next()?)?;
    let Some(last) = literals.next_back() else {
        return rest.is_empty().then_some(());
    };
    let rest = rest.strip_suffix(last)?;
    literals
        .try_fold(rest, |rest, literal| Some(rest.split_once(literal)?.1))
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::TagPatterns;

    #[test]
    fn patterns_match_whole_tags() {
        let patterns = TagPatterns::new(["stable", "v*.*.*", "a*a"]).unwrap();
        for tag in ["stable", "v1.2.3", "v..", "v1.2.3.4", "aa", "aba"] {
            assert!(patterns.matches(tag), "{tag}");
        }
        for tag in ["stable2", "unstable", "v1.2", "1.2.3", "a", "ab"] {
            assert!(!patterns.matches(tag), "{tag}");
        }
    }

    #[test]
    fn other_pattern_syntaxes_are_rejected() {
        for pattern in ["", "a b", "v[0-9]", "^v.*$", "v?"] {
            assert!(TagPatterns::new([pattern]).is_err(), "{pattern}");
        }
    }
}
