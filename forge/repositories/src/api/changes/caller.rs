use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Unit, Viewer};
use frontend_core::api::ApiError;
use frontend_core::permission::{Repo, Write};
use frontend_core::request::BaseUrl;
use frontend_core::{AppState, Committer};
use git_store::CommitWriter;
use http::request::Parts;

/// The client that requests a change.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
    committer: Committer,
}

impl FromRequestParts<Arc<AppState>> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let committer = Committer::from_request_parts(parts, state).await?;
        Ok(Self {
            viewer: committer.viewer.clone(),
            base: BaseUrl::from_parts(parts),
            committer,
        })
    }
}

impl Caller {
    /// Returns a writer that commits to the repository on the caller's behalf.
    pub(super) fn writer(&self, state: &AppState, repo: Repo<Write>) -> CommitWriter {
        self.committer.writer(state, repo.into_inner(), Unit::Code)
    }
}
