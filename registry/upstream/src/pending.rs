//! Cache entries that are served without a row: while a remote frontend records them, or when there is no room.

use std::collections::HashMap;
use std::sync::{Arc, MutexGuard, PoisonError};

use bytes::Bytes;
use chunking::{BlobId, DigestSet, Digests};
use futures_util::TryStreamExt;
use futures_util::stream::BoxStream;
use platform_blobs::{Blob, BlobError, Spool};
use platform_db::{Failure, Statement};
use platform_resources::{DiskFull, Purpose};

use crate::limits::{MAX_FLIGHTS, RELAY_PERIOD};
use crate::{CacheScope, Cached, UpstreamError, Upstreams};

/// Keeps an entry visible to this frontend until it is dropped.
pub(crate) struct Pending {
    upstreams: Arc<Upstreams>,
    id: String,
}

impl Drop for Pending {
    fn drop(&mut self) {
        self.upstreams.pending().remove(&self.id);
        self.upstreams.pending_ended.notify_waiters();
    }
}

impl Upstreams {
    /// Makes a readable entry visible. Returns `None` if clients must wait for its row instead.
    pub(crate) fn publish_early(self: &Arc<Self>, id: String, entry: &Cached) -> Option<Pending> {
        self.registry
            .state
            .reads
            .is_remote()
            .then(|| self.publish(id, entry))?
    }

    /// Keeps content that could not be cached available for the request's next steps, and for other clients.
    pub(crate) fn keep_relayed(self: &Arc<Self>, id: String, entry: &Cached) {
        self.recent.remove(&id);
        let (runtime, held) = (
            &self.registry.state.runtime,
            (self.publish(id, entry), entry.clone()),
        );
        let end = runtime.clock.sleep(RELAY_PERIOD);
        let hold = async move {
            end.await;
            drop(held);
        };
        runtime.tasks.spawn("relayed content", Box::pin(hold));
    }

    /// Like [`cache_stream`](Self::cache_stream) without room. The content stays readable on this frontend for a short
    /// time, and while the entry is held.
    #[boxed::future]
    pub async fn relay_stream(
        self: &Arc<Self>,
        scope: &CacheScope,
        key: &str,
        mut body: BoxStream<'_, Result<Bytes, BlobError>>,
    ) -> Result<Cached, UpstreamError> {
        let blobs = &self.registry.state.forge.blobs;
        let (spool, mut size) = (Spool::new(blobs, scope.domain), 0);
        let mut hasher = blobs.hasher(Digests::new(DigestSet::SHA256));
        while let Some(bytes) = body.try_next().await? {
            size += bytes.len() as u64;
            hasher.update(bytes.clone()).await?;
            if !spool.append(bytes, Purpose::Read).await {
                return Err(UpstreamError::Other(Failure::Full, DiskFull.to_string()));
            }
        }
        let hashes = hasher.into_state().await?.finish();
        let digest = BlobId::from_bytes(hashes.sha256.unwrap_or_default());
        let blob = Blob::new(scope.domain, digest, size);
        let entry = Cached {
            unstaged: Some(Arc::new(blobs.open_spooled(blob, &spool))),
            ..Cached::new(blob, &hashes, scope, self.registry.db.now())
        };
        self.keep_relayed(scope.entry_id(key), &entry);
        Ok(entry)
    }

    fn publish(self: &Arc<Self>, id: String, entry: &Cached) -> Option<Pending> {
        let mut pending = self.pending();
        (pending.len() < MAX_FLIGHTS && !pending.contains_key(&id)).then(|| {
            pending.insert(id.clone(), entry.clone());
            Pending {
                upstreams: Arc::clone(self),
                id,
            }
        })
    }

    /// Writes a row about an entry in the background, after the entry's own. A purge that finds it then finds both.
    pub(crate) fn record_after(self: &Arc<Self>, id: String, statement: Statement) {
        let upstreams = Arc::clone(self);
        let task = async move {
            let mut ended = upstreams.pending_ended.notified();
            while upstreams.pending().contains_key(&id) {
                ended.await;
                ended = upstreams.pending_ended.notified();
            }
            if let Err(error) = upstreams.registry.db.execute(statement).await {
                tracing::warn!(%error, "the version of a cached file was not recorded");
            }
        };
        self.registry
            .state
            .runtime
            .tasks
            .spawn("upstream version", Box::pin(task));
    }

    /// Returns whether an entry was served but is not recorded yet.
    pub fn is_recording(&self) -> bool {
        !self.pending().is_empty()
    }

    pub(crate) fn pending(&self) -> MutexGuard<'_, HashMap<String, Cached>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
