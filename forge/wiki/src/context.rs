//! The extractor through which handlers reach a repository's wiki.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::Unit;
use frontend_core::api::ApiError;
use frontend_core::permission::{self, Permission, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::{AppState, Committer};
use git_id::ObjectId;
use git_store::CommitWriter;
use http::request::Parts;

use crate::error::WikiError;
use crate::index::Page;
use crate::name::slug;
use crate::wiki::Wiki;

/// A request about the wiki of a repository on which the viewer has permission `P`.
#[derive(Debug)]
pub(crate) struct Context<P> {
    pub(crate) state: Arc<AppState>,
    pub(crate) repo: Repo<P, permission::Wiki>,
    pub(crate) committer: Committer,
    pub(crate) base: BaseUrl,
}

impl<P: Permission> FromRequestParts<Arc<AppState>> for Context<P> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        Ok(Self {
            repo: Repo::from_request_parts(parts, state).await?,
            committer: Committer::from_request_parts(parts, state).await?,
            base: BaseUrl::from_parts(parts),
            state: Arc::clone(state),
        })
    }
}

impl<P> Context<P> {
    /// Opens the wiki at a commit or at its default branch. Returns `None` if there is none.
    pub(crate) async fn open(&self, commit: Option<ObjectId>) -> Result<Option<Wiki>, WikiError> {
        Wiki::open(&self.state.git, &self.repo, commit).await
    }

    /// Opens the wiki at its default branch and finds a page, which must exist.
    pub(crate) async fn open_page(&self, slug: &str) -> Result<(Wiki, Page), WikiError> {
        let wiki = self.open(None).await?;
        let page = wiki
            .as_ref()
            .and_then(|wiki| wiki.index.by_slug(slug).cloned());
        wiki.zip(page).ok_or(WikiError::NotFound)
    }

    /// Returns the path of the wiki's start page.
    pub(crate) fn root(&self) -> String {
        format!("/{}/wiki", self.repo.full_name())
    }

    /// Returns the path of the page with this title.
    pub(crate) fn path(&self, title: &str) -> String {
        format!("{}/{}", self.root(), slug(title))
    }

    pub(crate) fn writer(&self) -> CommitWriter {
        self.committer
            .writer(&self.state, self.repo.wiki(), Unit::Wiki)
    }
}
