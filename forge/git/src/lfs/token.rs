//! Short-lived HTTP credentials for clients that authenticated over SSH.

use domain::permissions::{Means, Subject};
use domain::{DbError, RepositoryKey, Viewer};
use frontend_ssh::Operation;
use http::{HeaderMap, header};
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::GitState;
use crate::limits::LFS_GRANT_LIFE;
use frontend_core::auth::Proof;
use frontend_core::request::Peer;
use frontend_core::signed_token::{Purpose, SigningKey};

/// The `Authorization` scheme of grants.
const SCHEME: &str = "LFS";

/// A signed token for one repository and operation. Permissions are checked again on each use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Grant {
    repository: i64,
    upload: bool,
    proof: Proof,
}

impl Grant {
    /// Creates a grant, if the viewer authenticated with an SSH key or certificate.
    pub(crate) fn new(
        viewer: &Viewer,
        repository: RepositoryKey,
        operation: Operation,
    ) -> Option<Self> {
        let came_over_ssh = matches!(viewer.means()?, Means::Key(_) | Means::Certificate { .. });
        came_over_ssh.then(|| Self {
            repository: repository.0,
            upload: operation == Operation::Upload,
            proof: Proof::of(viewer),
        })
    }

    /// Returns the value of the `Authorization` header.
    pub(crate) async fn header(&self, state: &GitState) -> Result<String, DbError> {
        let life = u64::try_from(LFS_GRANT_LIFE.as_millis()).unwrap_or(u64::MAX);
        let until = state.runtime.clock.now().millis().saturating_add(life);
        let key = SigningKey::of(state, Purpose::Lfs).await?;
        Ok(format!("{SCHEME} {}", key.sign(self, Timestamp(until))))
    }

    /// Returns a request's grant, if it has a valid, unexpired one.
    pub(super) async fn of(headers: &HeaderMap, state: &GitState) -> Result<Option<Self>, DbError> {
        let Some(text) = grant_text(headers) else {
            return Ok(None);
        };
        let key = SigningKey::of(state, Purpose::Lfs).await?;
        Ok(key.verify(text, state.runtime.clock.now()))
    }

    /// Returns whether a request has a grant, valid or not.
    pub(super) fn is_in(headers: &HeaderMap) -> bool {
        grant_text(headers).is_some()
    }

    /// Returns whether the grant is for this repository and operation.
    pub(super) fn covers(&self, repository: RepositoryKey, operation: Operation) -> bool {
        self.repository == repository.0 && (self.upload || operation == Operation::Download)
    }

    /// Returns the account that the grant names, if it names one.
    pub(super) fn subject(&self) -> Subject<'static> {
        self.proof.subject()
    }

    /// Returns the grant's holder, with current permissions.
    pub(super) async fn viewer(&self, state: &GitState, peer: Peer) -> Result<Viewer, DbError> {
        self.proof.viewer(state, peer).await
    }
}

fn grant_text(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, rest) = value.split_once(' ')?;
    (scheme == SCHEME).then_some(rest)
}
