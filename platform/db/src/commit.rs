//! Commands to the storage tier's Raft groups, with retries that cannot apply twice.

use std::sync::Arc;

use runtime::Runtime;
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::order::{
    Command, Committed, ProposeError, ReadError, Refusal, Reply, Request,
};
use storage_node_api::{DedupDomain, Effect, RequestId, Retry, Slot, Storage};

use crate::{Failure, WRITE_TIMEOUT};

/// Why a command did not take effect, or may not have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommitError {
    /// The proposal got no response.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// The group refused it; nothing changed.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl CommitError {
    /// Classifies the error.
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
    /// Creates a proposer for this storage.
    pub fn new(storage: Arc<dyn Storage>, runtime: Runtime) -> Self {
        Self { storage, runtime }
    }

    /// Picks a slot for new data of a domain, in a group that satisfies the domain's placement policy.
    #[boxed::future]
    pub async fn slot_for(&self, domain: DedupDomain) -> Result<Slot, ReadError> {
        let map = self.storage.map().await?;
        Ok(map.slot_for(domain, &*self.runtime.random))
    }

    /// Commits a command under a new request id. Temporary failures and unknown outcomes are retried
    /// under the same id for [`WRITE_TIMEOUT`].
    #[boxed::future]
    pub async fn commit(&self, slot: Slot, command: Command) -> Result<Committed, CommitError> {
        let id = RequestId::random(&*self.runtime.random);
        self.commit_as(id, slot, command).await
    }

    /// Commits a command under the caller's request id, which the command's events will carry.
    #[boxed::future]
    pub async fn commit_as(
        &self,
        id: RequestId,
        slot: Slot,
        command: Command,
    ) -> Result<Committed, CommitError> {
        // As for a batch, the gate keeps the reason.
        if !crate::read_only::admits_write().await {
            let group = METADATA_GROUP;
            return Err(ProposeError::NoLeader { group }.into());
        }
        crate::residency::note_write();
        let request = Request {
            id,
            time: self.runtime.clock.now(),
            command,
        };
        let clock = &self.runtime.clock;
        let deadline = clock.monotonic() + WRITE_TIMEOUT;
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
            // Once an attempt may have been applied, a later failure must not report "no effect".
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
