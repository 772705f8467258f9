//! Wakes the watchers of topics, by `LISTEN` and `NOTIFY`.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use sqlx::postgres::PgListener;
use sqlx::{Executor, PgPool};
use storage_node_api::metadata::WatchCursor;
use tokio::sync::watch;

use crate::connect::within;
use crate::limits::{CONNECT_TIMEOUT, RECONNECT_DELAY, RESPONSE_TIMEOUT};

/// The one channel that carries all topics.
pub(crate) const CHANNEL: &str = "devflow";

/// Topics are hashed into this many buckets, which bounds memory. Topics in one bucket wake each
/// other's watchers.
const BUCKETS: u16 = 4096;

/// The sequence number of the last batch that named a topic of each bucket.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topics(Arc<Mutex<HashMap<u16, watch::Sender<WatchCursor>>>>);

/// Returns the notification that the batch with this sequence number named the topic.
pub(crate) fn payload(topic: &str, sequence: u64) -> String {
    format!("{} {sequence}", bucket(topic))
}

fn bucket(topic: &str) -> u16 {
    let [low, high, ..] = *blake3::hash(topic.as_bytes()).as_bytes();
    u16::from_le_bytes([low, high]) % BUCKETS
}

pub(crate) async fn listen(pool: &PgPool) -> sqlx::Result<PgListener> {
    let mut listener = PgListener::connect_with(pool).await?;
    listener.eager_reconnect(false);
    within(CONNECT_TIMEOUT, listener.listen(CHANNEL)).await?;
    Ok(listener)
}

impl Topics {
    /// Waits for a batch after the cursor that names the topic, and returns its cursor.
    pub(crate) async fn wait(&self, topic: &str, after: WatchCursor) -> WatchCursor {
        let mut cursors = self.sender(bucket(topic)).subscribe();
        let cursor = cursors.wait_for(|last| *last > after).await;
        cursor.map_or(after, |cursor| *cursor)
    }

    /// Receives notifications forever. Those sent while it reconnects are missed.
    pub(crate) async fn follow(self, mut listener: PgListener, pool: PgPool) {
        loop {
            if let Err(error) = self.receive(&mut listener).await {
                tracing::debug!(%error, "database notifications interrupted, reconnecting");
            }
            drop(listener);
            listener = loop {
                tokio::time::sleep(RECONNECT_DELAY).await;
                if let Ok(listener) = listen(&pool).await {
                    break listener;
                }
            };
        }
    }

    /// Returns when the connection is lost.
    async fn receive(&self, listener: &mut PgListener) -> sqlx::Result<()> {
        loop {
            let Ok(received) = tokio::time::timeout(RESPONSE_TIMEOUT, listener.try_recv()).await
            else {
                // A ping tells a quiet connection from a dead one, and keeps firewalls open.
                within(CONNECT_TIMEOUT, listener.execute("SELECT 1")).await?;
                continue;
            };
            let Some(notification) = received? else {
                return Ok(());
            };
            if let Some((bucket, sequence)) = notification.payload().split_once(' ')
                && let (Ok(bucket), Ok(sequence)) = (bucket.parse(), sequence.parse())
            {
                self.sender(bucket).send_replace(WatchCursor(sequence));
            }
        }
    }

    fn sender(&self, bucket: u16) -> watch::Sender<WatchCursor> {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        buckets.entry(bucket).or_default().clone()
    }
}
