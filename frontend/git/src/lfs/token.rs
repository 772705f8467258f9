//! What stands for a key of SSH in requests over HTTP, for a short time.

use domain::permissions::Means;
use domain::{DbError, RepositoryKey, Viewer};
use frontend_ssh::Operation;
use http::{HeaderMap, header};
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::GitState;
use crate::limits::LFS_GRANT_LIFE;
use frontend_core::auth::Proof;
use frontend_core::signed_token::{Purpose, SigningKey};

/// The scheme of its `Authorization`, which no other credentials have.
const SCHEME: &str = "LFS";

/// Who may do what: given over SSH, shown over HTTP. The right itself is read again each time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Grant {
    repository: i64,
    upload: bool,
    proof: Proof,
}

impl Grant {
    /// What a viewer who came with a key may do; nothing for one who came otherwise.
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

    /// As it stands in `Authorization`.
    pub(crate) async fn header(&self, state: &GitState) -> Result<String, DbError> {
        let life = u64::try_from(LFS_GRANT_LIFE.as_millis()).unwrap_or(u64::MAX);
        let until = state.runtime.clock.now().millis().saturating_add(life);
        let key = SigningKey::of(state, Purpose::Lfs).await?;
        Ok(format!("{SCHEME} {}", key.sign(self, Timestamp(until))))
    }

    /// The grant of a request; nothing if it has none, or one that is forged or over.
    pub(super) async fn of(headers: &HeaderMap, state: &GitState) -> Result<Option<Self>, DbError> {
        let Some(text) = grant_text(headers) else {
            return Ok(None);
        };
        let key = SigningKey::of(state, Purpose::Lfs).await?;
        Ok(key.verify(text, state.runtime.clock.now()))
    }

    /// Whether a request shows a grant, good or not.
    pub(super) fn is_in(headers: &HeaderMap) -> bool {
        grant_text(headers).is_some()
    }

    /// Whether it is for that.
    pub(super) fn covers(&self, repository: RepositoryKey, operation: Operation) -> bool {
        self.repository == repository.0 && (self.upload || operation == Operation::Download)
    }

    /// Who shows it, with the rights of now.
    pub(super) async fn viewer(&self, state: &GitState) -> Result<Viewer, DbError> {
        self.proof.viewer(state).await
    }
}

fn grant_text(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, rest) = value.split_once(' ')?;
    (scheme == SCHEME).then_some(rest)
}
