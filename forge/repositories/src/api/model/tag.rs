use serde::Serialize;
use utoipa::ToSchema;

/// A tag.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Tag {
    pub(crate) name: String,
    pub(crate) message: String,
    /// The id of the tag object, or of the commit for a lightweight tag.
    pub(crate) id: String,
    pub(crate) commit: TagCommit,
    pub(crate) zipball_url: String,
    pub(crate) tarball_url: String,
}

/// The commit that a tag resolves to.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct TagCommit {
    pub(crate) sha: String,
    pub(crate) url: String,
    pub(crate) created: String,
}
