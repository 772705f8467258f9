//! The relay, which turns the storage tier's push feed into events and truncates the feed.
//!
//! After a change, every worker polls the feed's bounds with one stale read per group, which wakes no sleeping group,
//! and touches SQL only when a slot is ahead of its cursor. A cursor moves by compare-and-swap in the
//! batch that routes the events, so overlapping relays publish each entry once. The lease only
//! saves duplicate work; it is renewed by those batches, so an idle relay writes nothing.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::{StreamExt, stream};
use platform_db::{Batch, CommitError, Commits, Db, DbError, FeedWatch, Guard, ReadPoint, sql};
use storage_node_api::Slot;
use storage_node_api::backup::{FeedBounds, SlotSpan};
use storage_node_api::event::Events;
use storage_node_api::order::{Answer, Command, Query, ReadError};
use tokio::sync::Notify;

use crate::events::feed::{OwnerQuery, convert};
use crate::events::router::{NewEvent, Pass, Router, Source};
use crate::limits::{
    ERROR_PAUSE, HINTED_INTERVAL, HINTED_POLLS, MAX_PAYLOAD_BYTES, RELAY_INTERVAL, RELAY_LEASE,
    ROUTED_EVENTS, TRUNCATE_INTERVAL,
};
use crate::metrics::Metrics;
use crate::{Registry, error_chain};

/// The most groups that are read at once.
const CONCURRENT_READS: usize = 16;

/// The last relayed sequence number of each slot.
type Cursors = BTreeMap<u16, u64>;

#[derive(Debug, thiserror::Error)]
enum FeedError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Commit(#[from] CommitError),
    #[error(transparent)]
    Db(#[from] DbError),
    #[error("the group sent an unexpected response")]
    UnexpectedResponse,
}

/// A handle by which a module announces a push whose event is urgent.
#[derive(Clone, Debug, Default)]
pub struct RelayHint(Arc<Notify>);

impl RelayHint {
    /// Makes this process poll the feed often for a short time, even if another one holds the lease.
    pub fn expect_push(&self) {
        self.0.notify_one();
    }
}

#[derive(Debug)]
pub(crate) struct Relay {
    hint: RelayHint,
    owner_query: Option<OwnerQuery>,
    db: Db,
    holder: i64,
    metrics: Metrics,
    /// The cursors as last read or written. The stored ones are never behind these.
    cached: Mutex<Cursors>,
}

/// A page of events being assembled, and the batch that moves their cursors.
#[derive(Default)]
struct Step {
    events: Vec<NewEvent>,
    batch: Batch,
    payload_bytes: usize,
    relayed: u64,
    missed: u64,
    cursors: Cursors,
}

impl Step {
    /// Returns whether one more event fits.
    fn has_room(&self, payload_bytes: usize) -> bool {
        self.events.len().max(self.cursors.len()) < ROUTED_EVENTS
            && self.payload_bytes + payload_bytes <= MAX_PAYLOAD_BYTES
    }
}

impl Relay {
    pub(crate) fn new(db: Db, metrics: Metrics, registry: &Registry) -> Self {
        Self {
            hint: registry.relay_hint(),
            owner_query: registry.owner_query,
            holder: db.new_id(),
            db,
            metrics,
            cached: Mutex::default(),
        }
    }

    pub(crate) async fn run(&self, router: Router<'_>) {
        let clock = &self.db.runtime().clock;
        let relay = async {
            let (mut feed, mut hinted_polls) = (FeedWatch::new(&self.db, RELAY_INTERVAL), 0);
            loop {
                match self.pass(router, hinted_polls > 0).await {
                    Ok(true) => {}
                    Ok(false) if hinted_polls > 0 => {
                        hinted_polls -= 1;
                        clock.sleep(HINTED_INTERVAL).await;
                    }
                    Ok(false) => tokio::select! {
                        biased;
                        () = self.hint.0.notified() => hinted_polls = HINTED_POLLS,
                        () = feed.wait() => {}
                    },
                    Err(error) => {
                        tracing::warn!(%error, "push feed relay failed, retrying");
                        clock.sleep(ERROR_PAUSE).await;
                    }
                }
            }
        };
        let truncate = async {
            loop {
                clock.sleep(TRUNCATE_INTERVAL).await;
                if let Err(error) = self.truncate().await {
                    tracing::warn!(%error, "cannot truncate the push feed");
                }
            }
        };
        tokio::join!(relay, truncate);
    }

    /// Relays one batch. Returns whether a backlog remains that can be relayed at once.
    pub(crate) async fn pass(
        &self,
        router: Router<'_>,
        ignores_lease: bool,
    ) -> Result<bool, DbError> {
        let mut feeds = self.feeds().await.concat();
        let behind = |cursors: &Cursors, feed: &FeedBounds| feed.last > cursor(cursors, feed);
        {
            let cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
            feeds.retain(|feed| behind(&cached, feed));
        }
        if feeds.is_empty() || (!ignores_lease && self.is_leased_elsewhere().await) {
            return Ok(false);
        }
        let cursors = self.load_cursors().await?;
        feeds.retain(|feed| behind(&cursors, feed));
        if feeds.is_empty() {
            return Ok(false);
        }
        // Start anywhere, so that busy slots cannot starve the ones after them.
        let start = self.db.runtime().random.u64() as usize % feeds.len();
        feeds.rotate_left(start);
        let mut step = Step::default();
        let mut has_backlog = false;
        for feed in &feeds {
            if !step.has_room(0) {
                has_backlog = true;
                break;
            }
            let from = cursor(&cursors, feed);
            match self.add_slot(&mut step, feed, from).await {
                Ok(to) => has_backlog |= from < to && to < feed.last,
                Err(error) => {
                    let error = error_chain(&error);
                    tracing::warn!(slot = feed.slot.0, %error, "cannot read the push feed");
                }
            }
        }
        Ok(self.commit(router, step, ignores_lease).await? && has_backlog)
    }

    /// Adds a slot's entries after `from` to the step, as many as fit. Returns the new cursor.
    async fn add_slot(
        &self,
        step: &mut Step,
        feed: &FeedBounds,
        from: u64,
    ) -> Result<u64, FeedError> {
        let query = Query::Events {
            slot: feed.slot,
            // One more entry at each end, since an event counts the refs of its neighbours.
            after: from.saturating_sub(1),
            limit: ROUTED_EVENTS as u32 + 2,
        };
        let Answer::Events(page) = self.read(feed.slot, ReadPoint::Stale, query).await? else {
            return Err(FeedError::UnexpectedResponse);
        };
        // Convert first: after an error the step must have no event without its cursor move.
        let (mut entries, mut owners) = (Vec::new(), BTreeMap::new());
        for index in relayable(&page, from) {
            let (entry, mut event) = (&page.events[index], convert(&self.db, &page.events, index)?);
            if let Some((event, query)) = event.as_mut().zip(self.owner_query) {
                let owner = match owners.entry(entry.repository) {
                    Entry::Occupied(known) => *known.get(),
                    Entry::Vacant(new) => {
                        *new.insert(self.db.fetch_optional(query(entry.repository)).await?)
                    }
                };
                event.tenant = owner.unwrap_or(event.tenant);
            }
            entries.push((entry.sequence, event));
        }
        let mut to = from.max(page.first_kept.saturating_sub(1));
        step.missed += to - from;
        for (sequence, event) in entries {
            if let Some(event) = event {
                if !step.has_room(event.payload.len()) {
                    break;
                }
                step.payload_bytes += event.payload.len();
                step.events.push(event);
            }
            step.relayed += 1;
            to = sequence;
        }
        if to > from {
            let advance = sql!(
                "INSERT INTO feed_cursors (slot, relayed) VALUES ($1, $2) ON CONFLICT (slot) \
                 DO UPDATE SET relayed = $2 WHERE feed_cursors.relayed = $3",
                feed.slot.0,
                to,
                from
            );
            step.batch.push(advance.guarded(Guard::Rows(1)));
            step.cursors.insert(feed.slot.0, to);
        }
        Ok(to)
    }

    /// Commits a step and takes the lease. Returns false if it is empty or another relay was first.
    async fn commit(
        &self,
        router: Router<'_>,
        mut step: Step,
        ignores_lease: bool,
    ) -> Result<bool, DbError> {
        if step.batch.is_empty() {
            return Ok(false);
        }
        let now = self.db.now();
        let lease = sql!(
            "INSERT INTO feed_lease (id, holder, until) VALUES (1, $1, $2) ON CONFLICT (id) \
             DO UPDATE SET holder = $1, until = $2 \
             WHERE feed_lease.holder = $1 OR feed_lease.until <= $3 OR $4 = 1",
            self.holder,
            now.plus(RELAY_LEASE),
            now,
            ignores_lease
        );
        step.batch.push(lease.guarded(Guard::Rows(1)));
        if router.route(&step.events, Source::Feed, step.batch).await? == Pass::Lost {
            return Ok(false);
        }
        self.cached
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(step.cursors);
        self.metrics.relayed.inc_by(step.relayed);
        if step.missed > 0 {
            self.metrics.missed.inc_by(step.missed);
            let count = step.missed;
            tracing::error!(count, "the push feed overflowed; events were not delivered");
        }
        Ok(true)
    }

    /// Removes relayed entries from the feed. Only groups that have some are woken.
    async fn truncate(&self) -> Result<(), DbError> {
        let cursors = self.load_cursors().await?;
        for mut feeds in self.feeds().await {
            feeds.retain(|feed| feed.first_kept <= cursor(&cursors, feed));
            if let Err(error) = self.truncate_group(&feeds, &cursors).await {
                tracing::warn!(error = %error_chain(&error), "cannot truncate the push feed");
            }
        }
        Ok(())
    }

    async fn truncate_group(
        &self,
        feeds: &[FeedBounds],
        cursors: &Cursors,
    ) -> Result<(), FeedError> {
        let commits = Commits::new(self.db.storage().clone(), self.db.runtime().clone());
        for feed in feeds {
            // A backup copies the cursors first and the feed later, and needs the entries in between.
            // `cursors` was read before this check, so a backup that starts after it has later ones.
            let hold = self.read(feed.slot, ReadPoint::Linearizable, Query::Hold);
            match hold.await? {
                Answer::Hold(Some(hold)) if hold.until > self.db.now() => return Ok(()),
                Answer::Hold(_) => {}
                _ => return Err(FeedError::UnexpectedResponse),
            }
            let command = Command::TruncateEvents {
                slot: feed.slot,
                keep_from: cursor(cursors, feed) + 1,
            };
            commits.commit(feed.slot, command).await?;
        }
        Ok(())
    }

    /// Reads the feed bounds of each group that responds.
    async fn feeds(&self) -> Vec<Vec<FeedBounds>> {
        let groups = match self.db.storage().map().await {
            Ok(map) => map.groups,
            Err(error) => {
                tracing::debug!(%error, "cannot read the cluster map");
                return Vec::new();
            }
        };
        let reads = stream::iter(groups).map(|range| async move {
            let (first, last) = (range.first, range.last);
            let query = Query::Feeds(SlotSpan { first, last });
            match self.read(first, ReadPoint::Stale, query).await {
                Ok(Answer::Feeds(feeds)) => feeds,
                response => {
                    tracing::debug!(slot = first.0, ?response, "cannot read the push feed");
                    Vec::new()
                }
            }
        });
        reads.buffer_unordered(CONCURRENT_READS).collect().await
    }

    /// Only saves work, since the commit checks the lease. A replica that is still catching up may lack the table.
    async fn is_leased_elsewhere(&self) -> bool {
        let select = sql!(
            "SELECT holder FROM feed_lease WHERE holder <> $1 AND until > $2",
            self.holder,
            self.db.now()
        );
        let db = self.db.at(ReadPoint::Stale);
        matches!(db.fetch_optional::<i64>(select).await, Ok(Some(_)))
    }

    async fn load_cursors(&self) -> Result<Cursors, DbError> {
        let select = sql!("SELECT slot, relayed FROM feed_cursors");
        let rows: Vec<(u16, u64)> = self.db.fetch_all(select).await?;
        let cursors: Cursors = rows.into_iter().collect();
        *self.cached.lock().unwrap_or_else(PoisonError::into_inner) = cursors.clone();
        Ok(cursors)
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        self.db.storage().read(slot, point, query).await
    }
}

/// Returns the positions of a page's entries after `from`. If the feed goes on, the last entry waits
/// for the next page, which has its neighbour.
fn relayable(page: &Events, from: u64) -> Range<usize> {
    let start = page.events.partition_point(|it| it.sequence <= from);
    let is_cut = page.events.last().is_some_and(|it| it.sequence < page.last);
    let count = page.events.len() - start;
    let count = count - usize::from(is_cut && count > 1);
    start..start + count.min(ROUTED_EVENTS)
}

fn cursor(cursors: &Cursors, feed: &FeedBounds) -> u64 {
    cursors.get(&feed.slot.0).copied().unwrap_or(0)
}
