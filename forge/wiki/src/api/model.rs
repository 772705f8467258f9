//! Response bodies.

use frontend_core::time::rfc3339_at;
use frontend_markup::text::decode_labelled;
use git_pack::Signature;
use serde::Serialize;
use utoipa::ToSchema;

use crate::context::Context;
use crate::index::Page;
use crate::name::slug;
use crate::wiki::Revision;

/// The author or committer of a wiki commit.
#[derive(Debug, Serialize, ToSchema)]
struct WikiCommitUser {
    name: String,
    email: String,
    date: String,
}

/// A commit of a wiki.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct WikiCommit {
    sha: String,
    author: WikiCommitUser,
    /// Gitea spells it so.
    commiter: WikiCommitUser,
    message: String,
}

impl From<Revision> for WikiCommit {
    fn from(Revision { id, commit }: Revision) -> Self {
        let text = |bytes: &[u8]| decode_labelled(bytes, commit.encoding.as_deref()).to_string();
        let user = |signature: &Signature| WikiCommitUser {
            name: text(&signature.name),
            email: text(&signature.email),
            date: rfc3339_at(signature.time, 0),
        };
        Self {
            sha: id.to_string(),
            author: user(&commit.author),
            commiter: user(&commit.committer),
            message: text(&commit.message),
        }
    }
}

/// A page of a wiki page's history.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct WikiCommitList {
    pub(super) commits: Vec<WikiCommit>,
    /// The number of commits on all pages.
    pub(super) count: u64,
}

/// A wiki page without its content.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct WikiPageMetaData {
    title: String,
    html_url: String,
    /// The page's name in addresses.
    sub_url: String,
    last_commit: Option<WikiCommit>,
}

impl WikiPageMetaData {
    pub(super) fn new<P>(context: &Context<P>, page: &Page, last: Option<Revision>) -> Self {
        Self {
            title: page.title.clone(),
            html_url: format!("{}{}", context.base.as_str(), context.path(&page.title)),
            sub_url: slug(&page.title),
            last_commit: last.map(WikiCommit::from),
        }
    }
}

/// A wiki page.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct WikiPage {
    #[serde(flatten)]
    pub(super) metadata: WikiPageMetaData,
    pub(super) content_base64: String,
    /// The page's blob id, which an edit can send back to detect conflicts. Gitea has no such field.
    pub(super) sha: String,
    pub(super) commit_count: u64,
    /// The content of `_Sidebar`, in Base64.
    pub(super) sidebar: String,
    /// The content of `_Footer`, in Base64.
    pub(super) footer: String,
}
