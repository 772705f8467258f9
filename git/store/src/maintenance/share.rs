use std::sync::Arc;
use std::time::Duration;

use storage_node_api::artefacts::{NewArtefact, NewArtefacts};
use storage_node_api::blob::StoredBlob;
use storage_node_api::order::Command;
use storage_node_api::{Timestamp, UploadId};

use super::Extent;
use super::error::MaintenanceError;
use super::maintainer::Maintainer;
use super::scratch::Outcome;
use crate::cache::{CachedName, Entry};
use crate::pack_store::PackStore;
use crate::stage::stage;

impl Maintainer {
    /// Lists what was derived beside the packs, so that every frontend has it. Nothing needs it.
    pub(super) async fn share(
        &self,
        entry: &Arc<Entry>,
        outcome: &Outcome,
        due: Timestamp,
    ) -> Result<(), MaintenanceError> {
        let store = PackStore {
            cache: Arc::clone(&self.cache),
            entry: Arc::clone(entry),
            threads: self.threads,
        };
        let (mut files, mut staged) = (Vec::new(), Vec::new());
        for file in &outcome.derived {
            let stored = store.store_derived(&file.path).await?;
            let upload = UploadId::random(&*self.cache.runtime.random);
            let (blob, parts) = StoredBlob::staged(stored.manifest, stored.certificate, upload, 0);
            staged.extend(parts);
            files.push(NewArtefact {
                name: file.name.clone(),
                blob,
            });
        }
        // With the packs as they are by now: what a push has added meanwhile is walked over.
        let packs = self.cache.newest_list(entry).await?;
        let new = NewArtefacts {
            repository: entry.id,
            version: packs.version,
            objects: packs.packs.iter().map(|pack| u64::from(pack.objects)).sum(),
            due,
            files,
        };
        let slot = entry.id.slot();
        stage(&self.commits, slot, staged).await?;
        let put = Command::PutArtefacts(new);
        self.commits.commit(slot, put).await?;
        self.cache.keep_artefacts(entry, &outcome.derived).await?;
        Ok(())
    }

    /// From when on the repository is worth being maintained in full again.
    pub(super) fn due(
        &self,
        extent: Extent,
        outcome: &Outcome,
        known: &CachedName,
        now: Timestamp,
    ) -> Timestamp {
        let Some(kept) = self.unreachable_kept else {
            return Timestamp(u64::MAX);
        };
        let looked = match extent {
            // What nothing reaches was looked for now.
            Extent::Full | Extent::Drop => None,
            Extent::Derive | Extent::Geometric => known.listed.as_ref().map(|listed| listed.due),
        };
        // A second more, so that it is not asked for when the last of it is still too young.
        let since = outcome.unreached_since.unwrap_or(now);
        looked.unwrap_or_else(|| since.plus(kept + Duration::from_secs(1)))
    }
}
