use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Repo, Write};
use frontend_core::request::{BaseUrl, Peer, RequestId};
use git_store::CommitWriter;
use http::StatusCode;
use http::request::Parts;

/// The client that requests a change.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
    peer: Peer,
    request: RequestId,
}

impl FromRequestParts<Arc<AppState>> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &Arc<AppState>) -> Result<Self, ApiError> {
        let extensions = &parts.extensions;
        let context = extensions
            .get::<Viewer>()
            .zip(extensions.get::<RequestId>());
        let (viewer, request) = context.ok_or_else(|| {
            let message = "the request was not authenticated";
            ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, message)
        })?;
        Ok(Self {
            viewer: viewer.clone(),
            base: BaseUrl::from_parts(parts),
            peer: Peer::of(extensions),
            request: *request,
        })
    }
}

impl Caller {
    /// Returns a writer that commits to the repository on the caller's behalf.
    pub(super) fn writer(&self, state: &AppState, repo: Repo<Write>) -> CommitWriter {
        let repo = repo.into_inner();
        state.commit_writer(self.viewer.clone(), repo, self.peer, self.request)
    }

    /// Returns a writer for a repository that the caller has just created.
    pub(crate) fn writer_for_new(&self, state: &AppState, repo: Repository) -> CommitWriter {
        state.commit_writer(self.viewer.clone(), repo, self.peer, self.request)
    }
}
