//! Server-side commits under the same admission control as pushes.

use std::any::Any;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{Repository, Viewer};
use git_store::{CommitWriteError, CommitWriter, WriteAdmission};

use crate::AppState;
use crate::admission::{Admission, Cost, Tenant};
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
        CommitWriter {
            store: Arc::clone(&self.git),
            admission: Arc::new(TenantAdmission {
                pushes: self.pushes.clone(),
                tenant: Tenant::of(&viewer, peer),
            }),
            viewer,
            repository,
            session_id: request.to_string(),
        }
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
