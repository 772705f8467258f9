//! Storing a download. The clients and the storage tier each read its spool at their own pace.

use std::sync::Arc;

use bytes::Bytes;
use chunking::Hashes;
use domain::Viewer;
use domain::accounts::Owner;
use domain::quotas::{QuotaError, QuotaKind};
use platform_blobs::limits::SPOOL_MEMORY_BYTES;
use platform_blobs::{ChunkWriter, Expected, Reference, Spool};
use platform_resources::{DiskFull, Purpose};
use tokio::sync::watch;

use crate::cache::REFERENCE_KIND;
use crate::fetch::Read;
use crate::flight::{Mode, cancelled};
use crate::limits::{BUFFERED_BYTES, EVICTED_BYTES};
use crate::{Cached, UpstreamError};

/// The state of a download.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    /// The bytes in the spool.
    pub(crate) written: u64,
    /// The verified entry or the failure, once the clients need not wait any longer.
    pub(crate) end: Option<Result<Arc<Cached>, UpstreamError>>,
    verified: Option<Arc<(Cached, Hashes)>>,
}

/// A client's view of a download.
#[derive(Clone)]
pub(crate) struct SpoolReader {
    pub(crate) bytes: Arc<Spool>,
    pub(crate) progress: watch::Receiver<Progress>,
}

/// The owner to charge, or the reason why the content cannot be cached.
type Admitted = Result<Owner, UpstreamError>;

/// One download on its way into the cache.
pub(crate) struct Fill<'a> {
    read: &'a Read,
    spool: Arc<Spool>,
    purpose: Purpose,
    progress: watch::Sender<Progress>,
    /// The bytes that were passed to the storage tier; `None` once storing has ended.
    passed: watch::Sender<Option<u64>>,
}

impl<'a> Fill<'a> {
    pub(crate) fn new(read: &'a Read, mode: Mode) -> Self {
        Self {
            read,
            spool: Spool::new(
                &read.upstreams.registry.state.forge.blobs,
                read.remote.scope.domain,
            ),
            // A stream can be relayed without a spool, so it leaves the disk's reserve alone.
            purpose: if mode == Mode::Stream {
                Purpose::Write
            } else {
                Purpose::Read
            },
            progress: watch::Sender::default(),
            passed: watch::Sender::new(Some(0)),
        }
    }

    pub(crate) fn reader(&self) -> SpoolReader {
        SpoolReader {
            bytes: Arc::clone(&self.spool),
            progress: self.progress.subscribe(),
        }
    }

    /// Checks the owner's quota and the free space. Fails if the content could not even be spooled.
    #[boxed::future]
    pub(crate) async fn admit(&self, length: Option<u64>) -> Result<Admitted, UpstreamError> {
        let (upstreams, bytes) = (&self.read.upstreams, length.unwrap_or(0));
        let state = &upstreams.registry.state;
        let found = state
            .forge
            .organizations
            .follow_namespace_even_hidden(&Viewer::Anonymous, &self.read.remote.owner);
        let owner = found.await?.ok_or(UpstreamError::NotFound)?.owner;
        let admitted = match state
            .forge
            .quotas
            .check(&owner, QuotaKind::Packages, bytes)
            .await
        {
            Ok(()) => state
                .space
                .check_cache(bytes)
                .map(|()| owner)
                .map_err(Into::into),
            Err(error @ QuotaError::Exceeded { limit, .. }) => {
                if bytes <= limit {
                    upstreams
                        .request_eviction(owner.id, bytes.max(limit / 20))
                        .await?;
                }
                Err(error.into())
            }
            Err(error) => return Err(error.into()),
        };
        let is_large =
            admitted.is_err() && bytes > SPOOL_MEMORY_BYTES && self.purpose == Purpose::Write;
        match is_large
            && !state
                .config
                .disk
                .has_room(bytes.saturating_mul(2), self.purpose)
        {
            true => Err(DiskFull.into()),
            false => Ok(admitted),
        }
    }

    /// Adds bytes. If the spool has no room, the download goes on at the pace of storing.
    pub(crate) async fn append(&self, chunk: Bytes) -> Result<(), UpstreamError> {
        let (written, length) = (self.progress.borrow().written, chunk.len() as u64);
        if written == 0 {
            self.spool.append_in_memory(chunk);
        } else if !self.spool.append(chunk.clone(), self.purpose).await {
            let mut passed = self.passed.subscribe();
            let caught_up = passed
                .wait_for(|it| it.is_none_or(|passed| passed == written))
                .await;
            caught_up.ok().and_then(|it| *it).ok_or(DiskFull)?;
            self.spool.append_in_memory(chunk);
        }
        self.progress.send_modify(|it| it.written += length);
        Ok(())
    }

    /// Lets storing finish, and returns the entry in a form that is readable until then.
    pub(crate) fn verified(&self, mut entry: Cached, hashes: Hashes) -> Cached {
        self.progress
            .send_modify(|it| it.verified = Some(Arc::new((entry.clone(), hashes))));
        let blobs = &self.read.upstreams.registry.state.forge.blobs;
        entry.unstaged = Some(Arc::new(blobs.open_spooled(entry.blob, &self.spool)));
        entry
    }

    pub(crate) fn finish(&self, end: Result<Cached, UpstreamError>) {
        self.progress
            .send_modify(|it| it.end = Some(end.map(Arc::new)));
    }

    /// Stores the bytes as they arrive, and records the entry once it is verified. It replaces `cached`.
    pub(crate) async fn store(
        &self,
        admitted: Admitted,
        is_file: bool,
        cached: Option<&Cached>,
    ) -> Result<(), UpstreamError> {
        let stored = async { Box::pin(self.write(&admitted?, is_file, cached)).await }.await;
        self.passed.send_replace(None);
        stored
    }

    async fn write(
        &self,
        owner: &Owner,
        is_file: bool,
        cached: Option<&Cached>,
    ) -> Result<(), UpstreamError> {
        let (read, forge) = (self.read, &self.read.upstreams.registry.state.forge);
        let options = read.remote.scope.write_options(u64::MAX);
        let mut writer = ChunkWriter::new(&forge.blobs, &options, &Expected::default()).await?;
        let (mut progress, mut offset) = (self.progress.subscribe(), 0);
        let verified = loop {
            let next = progress.wait_for(|it| it.written > offset || it.verified.is_some());
            let Progress {
                written, verified, ..
            } = next.await.map_err(|_| cancelled())?.clone();
            if let Some(verified) = verified.filter(|_| offset == written) {
                break verified;
            }
            let bytes = self.spool.read(offset..written).await?;
            offset += bytes.len() as u64;
            read.upstreams
                .registry
                .state
                .space
                .take_for_cache(bytes.len() as u64)?;
            self.spool.release(writer.write(bytes).await?);
            self.passed.send_replace(Some(offset));
        };
        let (entry, content) = (&verified.0, writer.finish(verified.1).await?);
        if offset > BUFFERED_BYTES {
            self.spool.release(content.chunks());
        }
        if cached.is_none_or(|old| old.blob.digest != entry.blob.digest) {
            forge
                .quotas
                .charge(owner, QuotaKind::Packages, offset)
                .await?;
        }
        let staged = forge.blobs.stage(&content).await?;
        let is_evictable = is_file && offset >= EVICTED_BYTES;
        let mut batch = read.upstreams.entry_batch(
            &read.remote.scope,
            &read.key,
            entry,
            Some(read.url.as_str()),
            is_evictable,
        );
        batch.extend(read.record_statement());
        forge
            .blobs
            .commit(&staged, &Reference::new(REFERENCE_KIND, read.id()), batch)
            .await?;
        Ok(())
    }
}
