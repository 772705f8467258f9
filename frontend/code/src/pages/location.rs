//! The ref and path that a page URL names.

use frontend_core::request::encode_path;
use git_id::ObjectId;
use git_store::View;

use crate::content::{RefKind, Revision, RevisionError};

/// A path at a branch, tag or commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) kind: RefKind,
    /// The short name of the branch or tag, or the commit id.
    pub(super) name: String,
    /// An unambiguous name, for URLs without a kind.
    pub(super) revision: String,
    /// The commit.
    pub(super) tip: ObjectId,
    /// The path from the root, without leading or trailing slashes.
    pub(super) path: String,
}

impl Location {
    /// Resolves `branch/{name}/{path}`, `tag/{name}/{path}`, `commit/{id}/{path}` or just
    /// `{revision}/{path}`.
    pub(super) async fn find(view: &View, text: &str) -> Result<Self, RevisionError> {
        let (revision, path) = match text.split_once('/') {
            Some(("branch", rest)) => Revision::split_ref(view, "refs/heads/", rest).await?,
            Some(("tag", rest)) => Revision::split_ref(view, "refs/tags/", rest).await?,
            Some(("commit", rest)) => Revision::split_id(view, rest).await?,
            _ => Revision::split(view, text).await?,
        };
        let (kind, name) = revision.page_name();
        Ok(Self {
            kind,
            name,
            revision: revision.name,
            tip: revision.tip,
            path: path.to_owned(),
        })
    }

    /// Returns the URL of a page for a path at this ref, relative to the repository's URL.
    pub(super) fn url(&self, page: &str, path: &str) -> String {
        let mut url = format!("{page}/{}/{}", self.kind.as_str(), encode_path(&self.name));
        if !path.is_empty() {
            url.push('/');
            url.push_str(&encode_path(path));
        }
        url
    }
}
