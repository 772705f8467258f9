//! The notification that the push feed may have new events.

use tokio::sync::watch;

use crate::Timestamp;
use crate::metadata::WatchCursor;

/// The topic of [`Metadata::watch`](crate::Metadata::watch) that each entry of a data group notifies. The storage tier serves
/// it, also where the metadata is in PostgreSQL.
pub const FEED_TOPIC: &str = "@feed";

/// Wakes the watchers of [`FEED_TOPIC`].
///
/// The groups have no common position, so a cursor is a time in microseconds. It stays valid on another node, up to the
/// difference of their clocks.
#[derive(Clone, Debug, Default)]
pub struct FeedSignal(watch::Sender<WatchCursor>);

impl FeedSignal {
    /// Records that a data group has applied entries.
    pub fn notify(&self, now: Timestamp) {
        let micros = now.millis().saturating_mul(1000);
        self.0
            .send_modify(|last| last.0 = micros.max(last.0.saturating_add(1)));
    }

    /// Waits for a notification after the cursor and returns its cursor, or `after` once `timeout` has ended.
    pub async fn wait(&self, after: WatchCursor, timeout: impl Future) -> WatchCursor {
        let mut cursors = self.0.subscribe();
        tokio::select! {
            biased;
            Ok(cursor) = cursors.wait_for(|last| *last > after) => *cursor,
            _ = timeout => after,
        }
    }
}
