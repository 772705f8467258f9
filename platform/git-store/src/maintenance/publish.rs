use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use storage_node_api::artefacts::{NewArtefact, NewArtefacts};
use storage_node_api::blob::StoredBlob;
use storage_node_api::order::{Command, Refusal};
use storage_node_api::{Timestamp, UploadId};

use super::Extent;
use super::error::MaintenanceError;
use super::maintainer::Maintainer;
use super::scratch::Outcome;
use crate::cache::{CachedArtefacts, Entry};
use crate::pack_store::PackStore;
use crate::stage::stage;

impl Maintainer {
    /// Stores the derived files and publishes their list for all frontends. `previous` is the list
    /// from before the run.
    pub(super) async fn publish_derived(
        &self,
        entry: &Arc<Entry>,
        extent: Extent,
        outcome: &Outcome,
        previous: &CachedArtefacts,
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
        // Use the latest pack list; readers walk any objects pushed in the meantime.
        let packs = self.cache.latest_pack_list(entry).await?;
        // After another replacement the files may hold objects that it dropped. The version guards
        // against a later one.
        let listed: HashSet<_> = packs.packs.iter().map(|pack| pack.checksum).collect();
        if !outcome.packs.iter().all(|pack| listed.contains(pack)) {
            return Err(Refusal::PacksChanged(entry.id).into());
        }
        let new = NewArtefacts {
            repository: entry.id,
            version: packs.version,
            objects: packs.packs.iter().map(|pack| u64::from(pack.objects)).sum(),
            due: self.next_full_run(extent, outcome, previous),
            files,
        };
        let slot = entry.id.slot();
        stage(&self.commits, slot, staged).await?;
        let put = Command::PutArtefacts(new);
        self.commits.commit(slot, put).await?;
        self.cache
            .install_artefacts(entry, &outcome.derived)
            .await?;
        Ok(())
    }

    /// Returns the time from which another full run is worthwhile.
    fn next_full_run(
        &self,
        extent: Extent,
        outcome: &Outcome,
        cached: &CachedArtefacts,
    ) -> Timestamp {
        let Some(retention) = self.unreachable_kept else {
            return Timestamp(u64::MAX);
        };
        let scheduled = match extent {
            // This run has just determined reachability.
            Extent::Full => None,
            Extent::Derive | Extent::Geometric => cached.listed.as_ref().map(|listed| listed.due),
        };
        // Add a second, so that the objects have expired by the time of the next run.
        let since = outcome.unreached_since.unwrap_or(outcome.started);
        scheduled.unwrap_or_else(|| since.plus(retention + Duration::from_secs(1)))
    }
}
