//! References to recipes and binaries, as text and in paths.

use std::fmt;

use registry_protocol::{Error, Result};
use runtime::Timestamp;

/// The file that a client uploads last. A revision is offered once it has one.
pub(super) const MANIFEST: &str = "conanmanifest.txt";

/// The directory of the files that may change without a new revision.
pub(super) const METADATA: &str = "metadata/";

/// The longest part of a reference that the client accepts.
const MAX_PART_BYTES: usize = 101;

/// A recipe or one of its binaries, without its own revision.
#[derive(Clone)]
pub(super) struct Reference<'a> {
    /// The stored package name.
    pub(super) name: String,
    pub(super) version: &'a str,
    /// The recipe revision and the package ID of a binary.
    pub(super) binary: Option<(&'a str, &'a str)>,
    /// Its path below a registry's address.
    pub(super) path: String,
}

/// A revision of a recipe or binary.
pub(super) struct Revision {
    pub(super) id: String,
    pub(super) time: Timestamp,
    /// Whether it is yanked, denied or removed upstream. It is then the latest only if all others are too.
    pub(super) is_withdrawn: bool,
}

pub(super) fn check_part(what: &str, text: &str) -> Result<()> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_valid = text.len() <= MAX_PART_BYTES
        && text.starts_with(is_word)
        && text.chars().all(|c| is_word(c) || "+.-".contains(c));
    match is_valid {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "the {what} {text:?} is invalid: use up to {MAX_PART_BYTES} letters, digits and '_', \
             and after the first also '+', '.' and '-'"
        ))),
    }
}

pub(super) fn check_name(name: &str) -> Result<()> {
    let (name, scope) = name.split_once('@').unwrap_or((name, "_"));
    let (user, channel) = scope.split_once('/').unwrap_or((scope, "_"));
    check_part("name", name)?;
    check_part("user", user)?;
    check_part("channel", channel)
}

/// Splits `NAME/VERSION@USER/CHANNEL` into the stored name and the version. `_` stands for no user
/// or channel.
pub(super) fn split(text: &str) -> (String, &str) {
    let (start, scope) = text.split_once('@').unwrap_or((text, ""));
    let (name, version) = start.split_once('/').unwrap_or((start, ""));
    match scope.strip_suffix("/_").unwrap_or(scope) {
        "" | "_" => (name.to_owned(), version),
        scope => (format!("{name}@{scope}"), version),
    }
}

/// Joins a stored name and version as the client writes them.
pub(super) fn format(name: &str, version: &str) -> String {
    let (name, scope) = name.split_at(name.find('@').unwrap_or(name.len()));
    let (version, revision) = version.split_at(version.find('#').unwrap_or(version.len()));
    format!("{name}/{version}{scope}{revision}")
}

/// Whether a path stays in its directory on every system.
pub(super) fn is_file_name(name: &str) -> bool {
    !name.contains(['\\', ':']) && name.split('/').all(|it| !matches!(it, "" | "." | ".."))
}

impl<'a> Reference<'a> {
    pub(super) fn recipe(parts: [&'a str; 4]) -> Result<Self> {
        for (what, text) in ["name", "version", "user", "channel"].iter().zip(parts) {
            check_part(what, text)?;
        }
        let [name, version, user, channel] = parts;
        Ok(Self {
            name: split(&format!("{name}@{user}/{channel}")).0,
            version,
            binary: None,
            path: format!("v2/conans/{}", parts.join("/")),
        })
    }

    pub(super) fn with_binary(self, revision: &'a str, id: &'a str) -> Result<Self> {
        check_part("revision", revision)?;
        check_part("package ID", id)?;
        Ok(Self {
            binary: Some((revision, id)),
            path: format!("{}/revisions/{revision}/packages/{id}", self.path),
            ..self
        })
    }

    /// Returns the stored version that holds a revision's files.
    pub(super) fn stored_version(&self, revision: &str) -> String {
        let revision = self.binary.map_or(revision, |(recipe, _)| recipe);
        format!("{}#{revision}", self.version)
    }

    /// Returns the stored name of a revision's file.
    pub(super) fn stored_file(&self, revision: &str, file: &str) -> String {
        match self.binary {
            Some((_, id)) => format!("packages/{id}/{revision}/{file}"),
            None => file.to_owned(),
        }
    }

    pub(super) fn not_found(&self) -> Error {
        Error::not_found(format!("{self} not found"))
    }

    pub(super) fn lacks(&self, revision: &str) -> Error {
        Error::not_found(format!("{self} has no revision {revision}"))
    }
}

impl fmt::Display for Reference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format(&self.name, self.version))?;
        (self.binary).map_or(Ok(()), |(revision, id)| write!(f, "#{revision}:{id}"))
    }
}
