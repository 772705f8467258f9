//! Packs that are served while they are still downloading.

use std::path::PathBuf;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt};
use git_pack::ArrivingPack;
use storage_node_api::repository::Pack;
use tokio::sync::watch;
use tracing::Instrument;

use super::download::ActiveDownload;
use super::{CacheError, Entry, PackCache};
use crate::error_chain;
use crate::limits::CONCURRENT_PACK_DOWNLOADS;

/// The status of a background download: `None` while it runs, then whether it succeeded.
#[derive(Clone, Debug)]
pub(super) struct DownloadStatus(watch::Receiver<Option<bool>>);

impl DownloadStatus {
    pub(super) fn is_complete(&self) -> bool {
        *self.0.borrow() == Some(true)
    }

    pub(super) fn has_failed(&self) -> bool {
        let status = *self.0.borrow();
        match status {
            Some(succeeded) => !succeeded,
            // The download task is gone.
            None => self.0.has_changed().is_err(),
        }
    }

    /// Waits for the download to end and returns whether it succeeded.
    pub(super) async fn wait(&mut self) -> bool {
        let ended = self.0.wait_for(Option::is_some).await;
        ended.is_ok_and(|status| *status == Some(true))
    }
}

/// A pack whose index and first bytes are on disk.
#[derive(Debug)]
pub(super) struct PartialPack {
    download: ActiveDownload,
    pack: Pack,
    target: PathBuf,
    index_bytes: u64,
}

impl PartialPack {
    pub(super) const fn new(
        download: ActiveDownload,
        pack: Pack,
        target: PathBuf,
        index_bytes: u64,
    ) -> Self {
        Self {
            download,
            pack,
            target,
            index_bytes,
        }
    }

    /// Describes the pack so that it can be opened before it is complete.
    pub(super) fn pack(&self) -> ArrivingPack {
        ArrivingPack {
            path: self.target.clone(),
            bytes: self.download.path().to_owned(),
            arrival: Arc::clone(self.download.arrival()),
        }
    }
}

impl PackCache {
    /// Downloads the rest of the packs, largest first, in a task that outlives the request.
    pub(super) fn finish_in_background(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        mut packs: Vec<PartialPack>,
    ) -> DownloadStatus {
        packs.sort_by_key(|partial| std::cmp::Reverse(partial.pack.bytes));
        let (sender, receiver) = watch::channel(None);
        let (cache, entry) = (Arc::clone(self), Arc::clone(entry));
        let fetch = async move {
            let downloads = stream::iter(packs).map(|partial| cache.finish_served(&entry, partial));
            let results: Vec<bool> = downloads
                .buffer_unordered(CONCURRENT_PACK_DOWNLOADS)
                .collect()
                .await;
            // All receivers may be gone.
            let _ = sender.send(Some(results.into_iter().all(|succeeded| succeeded)));
            drop(entry);
            cache.evict().await;
        };
        self.runtime
            .tasks
            .spawn("fetch packs", Box::pin(fetch.in_current_span()));
        DownloadStatus(receiver)
    }

    /// Downloads the rest of a pack.
    pub(super) async fn finish_partial(
        &self,
        entry: &Entry,
        partial: PartialPack,
    ) -> Result<(), CacheError> {
        let PartialPack {
            download,
            pack,
            target,
            index_bytes,
        } = partial;
        let bytes = self.finish_download(entry, download, &target).await?;
        self.metrics.fetched.inc();
        self.record_pack(entry.id, &pack, bytes + index_bytes);
        Ok(())
    }

    /// Finishes the download of a pack that is being served, and returns whether it succeeded.
    async fn finish_served(&self, entry: &Entry, partial: PartialPack) -> bool {
        match self.finish_partial(entry, partial).await {
            Ok(()) => true,
            Err(CacheError::ShuttingDown) => false,
            Err(error) => {
                tracing::warn!(
                    repo.id = %entry.id,
                    error = %error_chain(&error),
                    "download of a pack that is being served failed; the next request retries it"
                );
                false
            }
        }
    }
}
