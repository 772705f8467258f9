use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use storage_node_api::Storage;
use storage_node_api::metadata::WatchCursor;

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

/// Counts the batches of this process that have named each topic. Topics share a few counters.
#[derive(Debug, Default)]
pub(crate) struct OwnNotifications([AtomicU64; 32]);

impl OwnNotifications {
    pub(crate) fn of(&self, topic: &str) -> &AtomicU64 {
        &self.0[topic.bytes().map(usize::from).sum::<usize>() % self.0.len()]
    }
}
