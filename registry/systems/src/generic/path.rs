//! The mapping of paths to packages: the last directory is the version, and those above it are the name.

use std::cmp::Ordering;

use registry_protocol::{Error, Result, encode_segment};

/// The version of a file in the root, which is a package of its own.
pub(super) const ROOT_FILE: &str = "_file";

/// The version of the files in a top-level directory.
pub(super) const TOP_FILES: &str = "_files";

/// The place of a file.
pub(super) struct FilePath<'a> {
    pub(super) name: String,
    pub(super) version: &'a str,
    pub(super) file: &'a str,
}

impl<'a> FilePath<'a> {
    pub(super) fn parse(segments: &[&'a str]) -> Result<Self> {
        segments.iter().copied().try_for_each(check_segment)?;
        let Some((&file, directory)) = segments.split_last() else {
            return Err(Error::invalid("name a file, as in NAME/VERSION/FILE"));
        };
        let (name, version) = version_of(directory)?.unwrap_or((file.to_owned(), ROOT_FILE));
        Ok(Self {
            name,
            version,
            file,
        })
    }
}

/// Returns the package and the version of the files in a directory, unless it is the root.
pub(super) fn version_of<'a>(directory: &[&'a str]) -> Result<Option<(String, &'a str)>> {
    match directory {
        [] => Ok(None),
        [name] => Ok(Some(((*name).to_owned(), TOP_FILES))),
        [.., version] if is_reserved(version) => Err(Error::invalid(format!(
            "the directory name {version} is reserved for files without a version"
        ))),
        [name @ .., version] => Ok(Some((name.join("/"), *version))),
    }
}

pub(super) fn is_reserved(version: &str) -> bool {
    matches!(version, ROOT_FILE | TOP_FILES)
}

pub(super) fn check_segment(segment: &str) -> Result<()> {
    let is_forbidden =
        |c: char| c.is_control() || matches!(c, '/' | '\\' | char::REPLACEMENT_CHARACTER);
    if matches!(segment, "" | "." | "..") || segment.contains(is_forbidden) {
        return Err(Error::invalid(format!(
            "the path segment {segment:?} is invalid: use UTF-8 without control characters, \
             backslashes or encoded slashes, and not '.' or '..'"
        )));
    }
    Ok(())
}

/// Returns the percent-encoded path of a file.
pub(super) fn address(name: &str, version: &str, file: &str) -> String {
    let path = match version {
        ROOT_FILE => file.to_owned(),
        TOP_FILES => format!("{name}/{file}"),
        _ => format!("{name}/{version}/{file}"),
    };
    Vec::from_iter(path.split('/').map(encode_segment)).join("/")
}

/// A run of digits or of other characters.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Run<'a> {
    /// Text such as `-rc`, which comes before the end.
    Prerelease(&'a [u8]),
    End,
    Text(&'a [u8]),
    /// The count of significant digits, and those digits.
    Number(usize, &'a [u8]),
}

/// Returns a key that orders numbers by value, and `1.0-rc1` before `1.0`.
pub(super) fn sort_key(text: &str) -> Vec<Run<'_>> {
    let runs = text
        .as_bytes()
        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let runs = runs.map(|run| match run {
        [b'0'..=b'9', ..] => {
            let digits = &run[run.iter().take_while(|it| **it == b'0').count()..];
            Run::Number(digits.len(), digits)
        }
        [b'-', _, ..] | [b'~', ..] => Run::Prerelease(run),
        _ => Run::Text(run),
    });
    runs.chain([Run::End]).collect()
}

pub(super) fn compare(a: &str, b: &str) -> Ordering {
    (sort_key(a), a).cmp(&(sort_key(b), b))
}
