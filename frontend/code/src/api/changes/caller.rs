use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Action, Repository, Viewer};
use http::StatusCode;
use http::request::Parts;

use frontend_core::AppState;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::{BaseUrl, Peer, RequestId};
use git_store::CommitWriter;

/// Who asks for a change.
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
        let noted = extensions
            .get::<Viewer>()
            .zip(extensions.get::<RequestId>());
        let (viewer, request) = noted.ok_or_else(|| {
            let message = "the server did not find out who asks";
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
    /// The repository to change, if the caller may.
    pub(super) async fn writer(
        &self,
        state: &Arc<AppState>,
        owner: &str,
        name: &str,
    ) -> Result<CommitWriter, ApiError> {
        let row = lookup::repository(state, &self.viewer, Action::Write, owner, name).await?;
        Ok(self.writer_for(state, row))
    }

    /// The same for a repository that the caller may write to.
    pub(crate) fn writer_for(&self, state: &Arc<AppState>, row: Repository) -> CommitWriter {
        state.commit_writer(self.viewer.clone(), row, self.peer, self.request)
    }
}
