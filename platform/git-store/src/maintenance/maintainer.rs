use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::{Commits, Leases};
use git_id::ObjectId;
use storage_node_api::Timestamp;
use storage_node_api::order::Refusal;

use super::error::MaintenanceError;
use super::scratch::{self, Outcome, Source};
use super::{Extent, MaintenanceRequest};
use crate::cache::PackCache;
use crate::error_chain;
use crate::limits::{MAINTENANCE_ATTEMPTS, MAINTENANCE_LEASE, RETRY_DELAY};

/// Maintains repositories one at a time.
#[derive(Clone, Debug)]
pub(super) struct Maintainer {
    pub(super) cache: Arc<PackCache>,
    pub(super) commits: Commits,
    pub(super) leases: Leases,
    /// The number of threads per repository.
    pub(super) threads: usize,
    /// How long unreachable objects are kept; `None` keeps them forever.
    pub(super) unreachable_kept: Option<Duration>,
}

/// The result of a maintenance request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MaintenanceStatus {
    /// Packs were replaced.
    Replaced { packs: usize, dropped: u32 },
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
        let lease = format!("maintenance/{}", request.id);
        if !self.leases.take(&lease, MAINTENANCE_LEASE).await? {
            return match request.extent {
                // The lease holder may not be pruning, and this request promised to.
                Extent::Drop => self.run_with_retries(request).await,
                _ => Ok(MaintenanceStatus::Busy),
            };
        }
        let status = self.run_with_retries(request).await;
        if let Err(error) = self.leases.give_back(&lease).await {
            tracing::debug!(error = %error_chain(&error), "cannot release the maintenance lease; it will expire");
        }
        status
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
        let entry = self.cache.entry(request.id, request.hash);
        let refs = self.cache.refs(&entry).await?;
        let open = self.cache.open_packs(&entry, refs.version).await?;
        let is_same_version = open.version == refs.version;
        if request.extent == Extent::Drop && !is_same_version {
            // Reachability can only be decided from refs and packs of the same version.
            let (seen, actual) = (refs.version, open.version);
            let changed = Refusal::VersionChanged { seen, actual };
            return Err(domain::CommitError::from(changed).into());
        }
        let mut tips: Vec<ObjectId> = refs.snapshot.head_id().into_iter().collect();
        tips.extend(refs.snapshot.tips());
        let now = self.cache.runtime.clock.now();
        let retention = self
            .unreachable_kept
            .filter(|_| may_prune && is_same_version);
        let cutoff = |retention: Duration| now.seconds().saturating_sub(retention.as_secs());
        let source = Source {
            hash: request.hash,
            packs: open.objects.packs(),
            tips,
            now,
            expire_before: retention.map(|retention| Timestamp(cutoff(retention) * 1000)),
        };
        if open.objects.stored_bytes() > self.cache.limit / 2 {
            return Ok(MaintenanceStatus::TooLarge);
        }
        // The new pack may be as large as all old ones.
        let bytes = self.cache.stored_bytes(request.id).unwrap_or(0);
        self.cache
            .make_room(bytes, platform_resources::Purpose::Write)
            .await?;
        // The run opens the files on its own, so the open packs do not learn of damage that it meets.
        let outcome = self.repack(source, request.extent).await;
        let outcome = outcome.inspect_err(|_| entry.request_verification())?;
        let status = match outcome.replaced.len() {
            0 if request.extent == Extent::Derive => MaintenanceStatus::Derived,
            0 => MaintenanceStatus::Nothing,
            packs => MaintenanceStatus::Replaced {
                packs,
                dropped: outcome.dropped,
            },
        };
        if matches!(status, MaintenanceStatus::Replaced { .. }) {
            self.replace(&entry, open.version, &outcome).await?;
        }
        let due = self.next_full_run(request.extent, &outcome, &open.artefacts, now);
        if let Err(error) = self.publish_derived(&entry, &outcome, due).await {
            let error = error_chain(&error);
            tracing::warn!(repo.id = %request.id, %error, "cannot publish derived files");
        }
        Ok(status)
    }

    /// Repacks on a blocking thread.
    async fn repack(&self, source: Source, extent: Extent) -> Result<Outcome, MaintenanceError> {
        let scratch = self.cache.quarantine().await?;
        let cancel = Arc::new(AtomicBool::new(false));
        let _cancel = CancelOnDrop(Arc::clone(&cancel));
        let threads = self.threads;
        let result = self.cache.blocking("maintain a repository", move || {
            scratch::run(&source, extent, scratch, threads, &cancel)
        });
        result.await?
    }
}
