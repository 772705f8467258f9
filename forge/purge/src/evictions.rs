//! Emptying every frontend's caches of the repositories that purges have changed.
//!
//! Each frontend follows `content_purge_evictions`, and keeps its id and position in a file beside its caches. Without
//! that file it starts from the beginning. It also reports the position in `content_purge_frontends`, by which a purge
//! waits for it. There is no heartbeat: a frontend that stays silent during an eviction counts as stopped, and catches
//! up before it serves again.
//!
//! A frontend reports an eviction only when the requests and jobs have ended that could still read the content before it.

use std::collections::VecDeque;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use git_id::HashKind;
use git_store::error_chain;
use platform_db::{Batch, Db, DbError, ReadPoint, scope, sql};
use platform_jobs::{EarlierReaders, JobError};
use runtime::{Timestamp, run_blocking};
use serde::Deserialize;

use crate::PurgeModule;
use crate::limits::{
    EVICTION_POLL, FRONTEND_RENEWAL, FRONTEND_WAIT, PAGE_ROWS, PAGE_TARGETS, POLL_DELAYS,
    READER_WAIT, STEP_PAUSE,
};
use crate::schema::{Purge, Stage, Target, parse};

const TOPIC: &str = "content_purge_evictions";

/// The file in the cache directory.
const POSITION_FILE: &str = "purge-position";

/// This frontend's progress.
#[derive(Debug, Default)]
pub(crate) struct Follower {
    id: i64,
    position: u64,
    /// The last position that was stored in the database, and when.
    reported: Option<(u64, Timestamp)>,
    /// The evictions that are done but not reported, the oldest first.
    unsettled: VecDeque<Unsettled>,
}

/// A page of evictions whose earlier readers may still store copies.
#[derive(Debug)]
struct Unsettled {
    previous_position: u64,
    readers: EarlierReaders,
    /// The monotonic time at which the wait ends.
    deadline: Duration,
}

impl Follower {
    /// Returns the position up to which no earlier reader is waited for.
    fn settle(&mut self, now: Duration) -> u64 {
        while let Some(oldest) = self.unsettled.front() {
            if !oldest.readers.have_ended() {
                if now < oldest.deadline {
                    return oldest.previous_position;
                }
                tracing::warn!("a purge continues without a request or job that takes too long");
            }
            self.unsettled.pop_front();
        }
        self.position
    }
}

/// A row of `content_purge_frontends`.
#[derive(Debug, Deserialize)]
pub(crate) struct FrontendRow {
    position: u64,
    last_seen: Timestamp,
}

impl FrontendRow {
    /// Returns whether a purge still waits for it.
    pub(crate) fn is_awaited(&self, purge: &Purge, now: Timestamp) -> bool {
        purge.stage == Stage::Evicting
            && self.position < purge.position
            && now < self.last_seen.max(purge.since).plus(FRONTEND_WAIT)
    }
}

/// Adds the statement that makes frontends evict a target. A position is at least the time, so that positions also
/// rise after a restore from a backup.
pub(crate) fn publish(db: &Db, target: &Target, batch: &mut Batch) {
    batch.push(sql!(
        "INSERT INTO content_purge_evictions (storage, object_format, position) VALUES ($1, $2, \
         (SELECT coalesce(max(position) + 1, $3) FROM content_purge_evictions WHERE position >= $3)) \
         ON CONFLICT (storage) DO UPDATE SET position = excluded.position",
        target.storage,
        target.object_format,
        db.now().max(Timestamp(1)),
    ));
    batch.notify(TOPIC);
}

impl PurgeModule {
    pub(crate) async fn frontends(&self) -> Result<Vec<FrontendRow>, DbError> {
        let select = "SELECT position, last_seen FROM content_purge_frontends ORDER BY last_seen DESC LIMIT $1";
        self.db.fetch_all(sql!(select, PAGE_ROWS)).await
    }

    /// Evicts what was purged while this frontend was not running. It must not serve if that fails.
    pub(crate) async fn evict_at_start(&self) -> Result<(), DbError> {
        let (mut follower, path) = (self.follower.lock().await, self.position_path());
        let read = move || fs::read_to_string(path).unwrap_or_default();
        let text = run_blocking(&*self.state.runtime.tasks, "read the purge position", read).await;
        let stored = text.ok().and_then(|text| {
            let (id, position) = text.trim().split_once(' ')?;
            id.parse().ok().zip(position.parse().ok())
        });
        (follower.id, follower.position) = stored.unwrap_or_else(|| (self.db.new_id(), 0));
        self.save(&follower).await;
        let evicted = Box::pin(self.evict_pending(&self.db, &mut follower)).await;
        evicted.map_err(|error| match error.downcast::<DbError>() {
            Ok(error) => *error,
            Err(error) => DbError::Decode(format!(
                "evict purged content from the caches: {}",
                error_chain(&*error)
            )),
        })
    }

    /// Evicts whenever a purge asks for it, until the future is dropped.
    pub(crate) async fn follow_evictions(&self) {
        // The notification comes from the nearest replica, and a stale read wakes no Raft group.
        let (db, clock) = (self.db.at(ReadPoint::Stale), &self.state.runtime.clock);
        let (mut watch, mut polled) = (db.watch(TOPIC), clock.monotonic());
        let mut has_failed = false;
        loop {
            let is_settled = self.follower.lock().await.unsettled.is_empty();
            let is_woken = if is_settled {
                watch.wait(EVICTION_POLL).await
            } else {
                clock.sleep(POLL_DELAYS.0).await;
                true
            };
            if is_woken || has_failed || clock.monotonic() >= polled + EVICTION_POLL {
                polled = clock.monotonic();
                let result = Box::pin(self.catch_up(&db)).await;
                if let (Err(error), false) = (&result, has_failed) {
                    let error = error_chain(&**error);
                    tracing::warn!(%error, "cannot evict purged content from the caches, retrying");
                }
                has_failed = result.is_err();
            }
        }
    }

    /// Does this frontend's pending evictions.
    async fn catch_up(&self, db: &Db) -> Result<(), JobError> {
        let mut follower = self.follower.lock().await;
        Box::pin(self.evict_pending(db, &mut follower)).await
    }

    /// Does this frontend's pending evictions, and gives its short jobs a moment to end, which saves a poll.
    pub(crate) async fn catch_up_patiently(&self) -> Result<(), JobError> {
        Box::pin(self.catch_up(&self.db)).await?;
        let earlier: Vec<EarlierReaders> = {
            let follower = self.follower.lock().await;
            let unsettled = follower.unsettled.iter();
            unsettled.map(|it| it.readers.clone()).collect()
        };
        if earlier.is_empty() {
            return Ok(());
        }
        let ended = async {
            for readers in &earlier {
                readers.wait_for_short_jobs().await;
            }
        };
        tokio::select! {
            biased;
            () = ended => {}
            () = self.state.runtime.clock.sleep(STEP_PAUSE) => {}
        }
        Box::pin(self.catch_up(&self.db)).await
    }

    async fn evict_pending(&self, db: &Db, follower: &mut Follower) -> Result<(), JobError> {
        loop {
            let select = "SELECT storage, object_format, position FROM content_purge_evictions \
                 WHERE position > $1 ORDER BY position LIMIT $2";
            let select = sql!(select, follower.position, PAGE_TARGETS);
            let page: Vec<(String, String, u64)> = db.fetch_all(select).await?;
            let Some(last) = page.last().map(|it| it.2) else {
                let age = match follower.unsettled.is_empty() {
                    true => FRONTEND_RENEWAL,
                    false => FRONTEND_WAIT / 5,
                };
                self.report(follower, age).await;
                return Ok(());
            };
            let mut evicted = Vec::new();
            for (storage, hash, _) in page {
                // It shows that this frontend is running, also if its evictions are slow or fail.
                self.report(follower, FRONTEND_WAIT / 5).await;
                let hash = HashKind::from_name(&hash).ok_or("unknown object format")?;
                let storage = parse(&storage)?;
                self.state.git.evict(storage, hash).await?;
                evicted.push(storage);
                let repository = self
                    .state
                    .forge
                    .repositories
                    .code_or_wiki_by_storage(storage)
                    .await?;
                if let Some(repository) = repository {
                    for step in self.steps_for(&repository) {
                        step.evict(&repository).await?;
                    }
                }
            }
            self.state.forge.blobs.evict_purged().await?;
            follower.unsettled.push_back(Unsettled {
                previous_position: follower.position,
                readers: self.state.git.cache.content_readers.take(&evicted),
                deadline: self.state.runtime.clock.monotonic() + READER_WAIT,
            });
            follower.position = last;
            self.save(follower).await;
        }
    }

    /// Stores the position if it has changed, or if the last report is older than `age`. The next poll repeats a failed
    /// write, which must not keep a frontend from starting.
    async fn report(&self, follower: &mut Follower, age: Duration) {
        let position = follower.settle(self.state.runtime.clock.monotonic());
        let now = self.db.now();
        if (follower.reported).is_some_and(|it| it.0 == position && now < it.1.plus(age)) {
            return;
        }
        // A frontend that starts without a quorum would wait for this write instead of serving reads.
        if scope::offline_age().is_some() {
            return;
        }
        let upsert = "INSERT INTO content_purge_frontends (id, position, last_seen) VALUES ($1, $2, $3) \
             ON CONFLICT (id) DO UPDATE SET position = excluded.position, last_seen = excluded.last_seen";
        let expire = "DELETE FROM content_purge_frontends WHERE last_seen + $2 < $1";
        let batch = vec![
            sql!(upsert, follower.id, position, now),
            sql!(expire, now, FRONTEND_RENEWAL.as_secs() * 3000),
        ];
        match self.db.execute(batch).await {
            Ok(_) => follower.reported = Some((position, now)),
            Err(error) => tracing::debug!(%error, "cannot report the position among the purges"),
        }
    }

    /// Writes the position file. Without it, the next start only repeats evictions.
    async fn save(&self, follower: &Follower) {
        let (path, text) = (
            self.position_path(),
            format!("{} {}\n", follower.id, follower.position),
        );
        let tasks = &*self.state.runtime.tasks;
        let written = run_blocking(tasks, "save the purge position", || fs::write(path, text));
        if let Ok(Err(error)) = written.await {
            tracing::debug!(%error, "cannot save the position among the purges");
        }
    }

    fn position_path(&self) -> PathBuf {
        self.state.config.cache_directory.join(POSITION_FILE)
    }
}
