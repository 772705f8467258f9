use serde::Serialize;

/// A tag.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Tag {
    pub(crate) name: String,
    pub(crate) message: String,
    /// The tag object, or the commit of a tag that is none.
    pub(crate) id: String,
    pub(crate) commit: TagCommit,
    pub(crate) zipball_url: String,
    pub(crate) tarball_url: String,
}

/// The commit that a tag names in the end.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct TagCommit {
    pub(crate) sha: String,
    pub(crate) url: String,
    pub(crate) created: String,
}
