//! The extractor through which handlers reach a repository's releases.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{AccessLevel, privileged_user};
use domain::{Repository, Unit, Viewer};
use frontend_core::api::ApiError;
use frontend_core::permission::{Permission, Releases, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::{AppState, Committer};
use git_store::CommitWriter;
use http::request::Parts;

use crate::error::ReleaseError;
use crate::release::{Release, Scope, Selector};
use crate::store::ReleaseStore;

/// A request about the releases of a repository on which the viewer has permission `P`.
#[derive(Debug)]
pub struct Context<P> {
    pub(crate) state: Arc<AppState>,
    /// The releases, from an extension of the request.
    pub store: ReleaseStore,
    /// The repository.
    pub repo: Repo<P, Releases>,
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
            store: parts
                .extensions
                .get()
                .cloned()
                .ok_or_else(ApiError::not_found)?,
            base: BaseUrl::from_parts(parts),
            state: Arc::clone(state),
        })
    }
}

impl<P> Context<P> {
    pub(crate) fn viewer(&self) -> &Viewer {
        &self.committer.viewer
    }

    /// Returns the releases that the viewer sees.
    pub fn scope(&self) -> Scope {
        Scope::of(&self.repo, self.viewer())
    }

    /// Finds a release that the viewer may see.
    pub async fn release(&self, selector: Selector<'_>) -> Result<Release, ReleaseError> {
        self.store.get(self.scope(), selector).await
    }

    /// Returns a writer that creates tags under the permission for releases.
    pub fn writer(&self) -> CommitWriter {
        let repository: &Repository = &self.repo;
        self.committer
            .writer(&self.state, repository.clone(), Unit::Releases)
    }
}

impl Scope {
    /// Returns the releases that a reader sees. Drafts are for accounts that may write releases, also
    /// with a read-only token or in an archived repository, but not with a `public-only` token.
    pub fn of(repository: &Repository, viewer: &Viewer) -> Self {
        let user = privileged_user(viewer);
        let level = user.map(|user| repository.rights_of(user).level_on(Unit::Releases));
        Scope {
            repository: repository.key,
            with_drafts: level >= Some(AccessLevel::Write),
        }
    }
}
