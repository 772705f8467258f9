//! Package names, versions, dist-tags and file names.

use registry_protocol::{Error, OrInvalid, Result};

/// The longest name, with its scope.
const MAX_NAME_BYTES: usize = 214;

fn is_url_safe(text: &str) -> bool {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-._~".contains(c);
    !text.is_empty() && text.chars().all(is_safe)
}

/// Checks `name` or `@scope/name`. Upper case is allowed, since old packages have it.
pub(super) fn check_name(name: &str) -> Result<()> {
    let is_valid = match name.strip_prefix('@').and_then(|it| it.split_once('/')) {
        Some((scope, rest)) => is_url_safe(scope) && is_url_safe(rest) && !rest.starts_with('.'),
        None => {
            is_url_safe(name)
                && !name.starts_with(['.', '_', '-'])
                && !name.eq_ignore_ascii_case("node_modules")
        }
    };
    if is_valid && name.len() <= MAX_NAME_BYTES {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "invalid package name {name:.214}: use NAME or @SCOPE/NAME, with at most {MAX_NAME_BYTES} \
         letters, digits, '-', '_', '.' and '~', starting with a letter or digit"
    )))
}

/// Returns a version as npm publishes it: without a leading `v` and without build metadata.
pub(super) fn clean_version(text: &str) -> Result<String> {
    let mut version = semver::Version::parse(text.trim().trim_start_matches(['=', 'v']))
        .or_invalid(&format!("{text:.64} is not a semantic version"))?;
    version.build = semver::BuildMetadata::EMPTY;
    Ok(version.to_string())
}

/// Checks a dist-tag. Clients would take one that looks like a range for that range.
pub(super) fn check_tag(tag: &str) -> Result<()> {
    let is_number = |it: &str| matches!(it, "x" | "X") || it.bytes().all(|c| c.is_ascii_digit());
    let range = tag.trim_start_matches(['~', 'v']);
    let is_range = !range.is_empty() && range.split('.').all(is_number);
    if is_url_safe(tag) && !is_range && clean_version(range).is_err() {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "invalid dist-tag {tag:.64}: use letters, digits, '-', '_' and '.', and no version or range"
    )))
}

/// Returns a name without its scope.
pub(super) fn unscoped(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

/// Returns the name of a version's file with an extension.
pub(super) fn file_name(name: &str, version: &str, extension: &str) -> String {
    format!("{}-{version}.{extension}", unscoped(name))
}
