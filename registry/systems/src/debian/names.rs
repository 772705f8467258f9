//! Names, and dpkg's version order.

pub(super) use platform_versions::debian::compare;
use platform_versions::debian::split;
use registry_common::distro::is_word;
use registry_protocol::{Error, Result};

/// The architecture under which source packages are addressed.
pub(super) const SOURCE: &str = "source";

pub(super) fn is_name(name: &str) -> bool {
    is_word(name, "+-.") && !name.contains(|c: char| c.is_ascii_uppercase())
}

pub(super) fn is_architecture(architecture: &str) -> bool {
    is_word(architecture, "-")
}

/// Whether text can be a suite, a component or the name of a source file.
pub(super) fn is_segment(text: &str) -> bool {
    is_word(text, "+-._~")
}

pub(super) fn is_version(version: &str) -> bool {
    let (epoch, upstream, _) = split(version);
    let is_epoch = epoch.bytes().all(|it| it.is_ascii_digit()) && epoch.parse::<i32>().is_ok();
    is_word(version, "+-.:~")
        && (is_epoch || !version.contains(':'))
        && upstream.starts_with(|c: char| c.is_ascii_digit())
        && !version.ends_with('-')
        && !without_epoch(version).contains(':')
}

pub(super) fn check_name(name: &str) -> Result<()> {
    is_name(name).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid package name {name:?}: use lower-case letters, digits, '+', '-' and '.'"
        ))
    })
}

pub(super) fn check_version(version: &str) -> Result<()> {
    is_version(version).then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid version {version:?}: use [EPOCH:]VERSION[-REVISION], starting with a digit"
        ))
    })
}

/// Returns the name of the `.deb` file or, for [`SOURCE`], the `.dsc` file.
pub(super) fn file_name(name: &str, version: &str, architecture: &str) -> String {
    match architecture {
        SOURCE => format!("{name}_{}.dsc", without_epoch(version)),
        _ => format!("{name}_{version}_{architecture}.deb"),
    }
}

/// Returns the architecture in a result of [`file_name`].
pub(super) fn architecture_of(file: &str) -> Option<&str> {
    match file.strip_suffix(".deb") {
        Some(stem) => Some(stem.rsplit_once('_')?.1),
        None => file.ends_with(".dsc").then_some(SOURCE),
    }
}

fn without_epoch(version: &str) -> &str {
    version.split_once(':').map_or(version, |(_, rest)| rest)
}
