//! The names of packages, platforms and files.

use registry_protocol::{Error, Result};

/// The longest name, version or build string.
const MAX_WORD_BYTES: usize = 200;

/// The extension of each package format, and the key under which `repodata.json` lists it.
pub(super) const FORMATS: [(&str, &str); 2] =
    [(".tar.bz2", "packages"), (".conda", "packages.conda")];

fn is_word(text: &str, punctuation: &[u8]) -> bool {
    text.len() <= MAX_WORD_BYTES
        && text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && text
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || punctuation.contains(&it))
}

/// Checks the name of a package, or one segment of a channel's.
pub(super) fn check_name(name: &str) -> Result<()> {
    match is_word(name, b"._-") {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "the name {name:?} is invalid: use up to {MAX_WORD_BYTES} letters, digits, '_', '.' and '-'"
        ))),
    }
}

/// Whether a text can be a version or a build string.
pub(super) fn is_version(text: &str) -> bool {
    is_word(text, b"._+!")
}

/// Whether a text is `noarch` or a platform such as `linux-64`.
pub(super) fn is_subdir(text: &str) -> bool {
    text == "noarch"
        || text
            .split_once('-')
            .is_some_and(|(os, arch)| is_word(os, b"") && is_word(arch, b"_"))
}

/// Returns the name and the version in `NAME-VERSION-BUILD.EXTENSION`.
pub(super) fn split_file_name(file: &str) -> Option<(&str, &str)> {
    let stem = FORMATS
        .iter()
        .find_map(|(extension, _)| file.strip_suffix(extension))?;
    let (rest, build) = stem.rsplit_once('-')?;
    let (name, version) = rest.rsplit_once('-')?;
    (is_word(name, b"._-") && is_version(version) && is_word(build, b"._+!=*~,"))
        .then_some((name, version))
}

/// Returns the start of the stored names of a channel's packages.
pub(super) fn prefix(channel: &[&str]) -> Result<String> {
    channel.iter().copied().try_for_each(check_name)?;
    Ok(channel.iter().flat_map(|it| [*it, "/"]).collect())
}
