//! Package ids, versions, version ranges and file names.

pub(super) use platform_versions::nuget::{Version, compare, is_prerelease};
use registry_protocol::{Error, Result};

const MAX_ID_BYTES: usize = 100;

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
