//! Wakes the watchers of topics.
//!
//! Each batch announces its topics in two ways: by `NOTIFY`, and in its row of `_devflow_requests`.
//! `LISTEN` needs a session, so a process behind a pooler polls that table.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use sqlx::postgres::{PgListener, PgPoolOptions};
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::metadata::WatchCursor;
use tokio::sync::watch;

use crate::connect::{Connection, Connector, Purpose, within};
use crate::limits::{
    CONNECT_TIMEOUT, RECONNECT_DELAY, RESPONSE_TIMEOUT, WATCH_POLL, WATCH_POLL_ROWS,
};

/// The one channel that carries all topics.
pub(crate) const CHANNEL: &str = "devflow";

/// Topics are hashed into this many buckets, which bounds memory. Topics in one bucket wake each
/// other's watchers.
const BUCKETS: u16 = 4096;

/// The bucket, of no topic, that announces a forwarded batch.
pub(crate) const FORWARDED: u16 = BUCKETS;

/// The sequence number of the last batch that named a topic of each bucket.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topics(Arc<Mutex<HashMap<u16, watch::Sender<WatchCursor>>>>);

/// Returns the notification that the batch with this sequence number named a topic of the bucket.
pub(crate) fn payload(bucket: u16, sequence: u64) -> String {
    format!("{bucket} {sequence}")
}

/// Returns the value of the column `topics`.
pub(crate) fn stored(buckets: impl Iterator<Item = u16>) -> String {
    Vec::from_iter(buckets.map(|bucket| bucket.to_string())).join(" ")
}

pub(crate) fn bucket(topic: &str) -> u16 {
    let [low, high, ..] = *blake3::hash(topic.as_bytes()).as_bytes();
    u16::from_le_bytes([low, high]) % BUCKETS
}

/// A connection that learns of the batches committed after it was opened.
pub(crate) enum Subscription {
    Listening(Box<PgListener>),
    /// With the sequence number of the last batch that was seen.
    Polling(Connection, i64),
}

impl Subscription {
    /// Subscribes at the connector's current host.
    pub(crate) async fn open(connector: &Connector) -> sqlx::Result<Self> {
        let Some(options) = connector.session_options() else {
            let mut connection = connector.open(Purpose::Queries).await?;
            let last = batches_from(&mut connection, i64::MAX).await?.pop();
            let last = last.map_or(0, |(sequence, _)| sequence);
            return Ok(Self::Polling(connection, last));
        };
        let prepare = async { Ok::<_, sqlx::Error>(crate::tunnel::prepare(options).await?) };
        let options = within(connector.url.connect_timeout, prepare).await?;
        // sqlx takes a listener's connection only from a pool. A standby refuses `LISTEN`.
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .acquire_timeout(connector.url.connect_timeout)
            .connect_lazy_with(options);
        let mut listener = PgListener::connect_with(&pool).await?;
        listener.eager_reconnect(false);
        within(CONNECT_TIMEOUT, Box::pin(listener.listen(CHANNEL))).await?;
        Ok(Self::Listening(Box::new(listener)))
    }
}

/// Returns the sequence numbers and topics of the batches from `first` on. If there are none, as
/// after a failover to a standby that was behind, it returns the last batch.
async fn batches_from(
    connection: &mut Connection,
    first: i64,
) -> sqlx::Result<Vec<(i64, Option<String>)>> {
    // Without parameters it is one message, and needs neither a transaction nor settings.
    let select = AssertSqlSafe(format!(
        "SELECT sequence, topics FROM devflow._devflow_requests \
         WHERE sequence >= least({first}, (SELECT max(sequence) FROM devflow._devflow_requests)) \
         ORDER BY sequence LIMIT {WATCH_POLL_ROWS}"
    ));
    let rows = within(RESPONSE_TIMEOUT, connection.raw.fetch_all(select)).await?;
    rows.iter()
        .map(|row| Ok((row.try_get(0)?, row.try_get(1)?)))
        .collect()
}

impl Topics {
    /// Waits for a batch after the cursor that names the topic, and returns its cursor.
    pub(crate) async fn wait(&self, topic: &str, after: WatchCursor) -> WatchCursor {
        let mut cursors = self.sender(bucket(topic)).subscribe();
        let cursor = cursors.wait_for(|last| *last > after).await;
        cursor.map_or(after, |cursor| *cursor)
    }

    /// Follows the batches forever. Those committed while it reconnects are missed.
    pub(crate) async fn follow(self, mut subscription: Subscription, connector: Connector) {
        loop {
            let ended = match subscription {
                Subscription::Listening(mut listener) => self.receive(&mut listener).await,
                Subscription::Polling(connection, last) => {
                    self.poll(connection, last, &connector).await
                }
            };
            if let Err(error) = ended {
                tracing::debug!(%error, "database notifications interrupted, reconnecting");
            }
            subscription = loop {
                tokio::time::sleep(RECONNECT_DELAY).await;
                // Opening a connection finds the primary, which may have moved.
                let has_primary = connector.open(Purpose::Queries).await.is_ok();
                if has_primary && let Ok(subscription) = Subscription::open(&connector).await {
                    break subscription;
                }
            };
        }
    }

    /// Returns when the connection is lost or the primary has moved.
    async fn poll(
        &self,
        mut connection: Connection,
        mut last: i64,
        connector: &Connector,
    ) -> sqlx::Result<()> {
        while connector.is_current(&connection) {
            tokio::time::sleep(WATCH_POLL).await;
            let batches = batches_from(&mut connection, last).await?;
            for (sequence, topics) in batches.iter().filter(|(sequence, _)| *sequence > last) {
                let buckets = topics.as_deref().unwrap_or_default().split(' ');
                for bucket in buckets.filter_map(|bucket| bucket.parse().ok()) {
                    let cursor = WatchCursor(sequence.cast_unsigned());
                    self.sender(bucket).send_replace(cursor);
                }
            }
            last = batches.last().map_or(0, |(sequence, _)| *sequence);
        }
        Ok(())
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

    pub(crate) fn sender(&self, bucket: u16) -> watch::Sender<WatchCursor> {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        buckets.entry(bucket).or_default().clone()
    }
}
