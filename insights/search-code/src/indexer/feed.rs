//! Learns which repositories have changed.
//!
//! Jobs run on one frontend only and see no imports, so each frontend reads the storage tier's push
//! feed itself. Those reads are stale: they wake no sleeping group, and write nothing.

use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use domain::RepositoryKey;
use domain::repositories::ContentError;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, stream};
use platform_db::{SqlBuilder, sql};
use storage_node_api::backup::{FeedBounds, SlotSpan};
use storage_node_api::event::Kind;
use storage_node_api::order::{Answer, Query};
use storage_node_api::repository::Repository as Record;
use storage_node_api::{ReadPoint, RepositoryId, Slot};
use tokio::sync::Mutex as AsyncMutex;

use super::{Indexer, Result, lock};
use crate::limits::{CONCURRENT_FEEDS, FEED_PAGE};

#[derive(Debug)]
pub(super) struct Feed {
    /// The last event that was read of each slot.
    cursors: Mutex<HashMap<Slot, u64>>,
    /// The number of reads that were started.
    started: AtomicU64,
    /// The number of the last read that succeeded. It is locked during a read.
    finished: AsyncMutex<u64>,
    last_success: Mutex<Duration>,
}

impl Feed {
    pub(super) fn new(now: Duration) -> Self {
        Self {
            cursors: Mutex::default(),
            started: AtomicU64::new(0),
            finished: AsyncMutex::new(0),
            last_success: Mutex::new(now),
        }
    }

    pub(super) fn last_success(&self) -> Duration {
        *lock(&self.last_success)
    }
}

/// Returns a text that changes with a repository's refs. A restored repository may reach an earlier
/// version again, but not at the same time. It is empty while there is no content.
pub(super) fn stamp(record: &Record) -> String {
    match record.packs {
        0 => String::new(),
        _ => format!(
            "{}-{}-{}",
            record.id,
            record.version,
            record.changed.millis()
        ),
    }
}

impl Indexer {
    /// Schedules all changes that the feed had at the time of the call. Concurrent calls share a read.
    pub(super) async fn read_feed(&self) -> Result<()> {
        let before = self.feed.started.load(Ordering::SeqCst);
        let mut finished = self.feed.finished.lock().await;
        if *finished > before {
            return Ok(());
        }
        let number = self.feed.started.fetch_add(1, Ordering::SeqCst) + 1;
        let map = self.state.storage.map().await.map_err(ContentError::from)?;
        let reads = stream::iter(map.groups).map(|range| self.read_group(range.first, range.last));
        let results: Vec<_> = reads.buffer_unordered(CONCURRENT_FEEDS).collect().await;
        results.into_iter().collect::<Result<()>>()?;
        *finished = number;
        *lock(&self.feed.last_success) = self.now();
        Ok(())
    }

    async fn read_group(&self, first: Slot, last: Slot) -> Result<()> {
        let query = Query::Feeds(SlotSpan { first, last });
        let Answer::Feeds(feeds) = self.query(first, ReadPoint::Stale, query).await? else {
            return Err(ContentError::UnexpectedAnswer.into());
        };
        for feed in feeds {
            self.read_slot(feed).await?;
        }
        Ok(())
    }

    async fn read_slot(&self, feed: FeedBounds) -> Result<()> {
        let slot = feed.slot;
        let mut after = lock(&self.feed.cursors).get(&slot).copied().unwrap_or(0);
        while after < feed.last {
            let (mut events, mut first_kept) = (Vec::new(), feed.first_kept);
            if feed.first_kept <= feed.last {
                let limit = FEED_PAGE;
                let query = Query::Events { slot, after, limit };
                let Answer::Events(page) = self.query(slot, ReadPoint::Stale, query).await? else {
                    return Err(ContentError::UnexpectedAnswer.into());
                };
                (events, first_kept) = (page.events, page.first_kept);
            }
            let dropped = first_kept.saturating_sub(1);
            if dropped > after {
                self.change(|schedule| schedule.missed(slot));
            }
            let reached = events.last().map_or(dropped, |event| event.sequence);
            events.retain(|event| may_move_default_branch(&event.kind));
            self.schedule_changed(events.iter().map(|event| event.repository).collect())
                .await?;
            if reached <= after {
                // This replica is behind the one that gave the bounds.
                break;
            }
            after = reached;
            lock(&self.feed.cursors).insert(slot, after);
        }
        Ok(())
    }

    async fn schedule_changed(&self, repositories: HashSet<RepositoryId>) -> Result<()> {
        if repositories.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(repositories.iter().map(ToString::to_string));
        let select = SqlBuilder::new(sql!("SELECT id FROM repositories"))
            .push_in("WHERE storage", names)
            .build();
        let keys: Vec<RepositoryKey> = self.state.forge.db.fetch_all(select).await?;
        self.change(|schedule| keys.into_iter().for_each(|key| schedule.changed(key)));
        Ok(())
    }

    /// Schedules all acknowledged changes of a few repositories.
    pub(super) async fn read_stamps(&self, keys: &[RepositoryKey]) -> Result<()> {
        let select = SqlBuilder::new(sql!("SELECT id, storage FROM repositories"))
            .push_in("WHERE id", keys)
            .build();
        let rows: Vec<(RepositoryKey, String)> = self.state.forge.db.fetch_all(select).await?;
        let reads = rows.into_iter().map(|(key, id)| self.read_stamp(key, id));
        try_join_all(reads).await.map(drop)
    }

    async fn read_stamp(&self, key: RepositoryKey, storage: String) -> Result<()> {
        let id = storage.parse().map_err(|_| ContentError::Gone)?;
        let record = self.record(id, ReadPoint::Linearizable).await?;
        let stamp = stamp(&record.ok_or(ContentError::Gone)?);
        self.change(|schedule| schedule.observed(key, &stamp));
        Ok(())
    }

    pub(super) async fn record(
        &self,
        id: RepositoryId,
        point: ReadPoint,
    ) -> Result<Option<Record>> {
        match self.query(id.slot(), point, Query::Repository(id)).await? {
            Answer::Repository(record) => Ok(record),
            _ => Err(ContentError::UnexpectedAnswer.into()),
        }
    }

    async fn query(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer> {
        let response = self.state.storage.read(slot, point, query).await;
        Ok(response.map_err(ContentError::from)?)
    }
}

fn may_move_default_branch(event: &Kind) -> bool {
    match event {
        Kind::Pushed { changes, .. } => {
            let mut names = changes.iter().map(|change| change.name.as_str());
            names.any(|name| name.starts_with("refs/heads/"))
        }
        Kind::Forked { .. } | Kind::HeadMoved { .. } => true,
        Kind::Created | Kind::Sealed | Kind::Deleted => false,
    }
}
