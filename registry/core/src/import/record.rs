//! Versions, tags and aliases in the form in which they move between instances.

use std::collections::BTreeSet;

use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_COMMIT_FILES, MAX_METADATA_BYTES, MAX_REASON_BYTES, MAX_VERSION_ITEMS};
use crate::publish::check_name;
use crate::{Dependency, Details, RegistryError, VersionState};

/// The start of the year 9999. A later time would leave no room for further changes.
const LAST_TIME: Timestamp = Timestamp(253_370_764_800_000);

/// A version or tag without the content of its files. See [`Version`](crate::Version).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct VersionRecord {
    /// The version string or tag.
    pub version: String,
    /// The text that all spellings of the version share. Images have none.
    pub version_key: Option<String>,
    /// The version that it points at, if it is a tag.
    pub target: Option<String>,
    /// Active, deprecated or yanked.
    pub state: VersionState,
    /// The reason for that state.
    pub reason: String,
    /// A type-specific class.
    pub kind: String,
    /// The version that this one describes.
    pub subject: Option<String>,
    /// Type-specific data.
    pub metadata: String,
    /// The time of publishing.
    pub published: Timestamp,
    /// The time of the last change to its state or target.
    pub changed: Timestamp,
    /// The description for pages and search.
    pub details: Option<Details>,
    /// Other packages that it depends on.
    pub dependencies: Vec<Dependency>,
    /// Versions of the same package that it needs.
    pub parts: Vec<String>,
    /// Its files.
    pub files: Vec<FileRecord>,
    /// The owner on this instance that it is promoted from. A bundle cannot set it.
    #[serde(skip)]
    pub promoted_from: Option<String>,
    /// Whether its metadata has passed the checks of a publish here. A bundle cannot set it.
    #[serde(skip)]
    pub is_checked: bool,
}

/// A file of a [`VersionRecord`]. Hashes are in lower-case hexadecimal.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FileRecord {
    /// Its name.
    pub name: String,
    /// Type-specific data.
    pub metadata: String,
    /// The time at which it was added.
    pub published: Timestamp,
    /// Its length.
    pub size: u64,
    /// SHA-256.
    pub sha256: String,
    /// SHA-512, if it is known.
    pub sha512: Option<String>,
    /// SHA-1, if it is known.
    pub sha1: Option<String>,
    /// MD5, if it is known.
    pub md5: Option<String>,
}

/// An alias, such as a dist-tag.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AliasRecord {
    /// Its name.
    pub name: String,
    /// The version that it points at. Empty if it was removed.
    pub version: String,
    /// The time of its last change.
    pub changed: Timestamp,
}

pub(super) fn check_time(time: Timestamp) -> Result<(), RegistryError> {
    match time > LAST_TIME {
        true => invalid("time", "use milliseconds since the Unix epoch"),
        false => Ok(()),
    }
}

pub(super) fn invalid<T>(field: &'static str, rule: &'static str) -> Result<T, RegistryError> {
    Err(RegistryError::Invalid { field, rule })
}

impl VersionRecord {
    pub(super) fn children(&self) -> impl Iterator<Item = &String> {
        self.target.iter().chain(&self.parts)
    }

    pub(super) fn validate(&self) -> Result<(), RegistryError> {
        let count = RegistryError::check_count;
        let versions = self.children().chain(&self.version_key);
        for name in versions.chain(&self.subject).chain([&self.version]) {
            check_name("version", name)?;
        }
        count("files", self.files.len(), MAX_COMMIT_FILES)?;
        count("parts", self.parts.len(), MAX_VERSION_ITEMS)?;
        count("dependencies", self.dependencies.len(), MAX_VERSION_ITEMS)?;
        let texts = self.files.iter().map(|file| &file.metadata);
        count(
            "bytes of metadata in all files",
            texts.clone().map(String::len).sum(),
            2 * MAX_METADATA_BYTES,
        )?;
        for text in texts.chain([&self.metadata, &self.kind]) {
            count("bytes of metadata", text.len(), MAX_METADATA_BYTES)?;
            if text.contains('\0') {
                return invalid("metadata", "it cannot contain NUL");
            }
        }
        let names: BTreeSet<_> = self.files.iter().map(|file| &file.name).collect();
        (names.iter()).try_for_each(|name| check_name("file name", name))?;
        if names.len() < self.files.len() || names.is_empty() != self.target.is_some() {
            return invalid(
                "files",
                "a tag has none, and a version at least one, with distinct names",
            );
        }
        if self.target.is_some() && !self.parts.is_empty() {
            return invalid("parts", "a tag has none");
        }
        let is_one_line = !self.reason.contains(char::is_control);
        if self.state == VersionState::Deleted
            || !is_one_line
            || self.reason.len() > MAX_REASON_BYTES
        {
            return invalid(
                "state",
                "use active, deprecated or yanked, and a reason of one line",
            );
        }
        let times = self.files.iter().map(|file| file.published);
        times
            .chain([self.published, self.changed])
            .try_for_each(check_time)
    }
}
