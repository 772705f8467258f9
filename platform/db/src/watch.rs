use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use runtime::Clock;
use storage_node_api::Storage;
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::metadata::WatchCursor;

use crate::Db;

/// How often the push feed is read while nothing is pushed.
pub const IDLE_FEED_INTERVAL: Duration = Duration::from_secs(30);

/// How long the push feed is polled after a notification. The replica that a reader asks may have the event only later, and
/// another relay may hold the lease.
pub const ACTIVE_FEED_TIME: Duration = Duration::from_secs(15);

/// A subscription to one topic. Wake-ups are hints that may be spurious or missed, so callers read
/// after every return and choose a timeout that serves as their poll interval.
#[derive(Debug)]
pub struct Watch {
    storage: Arc<dyn Storage>,
    topic: String,
    cursor: WatchCursor,
}

impl Watch {
    pub(crate) fn new(storage: Arc<dyn Storage>, topic: &str) -> Self {
        Self {
            storage,
            topic: topic.to_owned(),
            cursor: WatchCursor::default(),
        }
    }

    /// Waits until a batch has notified the topic since the previous return, or for `timeout`.
    /// Returns whether it was woken. Cancelling the call loses no notification.
    #[boxed::future]
    pub async fn wait(&mut self, timeout: Duration) -> bool {
        let previous = self.cursor;
        self.cursor = self.storage.watch(&self.topic, previous, timeout).await;
        self.cursor > previous
    }
}

/// Paces a reader of the push feed: it polls after changes, and otherwise sleeps until the next one.
#[derive(Debug)]
pub struct FeedWatch {
    watch: Watch,
    clock: Arc<dyn Clock>,
    interval: Duration,
    active_until: Duration,
}

impl FeedWatch {
    /// Creates the watch of a reader that polls at `interval`.
    pub fn new(db: &Db, interval: Duration) -> Self {
        let clock = Arc::clone(&db.runtime().clock);
        Self {
            watch: db.watch(FEED_TOPIC),
            active_until: clock.monotonic() + ACTIVE_FEED_TIME,
            clock,
            interval,
        }
    }

    /// Waits until the feed should be read again. Cancelling the call loses no notification.
    #[boxed::future]
    pub async fn wait(&mut self) {
        if self.clock.monotonic() < self.active_until {
            self.clock.sleep(self.interval).await;
        } else if self.watch.wait(IDLE_FEED_INTERVAL).await {
            self.active_until = self.clock.monotonic() + ACTIVE_FEED_TIME;
        }
    }
}

/// Counts the batches of this process that have named each topic. Topics share a few counters.
#[derive(Debug, Default)]
pub(crate) struct OwnNotifications([AtomicU64; 32]);

impl OwnNotifications {
    pub(crate) fn of(&self, topic: &str) -> &AtomicU64 {
        &self.0[topic.bytes().map(usize::from).sum::<usize>() % self.0.len()]
    }
}
