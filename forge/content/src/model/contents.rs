//! A file or directory entry.

use serde::Serialize;
use utoipa::ToSchema;

/// A file, directory, symlink or submodule.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Contents {
    pub(crate) name: String,
    pub(crate) path: String,
    pub(crate) sha: String,
    pub(crate) last_commit_sha: Option<String>,
    pub(crate) last_committer_date: Option<String>,
    pub(crate) last_author_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_commit_message: Option<String>,
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
    pub(crate) size: u64,
    pub(crate) encoding: Option<&'static str>,
    pub(crate) content: Option<String>,
    pub(crate) target: Option<String>,
    pub(crate) url: Option<String>,
    pub(crate) html_url: Option<String>,
    pub(crate) git_url: Option<String>,
    pub(crate) download_url: Option<String>,
    pub(crate) submodule_git_url: Option<String>,
    #[serde(rename = "_links")]
    pub(crate) links: ContentLinks,
    /// The SHA-256 of the LFS object, if the file is a pointer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lfs_oid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lfs_size: Option<u64>,
}

impl Contents {
    /// Returns the length of the encoded content.
    pub fn content_len(&self) -> usize {
        self.content.as_ref().map_or(0, String::len)
    }
}

/// The URLs of a `Contents`, repeated as links.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ContentLinks {
    #[serde(rename = "self")]
    pub(crate) self_url: Option<String>,
    pub(crate) git: Option<String>,
    pub(crate) html: Option<String>,
}
