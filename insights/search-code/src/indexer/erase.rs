//! Erases purged content from this frontend's index and from the shared snapshot.
//!
//! The index has only default branches, and those no longer reach the content when a purge evicts. So it is enough
//! to catch up with the branch and to leave no trace of deleted rows. Each frontend discards the snapshot after that,
//! because another one may have stored it in the meantime.

use std::sync::Arc;

use async_trait::async_trait;
use domain::{Repository, RepositoryKey};
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use platform_jobs::{JobError, Progress};

use super::schedule::Ticket;
use super::{Indexer, Result};

impl Indexer {
    async fn erase(&self, key: RepositoryKey) -> Result<()> {
        let _exclusive = self.indexing.write().await;
        let index = self.open_index().await?;
        let reader = Arc::clone(&index);
        let stored = self.blocking(move || Ok(reader.repository(key.0)?)).await?;
        if stored.is_some() {
            let has_changed = true;
            Box::pin(self.index_repository(Ticket { key, has_changed })).await?;
        }
        let _contents = self.contents.write().await;
        self.blocking(move || Ok(index.erase_deleted()?)).await
    }
}

#[async_trait]
impl ContentPurgeStep for Indexer {
    async fn holders(&self, _: &PurgedContent) -> std::result::Result<Vec<Holder>, JobError> {
        Ok(Vec::new())
    }

    async fn remove(&self, _: &PurgedContent) -> std::result::Result<Progress, JobError> {
        Ok(Progress::Done)
    }

    async fn evict(&self, repository: &Repository) -> std::result::Result<(), JobError> {
        let _publishing = self.publishing.lock().await;
        let erased = match self.config.enabled {
            true => Box::pin(self.erase(repository.key)).await,
            false => self.remove_directory().await,
        };
        self.discard_after(&erased);
        erased?;
        Ok(self.discard_snapshots().await?)
    }
}
