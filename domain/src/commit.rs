//! Commands to the repositories' groups, with retries that cannot apply twice.

use std::sync::Arc;

use runtime::Runtime;
use storage_node_api::order::{
    Command, Committed, ProposeError, ReadError, Refusal, Reply, Request,
};
use storage_node_api::{DedupDomain, Effect, RequestId, Retry, Slot, Storage};

use crate::Failure;
use crate::limits::WRITE_PATIENCE;

/// Why a command did not take effect, or may not have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommitError {
    /// No result came.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// The group refused it; nothing changed.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl CommitError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Propose(error) if error.effect() == Effect::Unknown => Failure::Uncertain,
            Self::Propose(ProposeError::Full) => Failure::Full,
            Self::Propose(ProposeError::TooLarge { .. }) => Failure::Internal,
            Self::Propose(ProposeError::Overloaded { .. }) => Failure::Overloaded,
            Self::Propose(_) | Self::Refused(Refusal::SessionExpired) => Failure::Unavailable,
            Self::Refused(Refusal::NoRepository(_)) => Failure::NotFound,
            Self::Refused(Refusal::OtherHash) => Failure::Invalid,
            Self::Refused(
                Refusal::RepositorySealed(_)
                | Refusal::RepositoryExists(_)
                | Refusal::TooManyPacks(_),
            ) => Failure::Conflict,
            Self::Refused(_) => Failure::Internal,
        }
    }
}

/// Proposes commands.
#[derive(Clone, Debug)]
pub struct Commits {
    storage: Arc<dyn Storage>,
    runtime: Runtime,
}

impl Commits {
    /// Proposals to this storage.
    pub fn new(storage: Arc<dyn Storage>, runtime: Runtime) -> Self {
        Self { storage, runtime }
    }

    /// A slot for something new in a domain, in a group that votes where the domain wants it.
    pub(crate) async fn slot_for(&self, domain: DedupDomain) -> Result<Slot, ReadError> {
        let map = self.storage.map().await?;
        Ok(map.slot_for(domain, &*self.runtime.random))
    }

    /// Commits a command under a new id. What may succeed later, and what may
    /// have happened, is proposed again under the same id for
    /// [`WRITE_PATIENCE`].
    pub async fn commit(&self, slot: Slot, command: Command) -> Result<Committed, CommitError> {
        let id = RequestId::random(&*self.runtime.random);
        self.commit_as(id, slot, command).await
    }

    /// The same under an id that the caller has drawn, and that the command's events will name.
    pub async fn commit_as(
        &self,
        id: RequestId,
        slot: Slot,
        command: Command,
    ) -> Result<Committed, CommitError> {
        let request = Request {
            id,
            time: self.runtime.clock.now(),
            command,
        };
        let clock = &self.runtime.clock;
        let deadline = clock.monotonic() + WRITE_PATIENCE;
        let mut unknown = None;
        loop {
            let error = match self.storage.propose(slot, request.clone()).await {
                Ok(Committed {
                    reply: Reply::Refused(refusal),
                    ..
                }) => {
                    return Err(refusal.into());
                }
                Ok(committed) => return Ok(committed),
                Err(error) => error,
            };
            // After one attempt that may have its effect, no failure says that there is none.
            if error.effect() == Effect::Unknown {
                unknown = Some(error.clone());
            }
            match error.retry() {
                Retry::After(delay) if clock.monotonic() + delay <= deadline => {
                    clock.sleep(delay).await;
                }
                _ => return Err(unknown.unwrap_or(error).into()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use storage_node_api::order::{Command, ProposeError};
    use storage_node_api::{Effect, Slot, UploadId};

    use super::CommitError;
    use crate::testing::faulty_forge;

    #[tokio::test]
    async fn what_may_have_happened_is_not_denied_by_a_later_failure() {
        let (forge, clock, faulty) = faulty_forge().await;
        let commits = &forge.repositories.commits;
        faulty.lose_answers(1);
        faulty.allow_writes(1);
        let command = Command::Unstage(UploadId([1; 16]));
        let time = async {
            loop {
                clock.advance(Duration::from_millis(100));
                tokio::task::yield_now().await;
            }
        };
        let failed = tokio::select! {
            done = commits.commit(Slot(0), command) => done.unwrap_err(),
            () = time => unreachable!("time does not end"),
        };
        let is_unknown = |error: &ProposeError| error.effect() == Effect::Unknown;
        assert!(matches!(&failed, CommitError::Propose(error) if is_unknown(error)));
    }
}
