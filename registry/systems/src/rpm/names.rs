//! Names, and RPM's version order. A version is stored as `[EPOCH:]VERSION-RELEASE`.

pub(super) use platform_versions::rpm::{Evr, compare};
use registry_common::distro::is_word;
use registry_protocol::{Error, Result};

/// The most segments of a group.
const MAX_GROUP_SEGMENTS: usize = 8;

pub(super) fn is_name(name: &str) -> bool {
    is_word(name.strip_prefix('_').unwrap_or(name), "+-._")
}

pub(super) fn is_version(version: &str) -> bool {
    let evr = Evr::parse(version);
    [evr.version, evr.release]
        .iter()
        .all(|it| is_word(it, "+._~^"))
}

pub(super) fn is_architecture(architecture: &str) -> bool {
    is_word(architecture, "_")
}

/// Whether path segments can be a group. The words that end a group in a route cannot.
pub(super) fn is_group(segments: &[&str]) -> bool {
    let is_valid = |it: &&str| is_word(it, "+-._") && !matches!(*it, "package" | "repodata");
    segments.len() <= MAX_GROUP_SEGMENTS && segments.iter().all(is_valid)
}

pub(super) fn check_name(name: &str) -> Result<()> {
    is_name(name).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid package name {name:?}: use letters, digits and '+-._'"
        ))
    })
}

pub(super) fn file_name(name: &str, version: &str, architecture: &str) -> String {
    let evr = Evr::parse(version);
    format!("{name}-{}-{}.{architecture}.rpm", evr.version, evr.release)
}

/// Returns the architecture in a result of [`file_name`].
pub(super) fn architecture_of(file: &str) -> Option<&str> {
    Some(file.strip_suffix(".rpm")?.rsplit_once('.')?.1)
}
