//! Watches the free space of the storage nodes. When it is low, it collects garbage, then evicts content of remotes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use frontend_core::AppState;
use frontend_core::cluster::ClusterSource;
use frontend_core::error::error_chain;
use platform_blobs::limits::SHORT_GRACE;
use platform_jobs::JobError;
use tokio::sync::Notify;

/// The time between two measurements of a local disk, and of a cluster's.
const LOCAL_INTERVAL: Duration = Duration::from_secs(2);
const CLUSTER_INTERVAL: Duration = Duration::from_secs(30);

/// The time between two attempts while space stays low and nothing is deleted.
const RETRY_INTERVAL: Duration = Duration::from_secs(3600);

/// How long the other frontends of a cluster may still serve an evicted file from their memory.
const EVICTION_DELAY: Duration = Duration::from_secs(60);

/// How long one frontend's attempt keeps the others from starting theirs.
const LEASE: Duration = Duration::from_secs(300);

/// The most seconds that a collection waits for uploads, which it could make fail.
const UPLOAD_WAIT_SECONDS: u32 = 120;

/// The space of a storage node above its reserve, in bytes.
#[derive(Clone, Copy)]
struct Room {
    bytes: u64,
    /// The space below which reclaiming starts. It aims for twice as much.
    low: u64,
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
        let (state, clock) = (&self.state, &self.state.runtime.clock);
        let interval = if state.config.is_beside_node {
            LOCAL_INTERVAL
        } else {
            CLUSTER_INTERVAL
        };
        let (mut retry_at, mut is_requested) = (Duration::ZERO, false);
        loop {
            let room = self.measure(cluster).await.filter(|it| it.bytes < it.low);
            let attempt = async {
                let is_due = match room {
                    Some(room) if !is_requested => self.is_due(room, retry_at).await?,
                    _ => is_requested,
                };
                if is_due {
                    self.is_running.store(true, Ordering::Relaxed);
                    retry_at = clock.monotonic() + LEASE;
                    let has_gained = self.reclaim(cluster).await?;
                    retry_at = clock.monotonic() + RETRY_INTERVAL * u32::from(!has_gained);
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

    async fn is_due(&self, room: Room, retry_at: Duration) -> Result<bool, JobError> {
        let (state, is_full) = (&self.state, room.bytes < room.low / 4);
        let may_gain = state.runtime.clock.monotonic() >= retry_at
            || is_full && state.space.take_deletions()
            || state.forge.blobs.released().await?.0 > room.bytes / 2;
        Ok(may_gain
            && (state.config.is_beside_node || state.forge.leases.take("reclaim", LEASE).await?))
    }

    /// Returns whether there is enough room, or else whether another round may evict more.
    async fn reclaim(&self, cluster: &dyn ClusterSource) -> Result<bool, JobError> {
        self.collect(cluster, SHORT_GRACE).await?;
        let Some(room) = self.measure(cluster).await.filter(|it| it.bytes < it.low) else {
            return Ok(true);
        };
        let mut evicted = 0;
        for source in self.state.space.sources() {
            evicted += source.evict(2 * room.low - room.bytes).await?;
        }
        if evicted == 0 {
            tracing::warn!(
                room.bytes,
                "the disk is nearly full, and nothing can be reclaimed without deleting content"
            );
            return Ok(false);
        }
        self.collect(
            cluster,
            if self.state.config.is_beside_node {
                SHORT_GRACE
            } else {
                EVICTION_DELAY
            },
        )
        .await?;
        // A running backup keeps all content, so evicting more would not help.
        Ok(self
            .measure(cluster)
            .await
            .is_some_and(|it| it.bytes > room.bytes))
    }

    async fn collect(&self, cluster: &dyn ClusterSource, delay: Duration) -> Result<(), JobError> {
        let (clock, second) = (&self.state.runtime.clock, Duration::from_secs(1));
        // The further second lets a purge that was just requested release its files.
        clock.sleep(delay + second).await;
        for _ in 0..UPLOAD_WAIT_SECONDS {
            if self.state.pushes.is_idle() {
                break;
            }
            clock.sleep(second).await;
        }
        self.state.forge.blobs.collect_released().await?;
        cluster.collect_garbage().await
    }
}
