//! Emptying every frontend's caches of the repositories that purges have changed.
//!
//! Each frontend follows `content_purge_evictions`, and keeps its id and position in a file beside its caches. Without
//! that file it starts from the beginning. It also reports the position in `content_purge_frontends`, by which a purge
//! waits for it. There is no heartbeat between purges: a frontend that stays silent during an eviction counts as stopped, and catches
//! up before it serves again.
//!
//! With its position, a frontend reports the requests and jobs that have run since before an eviction, and keeps
//! reporting until they have ended. They end with its process, so those of a stopped frontend do not count.

use std::collections::HashSet;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use git_id::HashKind;
use git_store::error_chain;
use platform_db::{Batch, Db, DbError, ReadPoint, SqlBuilder, ToValue, scope, sql};
use platform_jobs::{JobError, Reader, ReaderHandle, ReaderKind};
use runtime::{Timestamp, run_blocking};
use serde::Deserialize;
use storage_node_api::RepositoryId;

use crate::PurgeModule;
use crate::limits::{
    EVICTION_POLL, FRONTEND_HEARTBEAT, FRONTEND_RENEWAL, FRONTEND_WAIT, INSERTED_ROWS, PAGE_ROWS,
    PAGE_TARGETS, POLL_DELAYS, STEP_PAUSE,
};
use crate::schema::{PurgeId, Target, parse};

const TOPIC: &str = "content_purge_evictions";

/// The file in the cache directory.
const POSITION_FILE: &str = "purge-position";

/// This frontend's progress.
#[derive(Debug, Default)]
pub(crate) struct Follower {
    id: i64,
    /// The host and the process, by which an administrator finds this frontend.
    host: String,
    position: u64,
    /// The last report that was stored in the database, and when.
    reported: Option<(Report, Timestamp)>,
    /// The readers that may still store copies, the oldest first, each with the position before its eviction.
    readers: Vec<(u64, ReaderHandle)>,
}

/// A frontend's position, and its oldest earlier reader of each repository.
#[derive(Debug, PartialEq)]
struct Report {
    position: u64,
    readers: Vec<(u64, Reader)>,
}

impl Follower {
    /// Forgets the readers that have ended, and returns what is to be reported.
    fn refresh(&mut self) -> Report {
        let (mut seen, mut readers) = (HashSet::new(), Vec::new());
        self.readers.retain(|(position, handle)| {
            let Some(reader) = handle.running() else {
                return false;
            };
            if seen.insert(reader.repository) {
                readers.push((*position, reader));
            }
            true
        });
        let position = self.position;
        Report { position, readers }
    }
}

/// A frontend that a purge waits for: for a reader, or else for its eviction.
#[derive(Debug, Deserialize)]
pub(crate) struct Awaited {
    pub(crate) purge_id: PurgeId,
    pub(crate) frontend_id: i64,
    pub(crate) host: String,
    pub(crate) kind: Option<ReaderKind>,
    pub(crate) since: Option<Timestamp>,
}

/// Returns the name of this host and the id of this process.
fn describe_process() -> String {
    let host = fs::read_to_string("/proc/sys/kernel/hostname");
    let host = host.as_deref().map_or("unknown host", str::trim);
    format!("{host}, process {}", std::process::id())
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
    /// Returns what some purges that are evicting wait for on running frontends.
    pub(crate) async fn awaited(&self, purges: &[PurgeId]) -> Result<Vec<Awaited>, DbError> {
        if purges.is_empty() {
            return Ok(Vec::new());
        }
        let select = sql!(
            "SELECT p.id AS purge_id, f.id AS frontend_id, f.host, r.kind, r.since FROM content_purges p \
             JOIN content_purge_frontends f ON f.last_seen + $1 > $2 OR p.since + $1 > $2 \
             LEFT JOIN content_purge_readers r ON r.frontend_id = f.id AND r.position < p.position \
             AND (r.storage = '' OR EXISTS \
             (SELECT 1 FROM content_purge_targets t WHERE t.purge_id = p.id AND t.storage = r.storage)) \
             WHERE (f.position < p.position OR r.kind IS NOT NULL)",
            FRONTEND_WAIT.as_secs() * 1000,
            self.db.now()
        );
        let select = SqlBuilder::new(select)
            .push_in("AND p.id", purges.iter().copied())
            .push(sql!("ORDER BY r.since, f.id LIMIT $1", PAGE_ROWS))
            .build();
        self.db.fetch_all(select).await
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
        follower.host = describe_process();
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
            let is_settled = self.follower.lock().await.readers.is_empty();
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
        let short_jobs: Vec<ReaderHandle> = {
            let follower = self.follower.lock().await;
            let mut handles = Vec::from_iter(follower.readers.iter().map(|it| it.1.clone()));
            if handles.is_empty() {
                return Ok(());
            }
            handles.retain(|it| it.running().is_some_and(|it| it.repository.is_none()));
            handles
        };
        let ended = async {
            for job in &short_jobs {
                job.ended().await;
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
                let age = match follower.readers.is_empty() {
                    true => FRONTEND_RENEWAL,
                    false => FRONTEND_HEARTBEAT,
                };
                self.report(follower, age).await;
                return Ok(());
            };
            let mut evicted = Vec::new();
            for (storage, hash, _) in page {
                let hash = HashKind::from_name(&hash).ok_or("unknown object format")?;
                let storage: RepositoryId = parse(&storage)?;
                let mut eviction = Box::pin(self.evict(storage, hash));
                loop {
                    // It shows that this frontend is running, also if the eviction fails or waits for a repack.
                    self.report(follower, FRONTEND_HEARTBEAT).await;
                    tokio::select! {
                        biased;
                        result = &mut eviction => break result?,
                        () = self.state.runtime.clock.sleep(FRONTEND_HEARTBEAT) => {}
                    }
                }
                evicted.push(storage);
            }
            self.state.forge.blobs.evict_purged().await?;
            let previous = std::mem::replace(&mut follower.position, last);
            let readers = self.state.git.cache.content_readers.take(&evicted);
            let readers = readers.into_iter().map(|handle| (previous, handle));
            follower.readers.extend(readers);
            self.save(follower).await;
        }
    }

    async fn evict(&self, storage: RepositoryId, hash: HashKind) -> Result<(), JobError> {
        self.state.git.evict(storage, hash).await?;
        let repositories = &self.state.forge.repositories;
        if let Some(repository) = repositories.code_or_wiki_by_storage(storage).await? {
            for step in self.steps_for(&repository) {
                step.evict(&repository).await?;
            }
        }
        Ok(())
    }

    /// Stores the position and the readers if they have changed, or if the last report is older than `age`. The next poll
    /// repeats a failed write, which must not keep a frontend from starting.
    async fn report(&self, follower: &mut Follower, age: Duration) {
        let (report, id, now) = (follower.refresh(), follower.id, self.db.now());
        let reported = follower.reported.as_ref();
        if reported.is_some_and(|it| it.0 == report && now < it.1.plus(age)) {
            return;
        }
        // A frontend that starts without a quorum would wait for this write instead of serving reads.
        if scope::offline_age().is_some() {
            return;
        }
        let upsert = "INSERT INTO content_purge_frontends (id, position, last_seen, host) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (id) DO UPDATE SET position = excluded.position, last_seen = excluded.last_seen, \
             host = excluded.host";
        let expire = "DELETE FROM content_purge_frontends WHERE last_seen + $2 < $1";
        let clear = "DELETE FROM content_purge_readers \
             WHERE frontend_id = $1 OR frontend_id NOT IN (SELECT f.id FROM content_purge_frontends f)";
        let mut batch = vec![
            sql!(upsert, id, report.position, now, follower.host.as_str()),
            sql!(expire, now, FRONTEND_RENEWAL.as_secs() * 3000),
            sql!(clear, id),
        ];
        for readers in report.readers.chunks(INSERTED_ROWS) {
            let rows = readers.iter().map(|(position, reader)| {
                let storage = reader.repository.map(|it| it.to_string());
                [
                    id.to_value(),
                    storage.unwrap_or_default().to_value(),
                    position.to_value(),
                    reader.kind.to_value(),
                    reader.since.to_value(),
                ]
            });
            let insert =
                "INSERT INTO content_purge_readers (frontend_id, storage, position, kind, since)";
            batch.push(SqlBuilder::new(sql!(insert)).push_values(rows).build());
        }
        match self.db.execute(batch).await {
            Ok(_) => follower.reported = Some((report, now)),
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
