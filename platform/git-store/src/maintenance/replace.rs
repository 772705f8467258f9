use std::sync::Arc;

use storage_node_api::UploadId;
use storage_node_api::order::Command;
use storage_node_api::repository::{NewPack, Pack, Replacement};

use super::error::MaintenanceError;
use super::maintainer::Maintainer;
use super::scratch::Outcome;
use crate::cache::Entry;
use crate::error_chain;
use crate::pack_store::PackStore;
use crate::stage::stage;

/// The new packs of a run, which are durable but not listed yet.
pub(super) struct StoredPacks {
    new: Vec<NewPack>,
    listed: Vec<Pack>,
}

impl Maintainer {
    /// Stores the new packs and commits them.
    pub(super) async fn replace(
        &self,
        entry: &Arc<Entry>,
        seen: u64,
        outcome: &Outcome,
    ) -> Result<(), MaintenanceError> {
        let stored = self.store_packs(entry, outcome).await?;
        self.commit_packs(entry, seen, outcome, &stored).await
    }

    /// Makes the new packs durable.
    pub(super) async fn store_packs(
        &self,
        entry: &Arc<Entry>,
        outcome: &Outcome,
    ) -> Result<StoredPacks, MaintenanceError> {
        let store = PackStore {
            cache: Arc::clone(&self.cache),
            entry: Arc::clone(entry),
            threads: self.threads,
        };
        let (mut new, mut staged, mut listed) = (Vec::new(), Vec::new(), Vec::new());
        for output in &outcome.new_packs {
            let index = output.path.with_extension("idx");
            let stored = store.store_files(&output.path, &index).await?;
            listed.push(stored.to_pack(output.checksum, output.objects));
            let upload = UploadId::random(&*self.cache.runtime.random);
            let (pack, parts) = stored.into_new_pack(output.checksum, output.objects, upload);
            new.push(pack);
            staged.extend(parts);
        }
        stage(&self.commits, entry.id.slot(), staged).await?;
        Ok(StoredPacks { new, listed })
    }

    /// Commits the new packs in place of those that they replace in the list at `seen`, and moves them
    /// into the cache.
    pub(super) async fn commit_packs(
        &self,
        entry: &Entry,
        seen: u64,
        outcome: &Outcome,
        stored: &StoredPacks,
    ) -> Result<(), MaintenanceError> {
        let replacement = Replacement {
            repository: entry.id,
            old: outcome.replaced.clone(),
            new: stored.new.clone(),
            seen,
            drops: !outcome.dropped.is_empty(),
        };
        let replace = Command::ReplacePacks(replacement);
        self.commits.commit(entry.id.slot(), replace).await?;
        for (output, pack) in outcome.new_packs.iter().zip(&stored.listed) {
            if let Err(error) = self.cache.install_pack(entry, &output.path, pack).await {
                tracing::warn!(
                    repo.id = %entry.id,
                    error = %error_chain(&error),
                    "cannot cache a repacked pack"
                );
            }
        }
        Ok(())
    }
}
