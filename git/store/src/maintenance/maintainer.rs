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
use crate::limits::{MAINTENANCE_ATTEMPTS, MAINTENANCE_LEASE, PUSH_PAUSE};

/// Maintains repositories, one after another.
#[derive(Clone, Debug)]
pub(super) struct Maintainer {
    pub(super) cache: Arc<PackCache>,
    pub(super) commits: Commits,
    pub(super) leases: Leases,
    /// How many may work on one repository.
    pub(super) threads: usize,
    /// For how long what nothing reaches is kept; `None` for ever.
    pub(super) unreachable_kept: Option<Duration>,
}

/// What became of a wish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Done {
    /// Packs were replaced.
    Replaced { packs: usize, dropped: u32 },
    /// The packs are as they were, and what is derived from them is new.
    Derived,
    /// There was nothing to do.
    Nothing,
    /// Another frontend is at it.
    Busy,
    /// The cache has no room for a second copy.
    TooLarge,
    /// Some node does not know the entry yet.
    TooEarly,
}

/// Tells work on another thread to stop when nobody waits for it any more.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Maintainer {
    pub(super) async fn maintain(
        &self,
        wish: MaintenanceRequest,
    ) -> Result<Done, MaintenanceError> {
        if !self.cache.knows_replacements().await {
            return Ok(Done::TooEarly);
        }
        let lease = format!("maintenance/{}", wish.id);
        if !self.leases.take(&lease, MAINTENANCE_LEASE).await? {
            return match wish.extent {
                // Whoever is at it drops nothing, and somebody was promised that it would be.
                Extent::Drop => self.try_often(wish).await,
                _ => Ok(Done::Busy),
            };
        }
        let done = self.try_often(wish).await;
        if let Err(error) = self.leases.give_back(&lease).await {
            tracing::debug!(error = %error_chain(&error), "a lease ends by itself");
        }
        done
    }

    async fn try_often(&self, wish: MaintenanceRequest) -> Result<Done, MaintenanceError> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            // What is pushed to all the time is maintained too: the last time nothing is dropped.
            let may_drop = attempt < MAINTENANCE_ATTEMPTS;
            match self.once(wish, may_drop).await {
                Err(error) if error.is_passing() && attempt < MAINTENANCE_ATTEMPTS => {
                    tracing::debug!(repo.id = %wish.id, error = %error_chain(&error), "maintained again");
                    self.cache.runtime.clock.sleep(PUSH_PAUSE).await;
                }
                done => return done,
            }
        }
    }

    async fn once(
        &self,
        wish: MaintenanceRequest,
        may_drop: bool,
    ) -> Result<Done, MaintenanceError> {
        let entry = self.cache.entry(wish.id, wish.hash);
        let refs = self.cache.refs(&entry).await?;
        let open = self.cache.open_packs(&entry, refs.version).await?;
        let is_of_one_moment = open.version == refs.version;
        if wish.extent == Extent::Drop && !is_of_one_moment {
            // What nothing reaches can be told only of refs and packs of one moment.
            let (seen, actual) = (refs.version, open.version);
            let changed = Refusal::VersionChanged { seen, actual };
            return Err(domain::CommitError::from(changed).into());
        }
        let mut tips: Vec<ObjectId> = refs.snapshot.head_id().into_iter().collect();
        tips.extend(refs.snapshot.tips());
        let now = self.cache.runtime.clock.now();
        let kept = self
            .unreachable_kept
            .filter(|_| may_drop && is_of_one_moment);
        let before = |kept: Duration| now.seconds().saturating_sub(kept.as_secs());
        let source = Source {
            hash: wish.hash,
            packs: open.objects.packs(),
            tips,
            now,
            expire_before: kept.map(|kept| Timestamp(before(kept) * 1000)),
        };
        if open.objects.stored_bytes() > self.cache.limit / 2 {
            return Ok(Done::TooLarge);
        }
        let outcome = self.make(source, wish.extent).await?;
        let done = match outcome.replaced.len() {
            0 if wish.extent == Extent::Derive => Done::Derived,
            0 => Done::Nothing,
            packs => Done::Replaced {
                packs,
                dropped: outcome.dropped,
            },
        };
        if matches!(done, Done::Replaced { .. }) {
            self.replace(&entry, open.version, &outcome).await?;
        }
        if self.cache.knows_artefacts().await {
            let due = self.due(wish.extent, &outcome, &open.artefacts, now);
            if let Err(error) = self.share(&entry, &outcome, due).await {
                let error = error_chain(&error);
                tracing::warn!(repo.id = %wish.id, %error, "what maintenance derived is not shared");
            }
        }
        Ok(done)
    }

    /// Makes the packs, away from the asynchronous threads.
    async fn make(&self, source: Source, extent: Extent) -> Result<Outcome, MaintenanceError> {
        let scratch = self.cache.quarantine().await?;
        let cancel = Arc::new(AtomicBool::new(false));
        let _cancel = CancelOnDrop(Arc::clone(&cancel));
        let threads = self.threads;
        let made = self.cache.blocking("maintain a repository", move || {
            scratch::run(&source, extent, scratch, threads, &cancel)
        });
        made.await?
    }
}
