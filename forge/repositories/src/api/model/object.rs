use frontend_content::{CommitUser, Verification};
use serde::Serialize;
use utoipa::ToSchema;

/// A page of a tree's entries.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Tree {
    pub(crate) sha: String,
    pub(crate) url: String,
    pub(crate) tree: Vec<TreeEntry>,
    pub(crate) truncated: bool,
    pub(crate) page: usize,
    pub(crate) total_count: usize,
}

/// An entry of a tree.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct TreeEntry {
    pub(crate) path: String,
    /// The file mode, as six octal digits.
    pub(crate) mode: String,
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
    pub(crate) size: u64,
    pub(crate) sha: String,
    pub(crate) url: String,
}

/// A blob.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Blob {
    /// The content in base64; null if the blob is too large.
    pub(crate) content: Option<String>,
    pub(crate) encoding: Option<&'static str>,
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) size: u64,
}

/// A ref.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Reference {
    #[serde(rename = "ref")]
    pub(crate) name: String,
    pub(crate) url: String,
    pub(crate) object: GitObject,
}

/// The object that a ref or tag points to.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct GitObject {
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
    pub(crate) sha: String,
    pub(crate) url: String,
}

/// An annotated tag object.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AnnotatedTag {
    pub(crate) tag: String,
    pub(crate) sha: String,
    pub(crate) url: String,
    pub(crate) message: String,
    pub(crate) tagger: CommitUser,
    pub(crate) object: GitObject,
    pub(crate) verification: Verification,
}
