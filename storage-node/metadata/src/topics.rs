//! Wakes the watchers of topics. Kept in memory only, and no part of the replicated state.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use storage_node_api::metadata::WatchCursor;
use tokio::sync::watch;

/// Topics are hashed into this many buckets, which bounds memory. Two topics in one bucket wake
/// each other's watchers.
const BUCKETS: u16 = 4096;

/// The position of the last batch that named a topic of each bucket.
#[derive(Debug, Default)]
pub(crate) struct Topics(Mutex<BTreeMap<u16, watch::Sender<WatchCursor>>>);

impl Topics {
    /// Records that the batch at this position named the topic.
    pub(crate) fn publish(&self, topic: &str, position: WatchCursor) {
        self.bucket(topic).send_if_modified(|last| {
            let is_newer = position > *last;
            *last = position.max(*last);
            is_newer
        });
    }

    /// Waits for a batch after the cursor that names the topic, and returns its position.
    pub(crate) async fn wait(&self, topic: &str, after: WatchCursor) -> WatchCursor {
        let mut positions = self.bucket(topic).subscribe();
        let position = positions.wait_for(|last| *last > after).await;
        position.map_or(after, |position| *position)
    }

    fn bucket(&self, topic: &str) -> watch::Sender<WatchCursor> {
        let [low, high, ..] = *blake3::hash(topic.as_bytes()).as_bytes();
        let bucket = u16::from_le_bytes([low, high]) % BUCKETS;
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        buckets.entry(bucket).or_default().clone()
    }
}
