//! Watches the free space of the storage nodes. When it is low, it collects garbage, then evicts cached content.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use frontend_core::AppState;
use frontend_core::cluster::ClusterSource;
use frontend_core::error::error_chain;
use platform_db::DbError;
use platform_jobs::{JobError, Progress};
use tokio::sync::Notify;

/// The time between two measurements of a local disk, and of a cluster's.
const LOCAL_INTERVAL: Duration = Duration::from_secs(2);
const CLUSTER_INTERVAL: Duration = Duration::from_secs(30);

/// The time between two attempts while space stays low and nothing is deleted.
const RETRY_INTERVAL: Duration = Duration::from_secs(3600);

/// The lease by which one frontend's attempt keeps the others from starting theirs, and its duration.
const RECLAIMING: &str = "reclaim";
const LEASE: Duration = Duration::from_secs(300);

/// The shared leases by which a frontend announces a collection, and the others answer that they receive uploads.
const COLLECTING: &str = "collecting";
const UPLOADING: &str = "uploading";

/// The time between two renewals of those leases, which last three times as long.
const RENEWAL: Duration = Duration::from_secs(10);

/// The most seconds that a collection waits for uploads, whose leases would keep recent garbage; and the same on a full disk.
const UPLOAD_WAIT_SECONDS: (u32, u32) = (1800, 60);

/// The same for the uploads of other frontends, which on a busy site never pause together.
const OTHERS_WAIT_SECONDS: u32 = 300;

/// The least time between two attempts after deletions.
const MIN_INTERVAL: Duration = Duration::from_secs(30);

/// The most batches of pending purges that are finished before a collection.
const RECONCILE_ROUNDS: u32 = 100;

/// The space of a storage node above its reserve, in bytes.
#[derive(Clone, Copy)]
struct Room {
    bytes: u64,
    /// The space below which reclaiming starts. It aims for twice as much.
    low: u64,
}

impl Room {
    fn is_full(self) -> bool {
        self.bytes < self.low / 4
    }
}

#[derive(Debug)]
pub(crate) struct Reclaimer {
    state: Arc<AppState>,
    requested: Notify,
    is_running: AtomicBool,
}

impl Reclaimer {
    pub(crate) fn new(state: &Arc<AppState>) -> Arc<Self> {
        Arc::new(Self {
            state: Arc::clone(state),
            requested: Notify::new(),
            is_running: AtomicBool::new(false),
        })
    }

    /// Starts a collection, however much is free.
    pub(crate) fn request(&self) {
        self.is_running.store(true, Ordering::Relaxed);
        self.requested.notify_one();
    }

    pub(crate) fn is_running(&self) -> bool {
        self.is_running.load(Ordering::Relaxed)
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(&self, cluster: &dyn ClusterSource) {
        tokio::join!(self.watch(cluster), self.renew_leases());
    }

    fn has_uploads(&self) -> bool {
        !self.state.pushes.is_idle() || self.state.forge.blobs.is_writing()
    }

    async fn renew_leases(&self) {
        let state = &self.state;
        if state.config.is_beside_node {
            return;
        }
        loop {
            state.runtime.clock.sleep(RENEWAL).await;
            let renew = async {
                let leases = &state.forge.leases;
                if self.is_running() {
                    leases.share(COLLECTING, 3 * RENEWAL).await?;
                    leases.take(RECLAIMING, LEASE).await?;
                }
                if self.has_uploads() && leases.is_shared_by_another(COLLECTING).await? {
                    leases.share(UPLOADING, 3 * RENEWAL).await?;
                }
                Ok::<_, DbError>(())
            };
            if let Err(error) = renew.await {
                tracing::debug!(%error, "cannot coordinate uploads with garbage collection");
            }
        }
    }

    async fn watch(&self, cluster: &dyn ClusterSource) {
        let (state, clock) = (&self.state, &self.state.runtime.clock);
        let interval = if state.config.is_beside_node {
            LOCAL_INTERVAL
        } else {
            CLUSTER_INTERVAL
        };
        let (mut retry_at, mut paused_until, mut is_requested) =
            (Duration::ZERO, Duration::ZERO, false);
        loop {
            let room = self.measure(cluster).await.filter(|it| it.bytes < it.low);
            if room.is_none() {
                (retry_at, paused_until) = (Duration::ZERO, Duration::ZERO);
            }
            let attempt = async {
                let may_evict = is_requested || clock.monotonic() >= retry_at;
                let is_due = match room {
                    Some(room) if !is_requested && clock.monotonic() >= paused_until => {
                        self.is_due(room, may_evict).await?
                    }
                    _ => is_requested,
                };
                if is_due {
                    self.is_running.store(true, Ordering::Relaxed);
                    let has_gained = self.reclaim(cluster, may_evict).await;
                    paused_until = clock.monotonic() + MIN_INTERVAL;
                    if !has_gained? && may_evict {
                        retry_at = clock.monotonic() + RETRY_INTERVAL;
                    }
                }
                Ok::<_, JobError>(())
            };
            let keep_measuring = async {
                loop {
                    clock.sleep(interval).await;
                    self.measure(cluster).await;
                }
            };
            if let Err(error) = tokio::select! { biased; result = attempt => result, never = keep_measuring => never }
            {
                tracing::warn!(error = %error_chain(&*error), "cannot reclaim disk space");
            }
            self.is_running.store(false, Ordering::Relaxed);
            is_requested = tokio::select! {
                () = self.requested.notified() => true,
                () = clock.sleep(interval) => false,
            };
        }
    }

    /// Measures the median node, since writes need a majority, and tells the frontend.
    async fn measure(&self, cluster: &dyn ClusterSource) -> Option<Room> {
        let (config, reserve) = (&self.state.config, self.state.config.node_reserve_bytes);
        let (free, size) = match config.is_beside_node {
            true => config.disk.free_and_total_bytes()?,
            false => {
                let nodes = cluster
                    .report()
                    .await
                    .ok()?
                    .nodes
                    .into_iter()
                    .filter_map(|it| it.usage);
                let mut disks = Vec::from_iter(
                    nodes.map(|it| (it.available_bytes, it.available_bytes + it.stored_bytes)),
                );
                disks.sort_unstable();
                *disks.get(disks.len() / 2)?
            }
        };
        let room = Room {
            bytes: free.saturating_sub(reserve),
            low: (size.saturating_sub(reserve) / 20).clamp(16 << 20, 10 << 30),
        };
        self.state.space.update(
            room.bytes.saturating_sub(room.low / 2),
            config.is_beside_node && free < reserve / 2,
        );
        Some(room)
    }

    async fn is_due(&self, room: Room, may_evict: bool) -> Result<bool, JobError> {
        let state = &self.state;
        let may_gain = may_evict
            || room.is_full() && state.space.take_deletions()
            || state.forge.blobs.released().await?.0 > (room.bytes / 2).max(1 << 20);
        Ok(may_gain
            && (state.config.is_beside_node || state.forge.leases.take(RECLAIMING, LEASE).await?))
    }

    /// Returns whether there is enough room, or else whether another round may evict more.
    async fn reclaim(
        &self,
        cluster: &dyn ClusterSource,
        may_evict: bool,
    ) -> Result<bool, JobError> {
        self.collect(cluster).await?;
        let Some(room) = self.measure(cluster).await.filter(|it| it.bytes < it.low) else {
            return Ok(true);
        };
        let (wanted, mut evicted) = (2 * room.low - room.bytes, 0);
        for source in self.state.space.sources().into_iter().filter(|_| may_evict) {
            if evicted < wanted {
                evicted += source.evict(wanted - evicted).await?;
            }
        }
        if evicted == 0 {
            tracing::warn!(
                room.bytes,
                "the disk is nearly full, and nothing can be reclaimed without deleting content"
            );
            return Ok(false);
        }
        self.collect(cluster).await?;
        // A running backup keeps all content, so evicting more would not help.
        Ok(self
            .measure(cluster)
            .await
            .is_some_and(|it| it.bytes > room.bytes))
    }

    async fn collect(&self, cluster: &dyn ClusterSource) -> Result<(), JobError> {
        let (state, second) = (&self.state, Duration::from_secs(1));
        let grace = state.short_grace();
        // Purged repositories release their LFS objects here.
        for _ in 0..RECONCILE_ROUNDS {
            if !matches!(state.forge.reconcile().await, Ok(Progress::More)) {
                break;
            }
        }
        // The further second lets a purge that was just requested release its files.
        state.runtime.clock.sleep(grace + second).await;
        let (longest, when_full) = UPLOAD_WAIT_SECONDS;
        for waited in 1..longest {
            if !self.has_uploads()
                && (waited > OTHERS_WAIT_SECONDS
                    || !state.forge.leases.is_shared_by_another(UPLOADING).await?)
                || waited % when_full == 0 && self.measure(cluster).await.is_some_and(Room::is_full)
            {
                break;
            }
            state.runtime.clock.sleep(second).await;
        }
        state.forge.blobs.collect_released(grace).await?;
        // The other nodes sweep even if one is down.
        if let Err(error) = cluster.collect_garbage().await {
            tracing::warn!(%error, "garbage collection is incomplete");
        }
        Ok(())
    }
}
