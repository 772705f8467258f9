use std::path::PathBuf;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt};
use git_pack::ArrivingPack;
use storage_node_api::repository::Pack;
use tokio::sync::watch;

use super::download::Coming;
use super::{CacheError, Entry, PackCache};
use crate::error_chain;
use crate::limits::PACKS_FETCHED;

/// Whether packs that are read while they are fetched have come whole.
#[derive(Clone, Debug)]
pub(super) struct Arriving(watch::Receiver<Option<bool>>);

impl Arriving {
    pub(super) fn is_there(&self) -> bool {
        *self.0.borrow() == Some(true)
    }

    pub(super) fn has_failed(&self) -> bool {
        let came = *self.0.borrow();
        match came {
            Some(came) => !came,
            // Whoever fetched them is gone.
            None => self.0.has_changed().is_err(),
        }
    }

    /// Waits for the end; whether they have come.
    pub(super) async fn has_arrived(&mut self) -> bool {
        let ended = self.0.wait_for(Option::is_some).await;
        ended.is_ok_and(|came| *came == Some(true))
    }
}

/// A pack whose first bytes are here and whose index is.
#[derive(Debug)]
pub(super) struct Early {
    coming: Coming,
    pack: Pack,
    target: PathBuf,
    index_bytes: u64,
}

impl Early {
    pub(super) const fn new(coming: Coming, pack: Pack, target: PathBuf, index_bytes: u64) -> Self {
        Self {
            coming,
            pack,
            target,
            index_bytes,
        }
    }

    /// How it can be opened already.
    pub(super) fn pack(&self) -> ArrivingPack {
        ArrivingPack {
            path: self.target.clone(),
            bytes: self.coming.path().to_owned(),
            arrival: Arc::clone(self.coming.arrival()),
        }
    }
}

impl PackCache {
    /// Fetches the rest of some packs, the longest first, however long those take who asked for them.
    pub(super) fn fetch_rest(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        mut early: Vec<Early>,
    ) -> Arriving {
        early.sort_by_key(|early| std::cmp::Reverse(early.pack.bytes));
        let (truncate_lossy, arriving) = watch::channel(None);
        let (cache, entry) = (Arc::clone(self), Arc::clone(entry));
        let fetch = async move {
            let rest = stream::iter(early).map(|early| cache.fetch_one(&entry, early));
            let came: Vec<bool> = rest.buffer_unordered(PACKS_FETCHED).collect().await;
            // Nobody may be waiting any more.
            let _heard = truncate_lossy.send(Some(came.into_iter().all(|came| came)));
            drop(entry);
            cache.evict().await;
        };
        self.runtime.tasks.spawn("fetch packs", Box::pin(fetch));
        Arriving(arriving)
    }

    /// Whether the pack came whole.
    async fn fetch_one(&self, entry: &Entry, early: Early) -> bool {
        let Early {
            coming,
            pack,
            target,
            index_bytes,
        } = early;
        match self.end_download(coming, &target).await {
            Ok(bytes) => {
                self.metrics.fetched.inc();
                self.note(entry.id, &pack, bytes + index_bytes);
                true
            }
            Err(CacheError::ShuttingDown) => false,
            Err(error) => {
                tracing::warn!(
                    repo.id = %entry.id,
                    error = %error_chain(&error),
                    "a pack that is being read did not arrive whole; it is fetched again when it is asked for"
                );
                false
            }
        }
    }
}
