//! Finding a version by a file name of the form `NAME-VERSION`, in which both parts can have hyphens.

use http::StatusCode;
use registry_protocol::{Context, Error, Package, Result};

/// The most ways to split one file name that are tried.
const MAX_READINGS: usize = 8;

/// The ways to read a file name without its extension as a package name and a version.
pub struct Readings<'a> {
    stem: &'a str,
    pairs: Vec<(&'a str, &'a str)>,
}

/// Whether an error says that a package is missing, hidden or not allowed.
pub fn is_unavailable(error: &Error) -> bool {
    matches!(error.status, StatusCode::NOT_FOUND | StatusCode::FORBIDDEN)
}

fn has(package: &Package, (name, version): (&str, &str)) -> bool {
    package.name == name && package.release(version).is_some()
}

impl<'a> Readings<'a> {
    /// Creates the candidates of a file name without its extension.
    pub fn of(stem: &'a str, is_version: fn(&str) -> bool) -> Self {
        let pairs = (stem.match_indices('-'))
            .map(|(at, _)| (&stem[..at], &stem[at + 1..]))
            .filter(|(_, version)| is_version(version));
        let pairs = pairs.take(MAX_READINGS).collect();
        Self { stem, pairs }
    }

    /// Returns the package and the version, preferring a local one. An upstream's package comes from
    /// the catalog `section` if there is one.
    #[boxed::future]
    pub async fn find(
        &self,
        context: &Context,
        section: Option<&str>,
    ) -> Result<(Package, &'a str)> {
        if let Some(found) = self.find_ambiguous_local(context).await? {
            return Ok(found);
        }
        let mut refusal = Error::not_found(format!("{} not found", self.stem));
        for &(name, version) in &self.pairs {
            let found = match section {
                Some(section) => context.catalog_package(section, name).await,
                None => context.package(name).await,
            };
            match found {
                Ok(package) if has(&package, (name, version)) => return Ok((package, version)),
                Err(error) if !is_unavailable(&error) => return Err(error),
                Err(error) if !error.is_not_found() => refusal = error,
                _ => {}
            }
        }
        Err(refusal)
    }

    /// Fails if a local package other than `name` has a file of this name.
    #[boxed::future]
    pub async fn check_unused(&self, context: &Context, name: &str) -> Result<()> {
        match self.find_ambiguous_local(context).await? {
            Some((other, version)) if other.name != name => Err(Error::conflict(format!(
                "a file named {} already exists, as version {version} of {}",
                self.stem, other.name
            ))),
            _ => Ok(()),
        }
    }

    async fn find_ambiguous_local(&self, context: &Context) -> Result<Option<(Package, &'a str)>> {
        if self.pairs.len() < 2 {
            return Ok(None);
        }
        for &(name, version) in &self.pairs {
            match context.local_package(name).await {
                Ok(Some(package)) if has(&package, (name, version)) => {
                    return Ok(Some((package, version)));
                }
                Err(error) if !is_unavailable(&error) => return Err(error),
                _ => {}
            }
        }
        Ok(None)
    }
}

/// The longest package name.
const MAX_NAME_BYTES: usize = 128;

/// The longest version. With the longest name and any extension, it fits in a file name.
pub const MAX_VERSION_BYTES: usize = 100;

/// Whether a text has only letters, digits, `.`, `_` and `-`, and at least one of them.
pub fn is_plain(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    !text.is_empty() && text.bytes().all(is_allowed)
}

/// Whether a package name is safe in file names, URLs, indexes and shell commands.
pub fn is_name(name: &str) -> bool {
    name.len() <= MAX_NAME_BYTES
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && is_plain(name)
}

/// Returns the name if [`is_name`] accepts it, or a 400 error.
pub fn check_name(name: &str) -> Result<String> {
    match is_name(name) {
        true => Ok(name.to_owned()),
        false => Err(Error::invalid(format!(
            "the name {name:?} is invalid: use up to {MAX_NAME_BYTES} letters, digits, '.', '_' \
             and '-', starting with a letter or digit"
        ))),
    }
}
