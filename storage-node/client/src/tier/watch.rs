//! Long polls for topics.
//!
//! They bypass the hedging and the latency records of reads: a long wait says nothing about a node.

use std::time::Duration;

use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::limits::{MAX_TOPIC_BYTES, MAX_WATCH_WAIT};
use storage_node_api::map::DEADLINE_VERSION;
use storage_node_api::metadata::WatchCursor;

use super::client::Client;
use super::pace::Deadline;

/// The pause after no node could be watched.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl Client {
    /// Implements [`Metadata::watch`](storage_node_api::Metadata::watch).
    pub(super) async fn watch_topic(
        &self,
        topic: &str,
        after: WatchCursor,
        timeout: Duration,
    ) -> WatchCursor {
        let clock = &self.runtime.clock;
        let deadline = Deadline::after(clock, timeout);
        let polls = async {
            loop {
                match self.poll_nearest(topic, after).await {
                    Some(cursor) if cursor > after => return cursor,
                    Some(_) => {}
                    None => clock.sleep(RETRY_PAUSE).await,
                }
            }
        };
        deadline.within(timeout, polls).await.unwrap_or(after)
    }

    /// Makes one long poll on the nearest node that serves it.
    async fn poll_nearest(&self, topic: &str, after: WatchCursor) -> Option<WatchCursor> {
        let map = self.maps.current(&self.deadline()).await?;
        if topic.len() > MAX_TOPIC_BYTES {
            return None;
        }
        if topic == FEED_TOPIC && map.machine_version < DEADLINE_VERSION {
            // Nodes of 1.1.0 never notify this topic, so its readers keep polling.
            return Some(WatchCursor(after.0 + 1));
        }
        let patience = MAX_WATCH_WAIT + self.config.patience;
        for id in self.nearest(&map) {
            let node = self.link(&map, id)?;
            let poll = node.watch(topic, after, MAX_WATCH_WAIT);
            match Deadline::after(&self.runtime.clock, patience)
                .within(patience, poll)
                .await
            {
                Some(Ok(cursor)) => return Some(cursor),
                failed => tracing::debug!(node.id = id.0, ?failed, "a watch failed"),
            }
        }
        None
    }
}
