use std::error::Error;
use std::mem;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use git_id::ObjectId;
use git_pack::ReceivedPack;
use git_serve::{CommitError, Push, PushSession, RefOutcome, RepositoryError};
use storage_node_api::blob::UploadError;
use storage_node_api::content::PutError;
use tokio::sync::oneshot;

use crate::cache::{Entry, PackCache, Quarantine};
use crate::pack_store::{PackStore, StoreError, Stored, Streamed};
use crate::storage_repository::Pusher;

/// One push into the storage tier.
#[derive(Debug)]
pub(crate) struct StoragePush {
    pub(super) target: Target,
    pub(super) streamed: Streaming,
    quarantine: Quarantine,
}

/// What is pushed to, and how.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) cache: Arc<PackCache>,
    pub(super) entry: Arc<Entry>,
    pub(super) pusher: Pusher,
    /// The newest version of the refs that the push was judged by.
    pub(super) seen: Arc<AtomicU64>,
}

/// What has been sent of the pack while it arrived.
#[derive(Debug)]
pub(super) enum Streaming {
    /// No byte has come.
    NotBegun,
    /// All bytes so far.
    Going(Box<Streamed>),
    /// The whole pack and its index, while the pack is checked.
    Ending(Ending),
    /// Something failed: the pack is stored from quarantine later.
    GivenUp,
}

/// A pack that is being made durable.
#[derive(Debug)]
pub(super) struct Ending {
    pub(super) checksum: ObjectId,
    pub(super) stored: oneshot::Receiver<Result<Stored, StoreError>>,
}

impl Target {
    /// By which version of the refs the push was judged.
    pub(super) fn seen(&self) -> u64 {
        self.seen.load(Ordering::Relaxed)
    }

    /// What makes packs of the repository durable.
    pub(super) fn packs(&self) -> PackStore {
        PackStore {
            cache: Arc::clone(&self.cache),
            entry: Arc::clone(&self.entry),
            threads: self.pusher.threads,
        }
    }
}

impl StoragePush {
    pub(crate) fn new(
        cache: Arc<PackCache>,
        entry: Arc<Entry>,
        pusher: Pusher,
        quarantine: Quarantine,
        seen: Arc<AtomicU64>,
    ) -> Self {
        let target = Target {
            cache,
            entry,
            pusher,
            seen,
        };
        Self {
            target,
            streamed: Streaming::NotBegun,
            quarantine,
        }
    }

    /// Sends bytes on. What fails is mended at the commit, except for a full
    /// storage, which should end the push now.
    async fn send_on(&mut self, bytes: Bytes) -> Result<(), UploadError> {
        if matches!(self.streamed, Streaming::NotBegun) {
            self.streamed = match self.target.packs().begin().await {
                Ok(streamed) => Streaming::Going(Box::new(streamed)),
                Err(error) => {
                    tracing::debug!(%error, "cannot store a pack while it arrives");
                    Streaming::GivenUp
                }
            };
        }
        let Streaming::Going(streamed) = &mut self.streamed else {
            return Ok(());
        };
        match streamed.upload.push(bytes).await {
            Err(UploadError::Put(PutError::Full)) => Err(PutError::Full.into()),
            Err(error) => {
                tracing::debug!(%error, "cannot store a pack while it arrives");
                self.streamed = Streaming::GivenUp;
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }
}

#[async_trait]
impl PushSession for StoragePush {
    fn quarantine(&self) -> &Path {
        self.quarantine.path()
    }

    async fn received(&mut self, bytes: Bytes) -> Result<(), RepositoryError> {
        self.send_on(bytes)
            .await
            .map_err(|error| RepositoryError::Unavailable {
                action: "store a pack",
                source: error.into(),
            })
    }

    fn indexed(&mut self, pack: &ReceivedPack) {
        if pack.completed_bases > 0 || !matches!(self.streamed, Streaming::Going(_)) {
            return;
        }
        let Streaming::Going(streamed) = mem::replace(&mut self.streamed, Streaming::GivenUp)
        else {
            return;
        };
        let (answer, stored) = oneshot::channel();
        let (packs, index, objects) = (self.target.packs(), pack.index.clone(), pack.objects);
        let store = async move {
            // Nobody waits for a pack that was refused.
            drop(answer.send(packs.store_index(*streamed, &index, objects).await));
        };
        let tasks = &self.target.cache.runtime.tasks;
        tasks.spawn("store a pushed pack", Box::pin(store));
        self.streamed = Streaming::Ending(Ending {
            checksum: pack.checksum,
            stored,
        });
    }

    async fn commit(self: Box<Self>, push: Push) -> Result<Vec<RefOutcome>, CommitError> {
        // The quarantine stays until all is done.
        let Self {
            target,
            streamed,
            quarantine: _quarantine,
        } = *self;
        target.check_and_commit(push, streamed).await
    }
}

/// An error after which nothing was changed.
pub(super) fn not_stored(error: impl Error + Send + Sync + 'static) -> CommitError {
    CommitError::NotStored {
        source: Box::new(error),
    }
}
