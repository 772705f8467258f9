//! Packages and their visibility.

use domain::{Repository, RepositoryKey};
use platform_db::{Statement, id_type, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

use crate::TagPatterns;
use crate::registry::search_text;

id_type! {
    /// The id of a package.
    pub struct PackageId;
}

text_enum! {
    /// The audience of a package, ordered from the widest to the narrowest.
    #[derive(PartialOrd, Ord, utoipa::ToSchema)]
    #[schema(as = PackageVisibility)]
    pub enum Visibility {
        /// Everyone, without signing in.
        Public = "public",
        /// Every signed-in account that is not restricted.
        Internal = "internal",
        /// The owner, accounts that were granted access, and site administrators.
        Private = "private",
    }
}

text_enum! {
    /// The visibility that the owner chose.
    #[derive(utoipa::ToSchema)]
    #[schema(as = PackageVisibilitySetting)]
    pub enum VisibilitySetting {
        /// That of the linked repository, otherwise private.
        Inherit = "inherit",
        /// Always public.
        Public = "public",
        /// Always internal.
        Internal = "internal",
        /// Always private.
        Private = "private",
    }
}

/// The address of a package.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub struct PackageKey {
    /// The owner's account name, in any case.
    pub owner: String,
    /// The package type, such as `container`.
    #[serde(rename = "type")]
    pub package_type: String,
    /// The package's name, in any case.
    pub name: String,
}

/// A package.
#[derive(Clone, Debug, Deserialize)]
pub struct Package {
    /// Its id.
    pub id: PackageId,
    /// Its type, such as `container`.
    #[serde(rename = "type")]
    pub package_type: String,
    /// Its name as first published.
    pub name: String,
    /// Its owner's name.
    pub owner: String,
    /// The summary of the version that was published last.
    pub description: String,
    /// The visibility in effect.
    pub visibility: Visibility,
    /// The visibility that the owner chose.
    pub setting: VisibilitySetting,
    /// The linked repository, unless that is deleted.
    pub(crate) repository_id: Option<i64>,
    /// The linked repository, if its writers may publish.
    pub granting_repository: Option<RepositoryKey>,
    /// Whether a publish may still link it to its source repository.
    pub auto_link: bool,
    /// The tags of an image, or the versions of another package, that cannot change or be deleted.
    pub immutable_tags: TagPatterns,
    /// Downloads of all its versions.
    pub downloads: u64,
    /// The time of the last publish.
    pub updated: Timestamp,
    /// When it was deleted.
    pub deleted: Option<Timestamp>,
    /// The end of its undelete window, if it is deleted.
    pub purge_after: Option<Timestamp>,
}

/// Joins a package `p` to its repository `r` and its owner `o`. A link ends when the repository moves
/// to another owner.
pub const JOIN_REPOSITORY: &str = "LEFT JOIN repositories r ON r.id = p.repository_id \
     AND r.state = 'active' AND r.owner_id + 0 = p.owner_id LEFT JOIN users o ON o.id = p.owner_id";

/// The id of the repository `r`, or `NULL` if its packages unit is turned off.
pub(crate) const GRANTING_REPOSITORY: &str = "CASE WHEN (r.disabled_units & 16) = 0 THEN r.id END";

/// The visibility in effect for `p`, which is never wider than its owner's. Missing rows give
/// `private`, so deleting a repository never reveals a package.
pub const VISIBILITY: &str = "CASE WHEN o.visibility = 'private' THEN 'private' \
     WHEN p.visibility = 'public' OR (p.visibility = 'inherit' AND r.is_private = 0) \
     THEN CASE o.visibility WHEN 'public' THEN 'public' ELSE 'internal' END \
     WHEN p.visibility = 'internal' OR (p.visibility = 'inherit' AND r.is_internal = 1) \
     THEN 'internal' ELSE 'private' END";

/// Selects [`Package`] rows as `p`.
pub fn select_packages() -> Statement {
    sql!(format!(
        "SELECT p.id, p.type, p.name, o.name AS owner, p.description, \
         {VISIBILITY} AS visibility, p.visibility AS setting, \
         r.id AS repository_id, {GRANTING_REPOSITORY} AS granting_repository, \
         p.auto_link, p.immutable_tags, p.downloads, p.updated, p.deleted, \
         p.purge_after FROM registry_packages p {JOIN_REPOSITORY}"
    ))
}

/// Returns the text that is shared by names that differ only in case or in `-`, `_` and `.`.
pub fn similar_key(name: &str) -> String {
    let mut key = String::with_capacity(name.len());
    for c in name.chars().flat_map(char::to_lowercase) {
        match c {
            '-' | '_' | '.' if key.ends_with('-') => {}
            '-' | '_' | '.' => key.push('-'),
            c => key.push(c),
        }
    }
    key
}

/// The prefix of the stored similar key of a package whose [`similar_key`] another one holds. Its
/// own name follows.
pub(crate) const EXACT_KEY_PREFIX: &str = "=";

impl Package {
    /// Returns its address.
    pub fn key(&self) -> PackageKey {
        PackageKey {
            owner: self.owner.clone(),
            package_type: self.package_type.clone(),
            name: self.name.clone(),
        }
    }

    /// Whether a rule protects a version that is not a tag. An image's rules cover only its tags.
    pub fn is_immutable(&self, version: &str) -> bool {
        self.package_type != "container" && self.immutable_tags.matches(version)
    }
}

impl PackageKey {
    /// Whether an owner may have names that differ only in `-`, `_` and `.`. Ordinary npm projects
    /// depend on both `object.assign` and `object-assign`, conda environments on `typing_extensions`
    /// and `typing-extensions`, and generic names are any directories.
    pub(crate) fn allows_similar_names(&self) -> bool {
        matches!(self.package_type.as_str(), "npm" | "conda" | "generic")
    }

    /// Whether the name is `app`, `app/…` or `@scope/app` for the repository `app`.
    pub(crate) fn is_named_after(&self, repository: &Repository) -> bool {
        let first = self.name.split('/').find(|part| !part.starts_with('@'));
        first.is_some_and(|it| it.eq_ignore_ascii_case(repository.name.as_str()))
    }

    pub(crate) fn owner_key(&self) -> String {
        search_text(&self.owner).to_ascii_lowercase()
    }

    pub(crate) fn type_key(&self) -> String {
        search_text(&self.package_type)
    }

    pub(crate) fn name_key(&self) -> String {
        search_text(&self.name).to_lowercase()
    }
}
