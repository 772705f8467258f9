use std::future::Future;
use std::sync::Arc;

use axum::extract::Path;
use domain::lfs::{Begun, LfsObject, Sending};
use frontend_ssh::Operation;
use http::StatusCode;
use http::request::Parts;
use tokio::sync::oneshot;
use tracing::Instrument;

use super::LfsError;
use super::batch::parse_id;
use super::content::no_object;
use super::enter::{Entered, enter};
use super::store::Receiving;
use crate::GitState;

/// An object that someone does not send all at once.
pub(super) struct Sent {
    pub(super) entered: Entered,
    pub(super) object: LfsObject,
    pub(super) sending: Sending,
}

/// Owner and name of the repository, SHA-256 and size of the object.
pub(super) type Route = Path<(String, String, String, u64)>;

impl Sent {
    pub(super) async fn read(
        state: &GitState,
        head: &Parts,
        route: &Route,
    ) -> Result<Self, LfsError> {
        let Path((owner, name, oid, size)) = route;
        let id = parse_id(oid).ok_or_else(no_object)?;
        let entered = enter(state, head, (owner, name), Operation::Upload).await?;
        Ok(Self {
            object: LfsObject { id, size: *size },
            sending: entered.sending(id)?,
            entered,
        })
    }

    /// What came of it before.
    pub(super) async fn begun(&self, state: &GitState) -> Result<Begun, LfsError> {
        self.entered.begun(state, &[self.object.id]).await
    }

    /// Ends the object, for which what came before is not needed any more, whether it is right or
    /// is another.
    pub(super) async fn finish(
        &self,
        state: &GitState,
        receiving: Receiving,
    ) -> Result<(), LfsError> {
        let (viewer, repository) = (&self.entered.viewer, &self.entered.repository);
        let finished = receiving.finish(state, viewer, repository).await;
        let is_other = |error: &LfsError| error.status == StatusCode::UNPROCESSABLE_ENTITY;
        if finished.as_ref().err().is_none_or(is_other) {
            state.forge.lfs.forget_parts(&self.sending).await?;
        }
        finished
    }
}

/// Does something to its end, though who asked for it may leave.
pub(super) async fn to_the_end<T: Send + 'static>(
    state: &Arc<GitState>,
    work: impl Future<Output = Result<T, LfsError>> + Send + 'static,
) -> Result<T, LfsError> {
    let (done, end) = oneshot::channel();
    let working = async move {
        let _gone = done.send(work.await);
    };
    let tasks = &state.runtime.tasks;
    tasks.spawn("large file", Box::pin(working.in_current_span()));
    end.await.unwrap_or_else(|_| {
        let message = "the server is shutting down; try again";
        Err(LfsError::new(StatusCode::SERVICE_UNAVAILABLE, message))
    })
}
