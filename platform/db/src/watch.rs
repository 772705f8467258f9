use std::sync::Arc;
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
