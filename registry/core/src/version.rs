//! Versions, tags, files and dependencies.

use platform_db::{Statement, Value, id_type, sql, text_enum};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::PackageId;

id_type! {
    /// The id of a version or tag.
    pub struct VersionId;
}

text_enum! {
    /// The state of a version.
    #[derive(Default, utoipa::ToSchema)]
    #[schema(as = PackageState)]
    pub enum VersionState {
        /// Listed and downloadable.
        #[default]
        Active = "active",
        /// Listed and downloadable, with a warning.
        Deprecated = "deprecated",
        /// Downloadable by its exact name, but not offered to clients.
        Yanked = "yanked",
        /// Not downloadable, and restorable until it is purged.
        Deleted = "deleted",
    }
}

/// A version, or a tag that points at one. A tag has the content fields of its target.
#[derive(Clone, Debug, Deserialize)]
pub struct Version {
    /// Its id.
    pub id: VersionId,
    /// Its package.
    pub package_id: PackageId,
    /// The version string or tag.
    pub name: String,
    /// The version that a tag points at; otherwise the same as `id`.
    pub target_id: VersionId,
    /// The name of the target.
    pub target: String,
    /// Its state.
    pub state: VersionState,
    /// Why it is deprecated or yanked.
    pub reason: String,
    /// A type-specific class, such as an OCI artifact type.
    pub kind: String,
    /// The version that this one describes, as a signature does.
    pub subject: Option<String>,
    /// Type-specific data.
    pub metadata: String,
    /// The bytes of its files and parts.
    pub size: u64,
    /// The downloads of its content, under any name.
    pub downloads: u64,
    /// The account that published it.
    pub creator_id: i64,
    /// When it was published, or when the tag last moved.
    pub created: Timestamp,
    pub(crate) deletion: Option<i64>,
    /// The end of its undelete window, if it is deleted.
    pub purge_after: Option<Timestamp>,
}

impl Version {
    /// Whether this is a tag.
    pub fn is_tag(&self) -> bool {
        self.id != self.target_id
    }

    pub(crate) fn is_live(&self) -> bool {
        self.deletion.is_none()
    }
}

/// A file of a version, in Gitea's shape. Hashes that were not computed are empty.
#[derive(Clone, Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct PackageFile {
    id: i64,
    name: String,
    size: u64,
    md5: String,
    sha1: String,
    sha256: String,
    sha512: String,
}

/// A version's dependency on another package.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageDependency)]
pub struct Dependency {
    /// A type-specific class, such as `runtime` or `dev`.
    pub kind: String,
    /// The name of the other package.
    pub name: String,
    /// The accepted versions, in the package type's syntax.
    pub requirement: String,
}

/// The columns of a [`Version`], from a row `v` and its target `t`.
pub(crate) const VERSION_COLUMNS: &str = "v.id, v.package_id, v.version AS name, v.target_id, \
     t.version AS target, CASE WHEN v.deletion IS NULL THEN v.state ELSE 'deleted' END AS state, \
     v.reason, t.kind, v.subject, t.metadata, t.size, t.downloads, v.creator_id, v.created, \
     v.deletion, v.purge_after";

/// Selects [`Version`] rows as `v`.
pub fn select_versions() -> Statement {
    sql!(format!(
        "SELECT {VERSION_COLUMNS} FROM registry_versions v \
         JOIN registry_versions t ON t.id = v.target_id"
    ))
}

/// Builds a fragment in which every `{ids}` stands for the list of `ids`, which is not empty.
pub(crate) fn with_ids(sql: &str, ids: impl IntoIterator<Item: Into<Value>>) -> Statement {
    let params: Vec<Value> = ids.into_iter().map(Into::into).collect();
    let list: Vec<_> = (1..=params.len()).map(|n| format!("${n}")).collect();
    Statement::new(sql.replace("{ids}", &list.join(",")), params)
}
