use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::{Commits, Leases};
use git_id::ObjectId;
use storage_node_api::{RepositoryId, Timestamp};

use super::error::MaintenanceError;
use super::scratch::{self, Outcome, Source};
use super::{Extent, MaintenanceRequest, RefLog};
use crate::cache::{Entry, OpenPacks, PackCache};
use crate::limits::{MAINTENANCE_ATTEMPTS, MAINTENANCE_LEASE, RETRY_DELAY};
use crate::refs::VersionedRefs;
use crate::{CacheError, error_chain};

/// Maintains repositories.
#[derive(Clone, Debug)]
pub(crate) struct Maintainer {
    pub(super) cache: Arc<PackCache>,
    pub(super) commits: Commits,
    pub(super) leases: Leases,
    pub(super) ref_log: Arc<OnceLock<Arc<dyn RefLog>>>,
    /// The number of threads per repository.
    pub(super) threads: usize,
    /// How long unreachable objects are kept; `None` keeps them forever.
    pub(super) unreachable_kept: Option<Duration>,
    /// The size from which clones can download a pack separately.
    pub(super) offloaded_pack_bytes: Option<u64>,
}

/// A repository's refs, and its packs at the same or a later version.
pub(super) struct Snapshot {
    pub(super) refs: Arc<VersionedRefs>,
    pub(super) open: OpenPacks,
}

impl Snapshot {
    /// Returns the targets of all refs, HEAD's first.
    pub(super) fn tips(&self) -> Vec<ObjectId> {
        let refs = &self.refs.snapshot;
        refs.head_id().into_iter().chain(refs.tips()).collect()
    }
}

/// The result of a maintenance request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MaintenanceStatus {
    /// Packs were replaced.
    Replaced { packs: usize, dropped: usize },
    /// Only the derived files were rebuilt.
    Derived,
    /// There was nothing to do.
    Nothing,
    /// Another frontend holds the lease.
    Busy,
    /// The cache has no room for a second copy.
    TooLarge,
}

/// Cancels work on another thread when dropped.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Maintainer {
    pub(super) async fn maintain(
        &self,
        request: MaintenanceRequest,
    ) -> Result<MaintenanceStatus, MaintenanceError> {
        if !self.take_lease(request.id).await? {
            return Ok(MaintenanceStatus::Busy);
        }
        let status = self.run_with_retries(request).await;
        self.release_lease(request.id).await;
        status
    }

    pub(super) async fn take_lease(&self, id: RepositoryId) -> Result<bool, MaintenanceError> {
        Ok(self.leases.take(&lease_name(id), MAINTENANCE_LEASE).await?)
    }

    pub(super) async fn release_lease(&self, id: RepositoryId) {
        if let Err(error) = self.leases.give_back(&lease_name(id)).await {
            tracing::debug!(error = %error_chain(&error), "cannot release the maintenance lease; it will expire");
        }
    }

    async fn run_with_retries(
        &self,
        request: MaintenanceRequest,
    ) -> Result<MaintenanceStatus, MaintenanceError> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            // The last attempt prunes nothing, so it succeeds even under constant pushes.
            let may_prune = attempt < MAINTENANCE_ATTEMPTS;
            match self.run_once(request, may_prune).await {
                Err(error) if error.is_retryable() && attempt < MAINTENANCE_ATTEMPTS => {
                    tracing::debug!(repo.id = %request.id, error = %error_chain(&error), "retrying maintenance");
                    self.cache.runtime.clock.sleep(RETRY_DELAY).await;
                }
                status => return status,
            }
        }
    }

    async fn run_once(
        &self,
        request: MaintenanceRequest,
        may_prune: bool,
    ) -> Result<MaintenanceStatus, MaintenanceError> {
        let MaintenanceRequest { id, hash, extent } = request;
        let entry = self.cache.entry(id, hash);
        let _exclusive = entry.maintenance.lock().await;
        let snapshot = self.snapshot(&entry).await?;
        let Snapshot { refs, open } = &snapshot;
        if open.objects.stored_bytes() > self.cache.limit / 2 {
            return Ok(MaintenanceStatus::TooLarge);
        }
        let mut source = self.source(&entry, &snapshot);
        // Reachability can only be decided from refs and packs of the same version.
        let prunes = extent == Extent::Full && may_prune && open.version == refs.version;
        if let Some(retention) = self.unreachable_kept.filter(|_| prunes) {
            let cutoff = source.now.seconds().saturating_sub(retention.as_secs());
            let cutoff = Timestamp(cutoff * 1000);
            source.expire_before = Some(cutoff);
            source.former_tips = self.former_tips(id, cutoff).await?;
        }
        let outcome = self.repack(&entry, source, extent).await?;
        let status = match outcome.replaced.len() {
            0 if extent == Extent::Derive => MaintenanceStatus::Derived,
            0 => MaintenanceStatus::Nothing,
            packs => MaintenanceStatus::Replaced {
                packs,
                dropped: outcome.dropped.len(),
            },
        };
        if matches!(status, MaintenanceStatus::Replaced { .. }) {
            self.replace(&entry, open.version, &outcome).await?;
        }
        let published = self.publish_derived(&entry, extent, &outcome, &open.artefacts);
        if let Err(error) = published.await {
            let error = error_chain(&error);
            tracing::warn!(repo.id = %id, %error, "cannot publish derived files");
        }
        Ok(status)
    }

    /// Reads the current refs and downloads the packs.
    pub(super) async fn snapshot(&self, entry: &Arc<Entry>) -> Result<Snapshot, CacheError> {
        let refs = self.cache.refs(entry).await?;
        let open = self.cache.open_packs(entry, refs.version).await?;
        Ok(Snapshot { refs, open })
    }

    /// Returns the input of a run that drops nothing.
    pub(super) fn source(&self, entry: &Entry, snapshot: &Snapshot) -> Source {
        Source {
            hash: entry.hash,
            packs: snapshot.open.objects.packs(),
            tips: snapshot.tips(),
            now: self.cache.runtime.clock.now(),
            split_from_bytes: self.offloaded_pack_bytes,
            expire_before: None,
            former_tips: Vec::new(),
            purged: Vec::new(),
        }
    }

    /// Repacks on a blocking thread.
    pub(super) async fn repack(
        &self,
        entry: &Entry,
        source: Source,
        extent: Extent,
    ) -> Result<Outcome, MaintenanceError> {
        // The ages of unreachable objects are in derived files, which another frontend may have renewed.
        self.cache.sync_latest_artefacts(entry).await;
        // The new packs may be as large as all old ones.
        let bytes = self.cache.stored_bytes(entry.id).unwrap_or(0);
        self.cache
            .make_room(bytes, platform_resources::Purpose::Write)
            .await?;
        let (scratch, threads) = (self.cache.quarantine().await?, self.threads);
        let run = self.run_cancellable("maintain a repository", move |cancel| {
            scratch::run(&source, extent, scratch, threads, cancel)
        });
        // The run opens the files on its own, so the open packs do not learn of damage that it meets.
        run.await?.inspect_err(|_| entry.request_verification())
    }

    /// Runs work on a blocking thread, and cancels it if the future is dropped.
    pub(super) async fn run_cancellable<T: Send + 'static>(
        &self,
        name: &'static str,
        work: impl FnOnce(&AtomicBool) -> T + Send + 'static,
    ) -> Result<T, CacheError> {
        let cancel = Arc::new(AtomicBool::new(false));
        let _guard = CancelOnDrop(Arc::clone(&cancel));
        self.cache.blocking(name, move || work(&cancel)).await
    }
}

fn lease_name(id: RepositoryId) -> String {
    format!("maintenance/{id}")
}
