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
use platform_resources::Purpose;
use storage_node_api::blob::UploadError;
use storage_node_api::content::PutError;
use tokio::sync::oneshot;
use tracing::Instrument;

use crate::CacheError;
use crate::cache::{Entry, PackCache, Quarantine};
use crate::pack_store::{DurablePack, PackStore, PackUpload, StoreError};
use crate::storage_repository::Pusher;

/// The bytes of a pack between two checks of the disk budget.
const ROOM_STEP: u64 = 4 << 20;

/// One push into the storage tier.
#[derive(Debug)]
pub(crate) struct StoragePush {
    pub(super) context: PushContext,
    pub(super) upload: UploadState,
    quarantine: Quarantine,
    /// The bytes of the pack so far.
    received: u64,
}

/// The destination of a push and the pusher's authorization.
#[derive(Debug)]
pub(crate) struct PushContext {
    pub(crate) cache: Arc<PackCache>,
    pub(crate) entry: Arc<Entry>,
    pub(crate) pusher: Pusher,
    /// The newest version of the refs that the push was validated against.
    pub(crate) seen_version: Arc<AtomicU64>,
}

/// The state of the upload that runs while the pack is received.
#[derive(Debug)]
pub(super) enum UploadState {
    /// No bytes have been received.
    NotStarted,
    /// All bytes received so far were passed to the upload.
    Uploading(Box<PackUpload>),
    /// The pack is complete. It and its index become durable while its objects are checked.
    Finishing(Finishing),
    /// The upload failed. The pack is stored from quarantine later.
    Abandoned,
}

/// A complete pack that is being made durable.
#[derive(Debug)]
pub(super) struct Finishing {
    pub(super) checksum: ObjectId,
    pub(super) stored: oneshot::Receiver<Result<DurablePack, StoreError>>,
}

impl PushContext {
    pub(super) fn seen_version(&self) -> u64 {
        self.seen_version.load(Ordering::Relaxed)
    }

    pub(super) fn pack_store(&self) -> PackStore {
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
        seen_version: Arc<AtomicU64>,
    ) -> Self {
        let context = PushContext {
            cache,
            entry,
            pusher,
            seen_version,
        };
        Self {
            context,
            upload: UploadState::NotStarted,
            quarantine,
            received: 0,
        }
    }

    /// Forwards received bytes to storage. A failed upload is repeated at commit time, except that
    /// full storage fails the push immediately.
    async fn forward(&mut self, bytes: Bytes) -> Result<(), UploadError> {
        if matches!(self.upload, UploadState::NotStarted) {
            self.upload = match self.context.pack_store().begin().await {
                Ok(upload) => UploadState::Uploading(Box::new(upload)),
                Err(error) => {
                    tracing::debug!(%error, "cannot stream a pushed pack to storage");
                    UploadState::Abandoned
                }
            };
        }
        let UploadState::Uploading(active) = &mut self.upload else {
            return Ok(());
        };
        match active.upload.push(bytes).await {
            Err(UploadError::Put(PutError::Full)) => Err(PutError::Full.into()),
            Err(error) => {
                tracing::debug!(%error, "cannot stream a pushed pack to storage");
                self.upload = UploadState::Abandoned;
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
        let (before, cache) = (self.received, &self.context.cache);
        self.received += bytes.len() as u64;
        if before / ROOM_STEP != self.received / ROOM_STEP
            && let Err(CacheError::Full(_)) = cache.make_room(ROOM_STEP, Purpose::Write).await
        {
            return Err(RepositoryError::Full);
        }
        self.forward(bytes).await.map_err(|_| RepositoryError::Full)
    }

    fn indexed(&mut self, pack: &ReceivedPack) {
        if pack.completed_bases > 0 || !matches!(self.upload, UploadState::Uploading(_)) {
            return;
        }
        let UploadState::Uploading(upload) = mem::replace(&mut self.upload, UploadState::Abandoned)
        else {
            return;
        };
        let (sender, stored) = oneshot::channel();
        let (pack_store, index, objects) =
            (self.context.pack_store(), pack.index.clone(), pack.objects);
        let store = async move {
            // The receiver is gone if the push was rejected.
            drop(sender.send(pack_store.store_index(*upload, &index, objects).await));
        };
        let tasks = &self.context.cache.runtime.tasks;
        tasks.spawn("store a pushed pack", Box::pin(store.in_current_span()));
        self.upload = UploadState::Finishing(Finishing {
            checksum: pack.checksum,
            stored,
        });
    }

    async fn commit(self: Box<Self>, push: Push) -> Result<Vec<RefOutcome>, CommitError> {
        // Keep the quarantine directory until the commit has finished.
        let Self {
            context,
            upload,
            quarantine: _quarantine,
            ..
        } = *self;
        context.check_and_commit(push, upload).await
    }
}

/// Wraps an error that left the repository unchanged.
pub(super) fn not_stored(error: impl Error + Send + Sync + 'static) -> CommitError {
    if let Some(StoreError::Upload(UploadError::Put(PutError::Full))) =
        (&error as &dyn Error).downcast_ref()
    {
        return CommitError::Full;
    }
    CommitError::NotStored {
        source: Box::new(error),
    }
}
