//! Package ids, versions, version ranges and file names.

use std::cmp::Ordering;
use std::fmt;

use registry_protocol::{Error, Result};

const MAX_ID_BYTES: usize = 100;
const MAX_VERSION_BYTES: usize = 128;

pub(super) fn check_id(id: &str) -> Result<()> {
    let is_word = |word: &str| {
        !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    match id.len() <= MAX_ID_BYTES && id.split(['.', '-']).all(is_word) {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "{id:?} is not a valid package id: use at most {MAX_ID_BYTES} letters, digits and '_', with single '.' or '-' between them"
        ))),
    }
}

/// A version of up to four numbers. It is displayed in its normalised form.
pub(super) struct Version<'a> {
    numbers: [u32; 4],
    prerelease: Option<&'a str>,
    pub(super) build: Option<&'a str>,
}

/// A pre-release label. Numbers come first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Label {
    Number(u64),
    Word(String),
}

impl<'a> Version<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let split = |text: &'a str, at: char| {
            text.split_once(at)
                .map_or((text, None), |(a, b)| (a, Some(b)))
        };
        let (rest, build) = split(text, '+');
        let (core, prerelease) = split(rest, '-');
        let mut numbers = [0; 4];
        for (at, number) in core.split('.').enumerate() {
            *numbers.get_mut(at)? = number
                .parse()
                .ok()
                .filter(|it| i32::try_from(*it).is_ok())?;
        }
        let is_label = |label: &str| {
            !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        };
        let is_padded = |label: &str| {
            label.len() > 1 && label.starts_with('0') && label.bytes().all(|it| it.is_ascii_digit())
        };
        let is_valid = text.len() <= MAX_VERSION_BYTES
            && prerelease
                .is_none_or(|labels| labels.split('.').all(|it| is_label(it) && !is_padded(it)))
            && build.is_none_or(|labels| labels.split('.').all(is_label));
        is_valid.then_some(Self {
            numbers,
            prerelease,
            build,
        })
    }

    /// Whether only clients that know Semantic Versioning 2.0.0 can parse it.
    pub(super) fn is_semver2(&self) -> bool {
        self.build.is_some() || self.prerelease.is_some_and(|labels| labels.contains('.'))
    }

    fn key(self) -> ([u32; 4], bool, Vec<Label>) {
        let label = |it: &str| {
            it.parse()
                .map_or_else(|_| Label::Word(it.to_ascii_lowercase()), Label::Number)
        };
        let labels = self
            .prerelease
            .into_iter()
            .flat_map(|labels| labels.split('.'));
        (
            self.numbers,
            self.prerelease.is_none(),
            labels.map(label).collect(),
        )
    }
}

impl fmt::Display for Version<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch, revision] = self.numbers;
        write!(f, "{major}.{minor}.{patch}")?;
        if revision > 0 {
            write!(f, ".{revision}")?;
        }
        self.prerelease
            .map_or(Ok(()), |labels| write!(f, "-{labels}"))
    }
}

/// Orders versions, ignoring case and build metadata. Other strings come first, in byte order.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    match [a, b].map(|text| Version::parse(text).map(Version::key)) {
        [None, None] => a.cmp(b),
        [a, b] => a.cmp(&b),
    }
}

pub(super) fn is_prerelease(version: &str) -> bool {
    Version::parse(version).is_some_and(|it| it.prerelease.is_some())
}

/// Returns the bounds of a range such as `1.0`, `[1.0]` or `(1.0, 2.0]`, or `None` if it is malformed.
pub(super) fn range_bounds(range: &str) -> Option<Vec<&str>> {
    let bounds = match range.strip_prefix(['[', '(']) {
        Some(rest) => Vec::from_iter(rest.strip_suffix([']', ')'])?.splitn(2, ',').map(str::trim)),
        None => vec![range],
    };
    let is_version =
        |bound: &&str| bound.is_empty() || Version::parse(&bound.replace('*', "0")).is_some();
    bounds.iter().all(is_version).then_some(bounds)
}

pub(super) fn package_file(id: &str, version: &str) -> String {
    format!("{id}.{version}.nupkg").to_lowercase()
}

pub(super) fn manifest_file(id: &str) -> String {
    format!("{id}.nuspec").to_lowercase()
}

/// Returns the name under which a PDB is stored, by which the symbol server finds it.
pub(super) fn symbol_file(guid: &str, file: &str) -> String {
    format!("{guid}.{file}").to_lowercase()
}
