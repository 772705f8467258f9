//! Keeps this frontend's index current.
//!
//! The push feed, the list of repositories and searches fill the [`Schedule`], and three workers
//! empty it. Two take only urgent work, so a push never waits for a large repository.

mod contents;
mod directory;
mod erase;
mod feed;
mod listing;
mod repository;
mod schedule;
mod snapshot;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use domain::RepositoryKey;
use frontend_core::AppState;
use frontend_core::error::error_chain;
use runtime::{Runtime, run_blocking};
use search_index::Index;
use tokio::sync::{Mutex as AsyncMutex, RwLock, watch};

use self::feed::Feed;
use self::schedule::{Outcome, Priority, Schedule, Ticket};
use crate::limits::{
    FEED_INTERVAL, FEED_MAX_AGE, FEW_REPOSITORIES, INDEXING_WAIT, LIST_INTERVAL, REFRESH_TIME,
    SNAPSHOT_CHECK_INTERVAL,
};
use crate::metrics::Metrics;
use crate::{Config, Coverage, IndexingError};

type Result<T> = std::result::Result<T, IndexingError>;

#[derive(Debug)]
pub(crate) struct Indexer {
    pub(crate) state: Arc<AppState>,
    pub(crate) config: Config,
    pub(crate) metrics: Metrics,
    index: Mutex<Option<Arc<Index>>>,
    /// Held while the index is opened.
    opening: AsyncMutex<()>,
    /// Held while the snapshot is maintained.
    publishing: AsyncMutex<()>,
    /// Shared by those who add contents; exclusive to remove the contents that no file has.
    contents: RwLock<()>,
    /// Shared by those who index a repository; exclusive to erase purged content.
    indexing: RwLock<()>,
    /// Its part of the disk budget.
    budget: AtomicU64,
    needs_compaction: AtomicBool,
    schedule: Mutex<Schedule>,
    /// Announces changes of the schedule.
    changes: watch::Sender<()>,
    feed: Feed,
    /// The threads of low priority, once they are needed.
    threads: OnceLock<Runtime>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Indexer {
    pub(crate) fn new(state: &Arc<AppState>, config: Config) -> Self {
        Self {
            state: Arc::clone(state),
            config,
            metrics: Metrics::new(),
            index: Mutex::default(),
            opening: AsyncMutex::default(),
            publishing: AsyncMutex::default(),
            contents: RwLock::default(),
            indexing: RwLock::default(),
            budget: AtomicU64::new(u64::MAX),
            needs_compaction: AtomicBool::new(false),
            schedule: Mutex::default(),
            changes: watch::Sender::new(()),
            feed: Feed::new(state.runtime.clock.monotonic()),
            threads: OnceLock::new(),
        }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(&self) {
        let snapshots = async {
            loop {
                self.sleep(SNAPSHOT_CHECK_INTERVAL).await;
                let stored = self.maintain_snapshot().await;
                self.discard_after(&stored);
                self.report("store the snapshot", stored);
            }
        };
        if !self.config.enabled {
            self.report("remove the index", self.remove_directory().await);
            return snapshots.await;
        }
        tokio::join!(
            Box::pin(snapshots),
            Box::pin(self.follow()),
            Box::pin(self.work(Priority::Update)),
            Box::pin(self.work(Priority::Wanted)),
            Box::pin(self.work(Priority::Backlog)),
        );
    }

    async fn follow(&self) {
        let (mut fingerprint, mut next_listing) = (None, Duration::ZERO);
        let mut feed = platform_db::FeedWatch::new(&self.state.forge.db, FEED_INTERVAL);
        loop {
            // An unreachable group is reported elsewhere, and shows in the results.
            if let Some(Err(error)) = self.within(FEED_INTERVAL, self.read_feed()).await {
                tracing::debug!(error = %error_chain(&error), "cannot read the push feed");
            }
            if self.now() >= next_listing {
                next_listing = self.now() + LIST_INTERVAL;
                let listed = self.list_if_changed(&mut fingerprint).await;
                self.report("list the repositories", listed);
            }
            // This notices a deleted file.
            self.current_index();
            self.change(|schedule| schedule.retry(self.now()));
            let (pending, omitted) = lock(&self.schedule).totals();
            self.metrics.pending.set(pending as i64);
            self.metrics.omitted.set(omitted as i64);
            match pending {
                0 => feed.wait().await,
                _ => self.sleep(FEED_INTERVAL).await,
            }
        }
    }

    async fn work(&self, least: Priority) {
        let mut changes = self.changes.subscribe();
        loop {
            let ticket = lock(&self.schedule).next(least);
            if let Some(ticket) = ticket {
                self.report("index a repository", self.process(ticket).await);
            } else if least == Priority::Backlog
                && self.needs_compaction.load(Ordering::Relaxed)
                && let Ok(_exclusive) = self.contents.try_write()
            {
                let compacted = self.compact_once().await.map(drop);
                self.discard_after(&compacted);
                self.report("compact the index", compacted);
            } else {
                // The sender is in `self`.
                let _never_closed = changes.changed().await;
            }
        }
    }

    async fn process(&self, ticket: Ticket) -> Result<()> {
        let _shared = self.indexing.read().await;
        let result = Box::pin(self.index_repository(ticket)).await;
        self.discard_after(&result);
        let outcome = result.as_ref().map_or(Outcome::Failed, Clone::clone);
        self.change(|schedule| schedule.finish(ticket, outcome, self.now()));
        result.map(drop)
    }

    /// Frees some space, and returns whether there is more. The caller holds `contents` exclusively.
    async fn compact_once(&self) -> Result<bool> {
        self.needs_compaction.store(false, Ordering::Relaxed);
        let index = self.open_index().await?;
        let work = move || Ok((index.compact()?, index.size()?));
        let (has_more, size) = self.blocking(work).await?;
        self.metrics.index_bytes.set(size.cast_signed());
        self.needs_compaction.fetch_or(has_more, Ordering::Relaxed);
        Ok(has_more)
    }

    /// Indexes all changes so far, whatever their delays.
    pub(crate) async fn update(&self) -> Result<()> {
        if !self.config.enabled {
            return Ok(());
        }
        let mut changes = self.changes.subscribe();
        self.read_feed().await?;
        self.list().await?;
        let mut has_retried = false;
        loop {
            let (ticket, is_idle) = {
                let mut schedule = lock(&self.schedule);
                (schedule.next(Priority::Backlog), schedule.is_idle())
            };
            match ticket {
                Some(ticket) => self.process(ticket).await?,
                None if is_idle && has_retried => return Ok(()),
                None if is_idle => {
                    has_retried = true;
                    self.change(|schedule| schedule.retry(Duration::MAX));
                }
                None => _ = changes.changed().await,
            }
        }
    }

    /// Returns the index, and how much it has of some repositories, which are then indexed first.
    /// With `waits`, it learns of recent pushes and waits briefly for them.
    pub(crate) async fn prepare(
        &self,
        keys: &[RepositoryKey],
        waits: bool,
    ) -> (Option<Arc<Index>>, Coverage) {
        let (mut changes, is_narrow) = (self.changes.subscribe(), keys.len() <= FEW_REPOSITORIES);
        let refreshed = match (waits, is_narrow) {
            (false, _) => None,
            (true, true) => self.within(REFRESH_TIME, self.read_stamps(keys)).await,
            (true, false) => self.within(REFRESH_TIME, self.read_feed()).await,
        };
        self.current_index();
        let priority = match is_narrow {
            true => Priority::Wanted,
            false => Priority::Searched,
        };
        self.change(|schedule| schedule.searched(keys, priority));
        let wait = async {
            loop {
                let now = self.now();
                let Some(deadline) = lock(&self.schedule).deadline(keys, now) else {
                    return;
                };
                self.within(deadline - now, changes.changed()).await;
            }
        };
        if waits {
            // Further pushes must not extend the wait.
            self.within(INDEXING_WAIT, wait).await;
        }
        let (confined, residency) = (
            lock(&self.schedule).confined_domain(keys),
            self.state.storage.residency(),
        );
        if let Some(domain) = confined.filter(|it| residency.route(*it).is_some()) {
            // This relays the search. Where that is not possible, the coverage reports what is left out.
            let _not_relayed = residency.require(domain).await;
        }
        let (index, mut coverage) = (self.current_index(), lock(&self.schedule).coverage(keys));
        let is_informed = matches!(refreshed, Some(Ok(())))
            || self.now().saturating_sub(self.feed.last_success()) <= FEED_MAX_AGE;
        if index.is_none() || !is_informed {
            coverage.pending_repositories = coverage.repositories - coverage.omitted_repositories;
        }
        (index, coverage)
    }

    /// Changes the schedule, and wakes those who wait for that.
    fn change(&self, change: impl FnOnce(&mut Schedule)) {
        change(&mut lock(&self.schedule));
        self.changes.send_replace(());
    }

    /// Discards the index if an operation has found it damaged.
    fn discard_after<T>(&self, result: &Result<T>) {
        if let (Err(IndexingError::Index(error)), Some(index)) = (result, self.current_index()) {
            self.discard_if_damaged(&index, error);
        }
    }

    fn report(&self, operation: &str, result: Result<()>) {
        if let Err(error) = result {
            self.metrics.failures.inc();
            tracing::warn!(error = %error_chain(&error), "code search cannot {operation}");
        }
    }

    /// Runs a call on a thread of low priority.
    async fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let runtime = &self.state.runtime;
        let start = || runtime.in_background().unwrap_or_else(|_| runtime.clone());
        run_blocking(&*self.threads.get_or_init(start).tasks, "index code", call).await?
    }

    async fn within<T>(&self, time: Duration, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            result = Box::pin(work) => Some(result),
            () = self.sleep(time) => None,
        }
    }

    async fn sleep(&self, time: Duration) {
        self.state.runtime.clock.sleep(time).await;
    }

    fn now(&self) -> Duration {
        self.state.runtime.clock.monotonic()
    }
}
