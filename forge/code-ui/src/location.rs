//! The ref and path that a page URL names.

use domain::Repository;
use frontend_content::{RefKind, Revision, RevisionError, short_id};
use frontend_core::request::encode_path;
use frontend_markup::markdown::RepositoryLinks;
use git_id::ObjectId;
use git_store::View;

/// A path at a branch, tag or commit of a repository.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Location {
    /// The addresses of the repository and the revision.
    pub links: RepositoryLinks,
    /// Whether the revision is a branch, a tag or a commit.
    pub kind: RefKind,
    /// The short name of the branch or tag, or the commit id.
    pub name: String,
    /// An unambiguous name, for URLs without a kind.
    pub revision: String,
    /// The commit.
    pub tip: ObjectId,
    /// The path from the root, without empty segments.
    pub path: String,
}

impl Location {
    /// Resolves `branch/{name}/{path}`, `tag/{name}/{path}`, `commit/{id}/{path}` or just
    /// `{revision}/{path}`.
    #[boxed::future]
    pub async fn find(view: &View, repo: &Repository, text: &str) -> Result<Self, RevisionError> {
        let (revision, path) = match text.split_once('/') {
            Some(("branch", rest)) => Revision::split_ref(view, "refs/heads/", rest).await?,
            Some(("tag", rest)) => Revision::split_ref(view, "refs/tags/", rest).await?,
            Some(("commit", rest)) => Revision::split_id(view, rest).await?,
            _ => Revision::split(view, text).await?,
        };
        let (kind, name) = revision.page_name();
        let segments: Vec<&str> = path.split('/').filter(|name| !name.is_empty()).collect();
        Ok(Self {
            links: RepositoryLinks {
                repository: format!("/{}", repo.full_name()),
                revision: format!("{}/{}", kind.as_str(), encode_path(&name)),
            },
            kind,
            name,
            revision: revision.name,
            tip: revision.tip,
            path: segments.join("/"),
        })
    }

    /// Like [`Self::find`], but a missing branch may have been renamed. Also returns whether it was.
    #[boxed::future]
    pub async fn follow(
        view: &View,
        repo: &Repository,
        text: &str,
        links: &dyn frontend_ui::LinkSource,
    ) -> Result<(Self, bool), RevisionError> {
        let found = Self::find(view, repo, text).await;
        if matches!(found, Err(RevisionError::NotFound(_)))
            && text.len() <= frontend_content::limits::MAX_PAGE_PATH_BYTES
            && let Some(renamed) = links
                .renamed_branch(repo, text.strip_prefix("branch/").unwrap_or(text))
                .await
        {
            return Ok((
                Self::find(view, repo, &format!("branch/{renamed}")).await?,
                true,
            ));
        }
        Ok((found?, false))
    }

    /// Returns the URL of a page, such as `src` or `blame`, for a path at this ref.
    pub fn url(&self, page: &str, path: &str) -> String {
        page_url(&self.links.repository, page, &self.links.revision, path)
    }

    /// Returns the URL of another page for this path.
    pub fn url_of(&self, page: &str) -> String {
        self.url(page, &self.path)
    }

    /// Returns the URL of a page for this path that names the commit instead of the ref.
    pub fn permalink(&self, page: &str) -> String {
        commit_url(&self.links.repository, page, &self.tip, &self.path)
    }

    /// Returns the name of the ref, or the abbreviated commit id.
    pub fn label(&self) -> String {
        match self.kind {
            RefKind::Commit => short_id(&self.tip),
            RefKind::Branch | RefKind::Tag => self.name.clone(),
        }
    }
}

/// Returns the URL of a page for a path at an encoded revision, such as `branch/main`.
pub fn page_url(repository: &str, page: &str, revision: &str, path: &str) -> String {
    match path {
        "" => format!("{repository}/{page}/{revision}"),
        _ => format!("{repository}/{page}/{revision}/{}", encode_path(path)),
    }
}

/// Returns the URL of a page for a path at a commit.
pub fn commit_url(repository: &str, page: &str, commit: &ObjectId, path: &str) -> String {
    page_url(repository, page, &format!("commit/{commit}"), path)
}

/// Returns the directory of a path; empty for the root.
pub fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}
