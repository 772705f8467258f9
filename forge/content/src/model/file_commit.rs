//! The short form of a commit.

use serde::Serialize;
use utoipa::ToSchema;

use crate::model::commit::{Commit, CommitMeta, CommitUser};

/// The commit that a file change created.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FileCommit {
    url: String,
    sha: String,
    created: String,
    html_url: String,
    author: CommitUser,
    committer: CommitUser,
    parents: Vec<CommitMeta>,
    message: String,
    tree: CommitMeta,
}

impl FileCommit {
    /// Converts the full model.
    pub fn new(commit: Commit) -> Self {
        let content = commit.commit;
        Self {
            url: commit.url,
            sha: commit.sha,
            created: commit.created,
            html_url: commit.html_url,
            author: content.author,
            committer: content.committer,
            parents: commit.parents,
            message: content.message,
            tree: content.tree,
        }
    }
}
