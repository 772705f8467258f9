//! Dropping named objects at once. Unlike other maintenance, it either succeeds or fails.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use git_id::ObjectId;
use git_pack::{MaintainError, not_reached};
use storage_node_api::order::Refusal;

use super::Extent;
use super::error::MaintenanceError;
use super::maintainer::{Maintainer, Snapshot};
use super::scratch::{Outcome, Source};
use crate::cache::Entry;
use crate::limits::{
    DROP_COMMIT_ATTEMPTS, DROP_ROUNDS, MAINTENANCE_ATTEMPTS, MAX_REPLACED_PACKS, RETRY_DELAY,
};
use crate::{DropError, error_chain};

impl Maintainer {
    /// Implements [`GitStore::drop_objects`](crate::GitStore::drop_objects).
    pub(crate) async fn drop_objects(
        &self,
        entry: &Arc<Entry>,
        ids: &[ObjectId],
    ) -> Result<(), DropError> {
        // The lease only keeps other frontends from starting. Its holder may not be dropping these.
        let has_lease = self.take_lease(entry.id).await?;
        let result = self.drop_in_rounds(entry, ids).await;
        if has_lease {
            self.release_lease(entry.id).await;
        }
        result
    }

    async fn drop_in_rounds(&self, entry: &Arc<Entry>, ids: &[ObjectId]) -> Result<(), DropError> {
        let _exclusive = entry.maintenance.lock().await;
        let (mut failures, mut lacks_derived) = (0, false);
        for _ in 0..DROP_ROUNDS {
            match self.drop_round(entry, ids, &mut lacks_derived).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) if error.is_retryable() => {
                    tracing::debug!(repo.id = %entry.id, error = %error_chain(&error), "retrying to drop objects");
                    failures += 1;
                    if failures == MAINTENANCE_ATTEMPTS {
                        break;
                    }
                    self.cache.runtime.clock.sleep(RETRY_DELAY).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
        Err(DropError::Contended)
    }

    /// Does the next step, and returns whether it was the last. `lacks_derived` is set while the
    /// derived files of a committed replacement are not published.
    async fn drop_round(
        &self,
        entry: &Arc<Entry>,
        ids: &[ObjectId],
        lacks_derived: &mut bool,
    ) -> Result<bool, MaintenanceError> {
        let before = self.snapshot(entry).await?;
        let (objects, mut present) = (before.open.objects.clone(), ids.to_vec());
        let find = self.cache.blocking("find objects to drop", move || {
            present.retain(|id| objects.contains(id));
            present
        });
        let present = find.await?;
        if present.is_empty() && !*lacks_derived {
            return Ok(true);
        }
        // If one Raft entry cannot replace all packs, this round only merges some.
        let is_last = present.is_empty() || before.open.objects.pack_count() <= MAX_REPLACED_PACKS;
        let extent = match present.is_empty() {
            true => Extent::Derive,
            false => Extent::Full,
        };
        let source = Source {
            purged: if is_last { present } else { Vec::new() },
            ..self.source(entry, &before)
        };
        let outcome = self.repack(entry, source, extent).await?;
        if !outcome.dropped.is_empty() {
            self.replace_despite_pushes(entry, &before, &outcome)
                .await?;
        } else if !outcome.replaced.is_empty() {
            self.replace(entry, before.open.version, &outcome).await?;
        }
        *lacks_derived = true;
        self.publish_derived(entry, extent, &outcome, &before.open.artefacts)
            .await?;
        *lacks_derived = false;
        Ok(is_last)
    }

    /// Commits a replacement that drops objects at the repository's current version, provided that no
    /// push since `before` needs them. Repacking again after each push would never end in a large,
    /// busy repository.
    async fn replace_despite_pushes(
        &self,
        entry: &Arc<Entry>,
        before: &Snapshot,
        outcome: &Outcome,
    ) -> Result<(), MaintenanceError> {
        let stored = self.store_packs(entry, outcome).await?;
        let mut attempt = 0;
        loop {
            attempt += 1;
            let current = self.snapshot(entry).await?;
            let (seen, actual) = (current.refs.version, current.open.version);
            let result = if seen != actual {
                Err(Refusal::VersionChanged { seen, actual }.into())
            } else if seen == before.refs.version
                || self.is_still_droppable(before, current, outcome).await?
            {
                self.commit_packs(entry, seen, outcome, &stored).await
            } else {
                return Err(Refusal::PacksChanged(entry.id).into());
            };
            match result {
                Err(error) if error.is_version_change() && attempt < DROP_COMMIT_ATTEMPTS => {}
                result => return result,
            }
        }
    }

    /// Returns whether packs were only added since `before`, none of them has a dropped object, and no
    /// current ref reaches one.
    async fn is_still_droppable(
        &self,
        before: &Snapshot,
        current: Snapshot,
        outcome: &Outcome,
    ) -> Result<bool, MaintenanceError> {
        let earlier: HashSet<PathBuf> = before.open.objects.packs().into_iter().collect();
        let packs = current.open.objects.packs().into_iter();
        let (remaining, added): (Vec<_>, Vec<_>) = packs.partition(|pack| earlier.contains(pack));
        if remaining.len() < earlier.len() {
            return Ok(false);
        }
        let (dropped, threads) = (Arc::clone(&outcome.dropped), self.threads);
        let check = self.run_cancellable("check objects to drop", move |cancel| {
            let objects = &current.open.objects;
            let added = objects.reopen(&added)?;
            if dropped.iter().any(|id| added.contains(id)) {
                return Ok(false);
            }
            let unreachable = not_reached(objects, current.tips(), &dropped, threads, cancel)?;
            Ok::<_, MaintainError>(unreachable.len() == dropped.len())
        });
        Ok(check.await??)
    }
}

impl From<MaintenanceError> for DropError {
    fn from(error: MaintenanceError) -> Self {
        match error {
            MaintenanceError::Maintain(MaintainError::Reachable { id }) => Self::Reachable { id },
            error => Self::Failed {
                failure: error.failure(),
                source: Box::new(error),
            },
        }
    }
}
