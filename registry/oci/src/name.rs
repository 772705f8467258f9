//! Image names, tags and references.

use std::fmt;
use std::str::FromStr;

use registry_core::PackageKey;

use crate::digest::Digest;
use crate::error::{Code, OciError, excerpt};
use crate::limits::{MAX_NAME_BYTES, MAX_TAG_BYTES};
use crate::summary::PACKAGE_TYPE;

/// The owner of the names that have no slash, as on Docker Hub.
pub(crate) const LIBRARY: &str = "library";

/// A valid image name: the owner, a slash, and one or more further components; or one component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ImageName {
    pub(crate) owner: String,
    /// The name of the package. It may contain slashes.
    pub(crate) package: String,
    /// Whether it was written without an owner.
    pub(crate) is_short: bool,
}

/// The last segment of a manifest's URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reference {
    Tag(String),
    Digest(Digest),
}

impl FromStr for ImageName {
    type Err = OciError;

    fn from_str(name: &str) -> Result<Self, OciError> {
        let invalid = |rule: &str| {
            Code::NameInvalid.error(format!("invalid image name {}: {rule}", excerpt(name)))
        };
        if name.len() > MAX_NAME_BYTES {
            return Err(invalid(&format!(
                "the limit is {MAX_NAME_BYTES} characters"
            )));
        }
        if !name.split('/').all(is_component) {
            return Err(invalid(
                "use lower-case letters and digits, separated by '.', '_', '__', '-' or '/'",
            ));
        }
        let (owner, package) = name.split_once('/').unwrap_or((LIBRARY, name));
        Ok(Self {
            owner: owner.to_owned(),
            package: package.to_owned(),
            is_short: !name.contains('/'),
        })
    }
}

impl ImageName {
    pub(crate) fn new(owner: String, package: String) -> Self {
        Self {
            owner,
            package,
            is_short: false,
        }
    }

    pub(crate) fn key(&self) -> PackageKey {
        PackageKey {
            owner: self.owner.clone(),
            package_type: PACKAGE_TYPE.to_owned(),
            name: self.package.clone(),
        }
    }
}

impl fmt::Display for ImageName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_short {
            true => f.write_str(&self.package),
            false => write!(f, "{}/{}", self.owner, self.package),
        }
    }
}

/// Matches `[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*`.
fn is_component(component: &str) -> bool {
    let alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator =
        |run: &str| matches!(run, "." | "_" | "__") || run.bytes().all(|b| b == b'-');
    component.starts_with(alphanumeric)
        && component.ends_with(alphanumeric)
        && component.split(alphanumeric).all(is_separator)
}

/// Checks that a tag matches `[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}`.
pub(crate) fn validate_tag(tag: &str) -> Result<(), OciError> {
    let word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    if tag.len() <= MAX_TAG_BYTES
        && tag.starts_with(word)
        && tag.chars().all(|c| word(c) || c == '.' || c == '-')
    {
        return Ok(());
    }
    Err(Code::ManifestInvalid.error(format!(
        "invalid tag {}: use up to {MAX_TAG_BYTES} letters, digits, '_', '.' and '-', \
         and do not begin with '.' or '-'",
        excerpt(tag)
    )))
}

/// Returns the manifest that a tag of the form `sha256-<hex>[.sig]` describes. cosign and the
/// referrers tag schema store signatures and attestations under such tags.
pub(crate) fn tag_subject(tag: &str) -> Option<Digest> {
    let stem = tag.split('.').next()?;
    stem.replacen('-', ":", 1).parse().ok()
}

impl FromStr for Reference {
    type Err = OciError;

    fn from_str(text: &str) -> Result<Self, OciError> {
        if text.contains(':') {
            return text.parse().map(Self::Digest);
        }
        validate_tag(text).map(|()| Self::Tag(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};
    use regex::Regex;

    use super::{ImageName, tag_subject, validate_tag};

    #[test]
    fn names_and_tags_follow_the_grammar_of_the_specification() {
        let component = r"[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*";
        let name = Regex::new(&format!("^{component}(/{component})*$")).unwrap();
        let tag = Regex::new("^[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}$").unwrap();
        proptest!(|(text in "(a|a|a0|a/a|[Aé._/-]){0,7}")| {
            prop_assert_eq!(text.parse::<ImageName>().is_ok(), name.is_match(&text));
            prop_assert_eq!(validate_tag(&text).is_ok(), tag.is_match(&text));
        });
    }

    #[test]
    fn lengths_are_limited() {
        assert!(
            format!("a/{}", "b".repeat(253))
                .parse::<ImageName>()
                .is_ok()
        );
        assert!(
            format!("a/{}", "b".repeat(254))
                .parse::<ImageName>()
                .is_err()
        );
        assert!(validate_tag(&"t".repeat(128)).is_ok());
        assert!(validate_tag(&"t".repeat(129)).is_err());
    }

    #[test]
    fn cosign_tags_name_their_subject() {
        let hex = "ab".repeat(32);
        let subject = format!("sha256:{hex}").parse().ok();
        assert_eq!(tag_subject(&format!("sha256-{hex}.sig")), subject);
        assert_eq!(tag_subject(&format!("sha256-{hex}")), subject);
        assert_eq!(tag_subject("sha256-1.0"), None);
    }
}
