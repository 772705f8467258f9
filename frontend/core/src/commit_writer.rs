//! Server-side commits under the same admission control as pushes.

use std::any::Any;
use std::sync::Arc;

use async_trait::async_trait;
use axum::extract::FromRequestParts;
use domain::{Repository, Unit, Viewer};
use git_store::{CommitWriteError, CommitWriter, PushOrigin, WriteAdmission};
use http::request::Parts;
use http::{Extensions, StatusCode};

use crate::AppState;
use crate::admission::{Admission, Cost, Tenant};
use crate::api::ApiError;
use crate::request::{Peer, RequestId};

impl AppState {
    /// Returns a writer that commits to the repository on behalf of a request's viewer.
    pub fn commit_writer(
        &self,
        viewer: Viewer,
        repository: Repository,
        peer: Peer,
        request: RequestId,
    ) -> CommitWriter {
        self.writer(viewer, repository, peer, request.to_string())
    }

    /// Returns a writer that needs no request, as in a job. With [`PushOrigin::Server`] the viewer
    /// is only recorded as the pusher, and may be anonymous.
    pub fn writer_for(
        &self,
        viewer: Viewer,
        repository: Repository,
        origin: PushOrigin,
    ) -> CommitWriter {
        let session_id = format!("{:016x}", self.runtime.random.u64());
        CommitWriter {
            origin,
            ..self.writer(viewer, repository, Peer::of(&Extensions::new()), session_id)
        }
    }

    fn writer(
        &self,
        viewer: Viewer,
        repository: Repository,
        peer: Peer,
        session_id: String,
    ) -> CommitWriter {
        CommitWriter {
            store: Arc::clone(&self.git),
            admission: Arc::new(TenantAdmission {
                pushes: self.pushes.clone(),
                tenant: Tenant::of(&viewer, peer),
            }),
            unit: repository.git_unit(),
            viewer,
            repository,
            granted_by: None,
            origin: PushOrigin::Client,
            note: None,
            session_id,
        }
    }
}

/// The client of a request that changes a repository.
#[derive(Clone, Debug)]
pub struct Committer {
    /// The viewer.
    pub viewer: Viewer,
    /// The client's address.
    pub peer: Peer,
    request: RequestId,
}

impl Committer {
    /// Returns a writer that commits on the viewer's behalf, under the permission for `unit`.
    pub fn writer(&self, state: &AppState, repository: Repository, unit: Unit) -> CommitWriter {
        CommitWriter {
            unit,
            ..state.commit_writer(self.viewer.clone(), repository, self.peer, self.request)
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Committer {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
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
            peer: Peer::of(extensions),
            request: *request,
        })
    }
}

#[derive(Debug)]
struct TenantAdmission {
    pushes: Admission,
    tenant: Tenant,
}

#[async_trait]
impl WriteAdmission for TenantAdmission {
    async fn admit(&self, pack_bytes: u64) -> Result<Box<dyn Any + Send>, CommitWriteError> {
        let cost = Cost::of_push(Some(pack_bytes));
        match self.pushes.enter(self.tenant, cost).await {
            Ok(permit) => Ok(Box::new(permit)),
            Err(error) => Err(CommitWriteError::NotAdmitted {
                failure: error.failure(),
                message: error.to_string(),
            }),
        }
    }
}
