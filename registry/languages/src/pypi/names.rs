//! Names of projects (PEP 503), versions (PEP 440) and names of files.

use pep440_rs::Version;
use registry_protocol::{Error, OrInvalid, Result};

/// The ending of the file that holds a wheel's `METADATA` beside it (PEP 658).
pub(super) const METADATA_SUFFIX: &str = ".metadata";

/// The suffix of the file that has a distribution's OpenPGP signature.
pub(super) const SIGNATURE_SUFFIX: &str = ".asc";

/// The endings of source distributions. Only the first two can be uploaded.
pub(super) const SDIST_SUFFIXES: [&str; 6] =
    [".tar.gz", ".zip", ".tar.bz2", ".tar.xz", ".tgz", ".tar"];

/// The longest name of a file, which leaves room for [`METADATA_SUFFIX`].
const MAX_FILE_NAME_BYTES: usize = 240;

/// The suffix of the file with a distribution's attestations (PEP 740).
pub(super) const PROVENANCE_SUFFIX: &str = ".provenance";

/// Returns the distribution that a file accompanies, unless it is one itself.
pub(super) fn distribution_of(file: &str) -> Option<&str> {
    [METADATA_SUFFIX, SIGNATURE_SUFFIX, PROVENANCE_SUFFIX]
        .iter()
        .find_map(|it| file.strip_suffix(it))
}

/// Checks a project's name and returns it in lower case, with one `-` for each run of `-_.`.
pub(super) fn normalize(name: &str) -> Result<String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric();
    let words = Vec::from_iter(name.split(['-', '_', '.']).filter(|word| !word.is_empty()));
    if !name.starts_with(is_plain)
        || !name.ends_with(is_plain)
        || !words.iter().all(|word| word.chars().all(is_plain))
    {
        return Err(Error::invalid(format!(
            "invalid project name {name:?}: use ASCII letters and digits, with '-', '_' or '.' between them"
        )));
    }
    Ok(words.join("-").to_ascii_lowercase())
}

pub(super) fn parse_version(text: &str) -> Result<Version> {
    (text.parse::<Version>()).or_invalid(&format!("invalid version {text:?}"))
}

/// Returns the text that equal versions share, such as `1` for `1.0` and `1.0.0`.
pub(super) fn version_key(version: &Version) -> String {
    let numbers = version.release();
    let last = numbers.iter().rposition(|it| *it != 0).unwrap_or(0);
    version.clone().with_release(&numbers[..=last]).to_string()
}

/// The parsed name of a distribution. An installer cannot tell equal ones apart.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FileName {
    pub(super) version: Version,
    /// A wheel's build, Python, ABI and platform tags. `None` for a source distribution.
    pub(super) tags: Option<String>,
}

impl FileName {
    /// Parses the name of a wheel or source distribution of the normalised `project`.
    pub(super) fn parse(project: &str, file: &str) -> Option<Self> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-+!".contains(c);
        if file.len() > MAX_FILE_NAME_BYTES || !file.chars().all(is_allowed) {
            return None;
        }
        let is_project = |name: &str| normalize(name).is_ok_and(|name| name == project);
        if let Some(stem) = file.strip_suffix(".whl") {
            let parts = Vec::from_iter(stem.split('-'));
            if !matches!(parts.len(), 5 | 6) || parts.contains(&"") || !is_project(parts[0]) {
                return None;
            }
            return Some(Self {
                version: parts[1].replace('_', "-").parse().ok()?,
                tags: Some(parts[2..].join("-").to_ascii_lowercase()),
            });
        }
        // Older tools leave `-` in both the name and the version.
        let stem = SDIST_SUFFIXES.iter().find_map(|it| file.strip_suffix(it))?;
        let (dash, _) = stem
            .match_indices('-')
            .find(|(at, _)| is_project(&stem[..*at]))?;
        Some(Self {
            version: stem[dash + 1..].parse().ok()?,
            tags: None,
        })
    }
}

/// Returns the project that a distribution belongs to, by its name alone.
pub(super) fn project_of(file: &str) -> Option<String> {
    if file.len() > MAX_FILE_NAME_BYTES {
        return None;
    }
    let projects = file.match_indices('-');
    let mut projects = projects.filter_map(|(at, _)| normalize(&file[..at]).ok());
    projects.rfind(|project| FileName::parse(project, file).is_some())
}
