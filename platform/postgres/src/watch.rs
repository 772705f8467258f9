//! Wakes the watchers of topics.
//!
//! A batch's topics are announced in two ways: by `NOTIFY` after its commit, and in its row of `_devflow_outcomes`.
//! `LISTEN` needs a session, so a process behind a pooler polls that table.
//!
//! Batches do not commit in the order of their tokens, so a cursor has a meaning only in its own process.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use sqlx::postgres::{PgListener, PgPoolOptions};
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::metadata::WatchCursor;
use tokio::sync::watch;

use crate::connect::{Connection, Connector, Purpose, READ_COMMITTED, within};
use crate::limits::{CONNECT_TIMEOUT, RECONNECT_DELAY, RESPONSE_TIMEOUT, WATCH_POLL};

/// The one channel that carries all topics.
const CHANNEL: &str = "devflow";

/// Topics are hashed into this many buckets, which bounds memory. Topics in one bucket wake each
/// other's watchers.
const BUCKETS: u16 = 4096;

/// The bucket, of no topic, that announces a forwarded batch.
pub(crate) const FORWARDED: u16 = BUCKETS;

/// The cursor of each bucket.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topics(Arc<Mutex<HashMap<u16, watch::Sender<WatchCursor>>>>);

/// Returns the statement that announces a batch with this token and a topic in the bucket.
pub(crate) fn notify(bucket: u16, token: u64) -> String {
    format!("NOTIFY {CHANNEL}, '{bucket} {token}'")
}

pub(crate) fn bucket(topic: &str) -> u16 {
    let [low, high, ..] = *blake3::hash(topic.as_bytes()).as_bytes();
    u16::from_le_bytes([low, high]) % BUCKETS
}

/// A connection that learns of the batches committed after it was opened.
pub(crate) enum Subscription {
    Listening(Box<PgListener>),
    /// With the snapshot of the last poll.
    Polling(Connection, String),
}

impl Subscription {
    /// Subscribes at the connector's current host.
    pub(crate) async fn open(connector: &Connector) -> sqlx::Result<Self> {
        let Some(options) = connector.session_options() else {
            let mut connection = connector.open(Purpose::Queries).await?;
            let (snapshot, _) = committed_since(&mut connection, None).await?;
            return Ok(Self::Polling(connection, snapshot));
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

/// Returns the current snapshot, and the highest token of each bucket among the batches that the earlier one lacks.
async fn committed_since(
    connection: &mut Connection,
    earlier: Option<&str>,
) -> sqlx::Result<(String, Vec<(i16, i64)>)> {
    // A snapshot is `first:next:running,…`. Without one, no batch is new.
    let parts = earlier.and_then(|text| text.split_once(':')?.1.split_once(':'));
    let is_new = parts.map_or("false".to_owned(), |(next, running)| {
        // After a move to another server, old rows can have tokens of the future.
        format!(
            "(token >= {next} AND token < (SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint) \
             OR token = ANY ('{{{running}}}'))"
        )
    });
    // Without parameters it is one message.
    let select = AssertSqlSafe(format!(
        "BEGIN {READ_COMMITTED}; SET LOCAL enable_seqscan = off; SET LOCAL jit = off; \
         SELECT NULL::smallint, NULL::bigint, pg_current_snapshot()::text UNION ALL \
         SELECT bucket, max(token), NULL FROM devflow._devflow_outcomes, unnest(buckets) AS bucket \
         WHERE buckets IS NOT NULL AND {is_new} GROUP BY bucket; COMMIT"
    ));
    let (mut snapshot, mut buckets) = (String::new(), Vec::new());
    for row in within(RESPONSE_TIMEOUT, connection.raw.fetch_all(select)).await? {
        match row.try_get::<Option<String>, _>(2)? {
            Some(current) => snapshot = current,
            None => buckets.push((row.try_get(0)?, row.try_get(1)?)),
        }
    }
    Ok((snapshot, buckets))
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
                Subscription::Polling(connection, snapshot) => {
                    self.poll(connection, snapshot, &connector).await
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
        mut snapshot: String,
        connector: &Connector,
    ) -> sqlx::Result<()> {
        while connector.is_current(&connection) {
            tokio::time::sleep(WATCH_POLL).await;
            let (current, buckets) = committed_since(&mut connection, Some(&snapshot)).await?;
            for (bucket, token) in buckets {
                self.wake(bucket.cast_unsigned(), token.cast_unsigned());
            }
            snapshot = current;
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
            if let Some((bucket, token)) = notification.payload().split_once(' ')
                && let (Ok(bucket), Ok(token)) = (bucket.parse(), token.parse())
            {
                self.wake(bucket, token);
            }
        }
    }

    /// Advances a bucket's cursor, also for a batch that commits after one with a higher token.
    fn wake(&self, bucket: u16, token: u64) {
        let advance = |cursor: &mut WatchCursor| cursor.0 = token.max(cursor.0.saturating_add(1));
        self.sender(bucket).send_modify(advance);
    }

    pub(crate) fn sender(&self, bucket: u16) -> watch::Sender<WatchCursor> {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        buckets.entry(bucket).or_default().clone()
    }
}
