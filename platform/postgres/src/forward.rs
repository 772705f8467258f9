//! Lets a frontend near the database commit the batches of a remote one, so that the write lock never spans the link.
//!
//! The database carries them, so frontends need not reach each other. In one round trip, the remote frontend adds the
//! batch to a table and waits for its outcome there. A batch that no frontend claims is committed directly.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use runtime::{Runtime, TaskHandle};
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::metadata::{Batch, ExecuteError};
use storage_node_api::scope::{Location, Readers};
use tokio::sync::mpsc;

use crate::connect::{Connector, Purpose, READ_COMMITTED, within};
use crate::limits::{BATCHES_PER_TRANSACTION, RECONNECT_DELAY, RESPONSE_TIMEOUT, WATCH_POLL};
use crate::pool::Pool;
use crate::watch::{self, Topics};
use crate::writer::{self, Outcome, Request};

/// The version of the postcard encodings of batches and outcomes in the table.
const VERSION: i32 = 1;
/// The batches that a process forwards at a time. Each needs a connection.
const CONNECTIONS: u32 = 16;
/// The time in which a batch must be claimed, and the same after one was not.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(3);
const SHORT_CLAIM_TIMEOUT: Duration = Duration::from_millis(300);
/// The time after which the outcome of a batch is unknown, and it is not claimed any more.
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);

/// Both ends of forwarding. The location of the process decides which is active.
#[derive(Debug)]
pub(crate) struct Forwarder {
    region: Arc<dyn Readers>,
    pool: Pool,
    runtime: Runtime,
    was_unclaimed: AtomicBool,
    relay: TaskHandle,
}

impl Forwarder {
    pub(crate) fn start(
        region: Arc<dyn Readers>,
        connector: &Connector,
        writer: mpsc::Sender<Request>,
        topics: &Topics,
        runtime: &Runtime,
    ) -> Self {
        let pool = Pool::new(
            connector.clone(),
            Purpose::Transactions,
            CONNECTIONS,
            runtime.tasks.clone(),
        );
        let relay = Relay {
            pool: pool.clone(),
            writer,
        };
        let relay = relay.run(Arc::clone(&region), connector.clone(), topics.clone());
        Self {
            region,
            pool,
            runtime: runtime.clone(),
            was_unclaimed: AtomicBool::new(false),
            relay: runtime.tasks.spawn("database relay", Box::pin(relay)),
        }
    }

    /// Returns the outcome of a batch, or `None` if this process must commit it.
    pub(crate) async fn forward(&self, batch: &Batch) -> Option<Outcome> {
        if self.region.location() != Location::Remote {
            return None;
        }
        let encoded = hex::encode(postcard::to_vec(batch).ok()?);
        let (id, wake) = (
            self.runtime.random.u64() >> 1,
            watch::payload(watch::FORWARDED, 0),
        );
        let was_unclaimed = self.was_unclaimed.load(Ordering::Relaxed);
        let claim = if was_unclaimed {
            SHORT_CLAIM_TIMEOUT
        } else {
            CLAIM_TIMEOUT
        };
        let (claim, finish, channel) = (
            claim.as_millis(),
            FINISH_TIMEOUT.as_millis(),
            watch::CHANNEL,
        );
        let transactions = [
            format!(
                "INSERT INTO _devflow_forwarded (id, version, batch) \
                 VALUES ({id}, {VERSION}, decode('{encoded}', 'hex')); NOTIFY {channel}, '{wake}'"
            ),
            format!("SELECT {id}::bigint, _devflow_await({id}, '{claim} ms', '{finish} ms')"),
        ];
        let mut was_sent = false;
        let outcome = match run(&self.pool, &transactions, &mut was_sent).await {
            Ok(mut rows) => rows.pop().and_then(|(_, outcome)| outcome),
            Err(error) => {
                tracing::warn!(%error, "cannot forward a database write");
                None
            }
        };
        let is_unclaimed = outcome.as_ref().is_some_and(Vec::is_empty);
        if !self.was_unclaimed.swap(is_unclaimed, Ordering::Relaxed) && is_unclaimed {
            tracing::warn!(
                "no frontend in the home region takes this one's writes, so they hold the write lock across the link"
            );
        }
        let failure = if was_sent {
            ExecuteError::Interrupted
        } else {
            ExecuteError::NoLeader
        };
        let outcome = outcome.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        (!is_unclaimed).then(|| outcome.unwrap_or(Err(failure)))
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        self.relay.abort();
    }
}

/// Runs transactions in one round trip, and returns their rows of an id and bytes.
async fn run(
    pool: &Pool,
    transactions: &[String],
    was_sent: &mut bool,
) -> sqlx::Result<Vec<(i64, Option<Vec<u8>>)>> {
    let mut lease = pool.acquire().await?;
    let begin = format!(
        "BEGIN {READ_COMMITTED}; SET LOCAL search_path = devflow; SET LOCAL synchronous_commit = off"
    );
    let script = Vec::from_iter(
        transactions
            .iter()
            .map(|it| format!("{begin}; {it}; COMMIT")),
    );
    *was_sent = true;
    let request = lease
        .connection()?
        .raw
        .fetch_all(AssertSqlSafe(script.join("; ")));
    let result = within(RESPONSE_TIMEOUT, request).await;
    let rows = lease.end(result)?;
    rows.iter()
        .map(|row| Ok((row.try_get(0)?, row.try_get(1)?)))
        .collect()
}

/// The end that commits forwarded batches.
struct Relay {
    pool: Pool,
    writer: mpsc::Sender<Request>,
}

impl Relay {
    async fn run(self, region: Arc<dyn Readers>, connector: Connector, topics: Topics) {
        let mut notifications = topics.sender(watch::FORWARDED).subscribe();
        loop {
            // A pooler delivers no notifications, and a listener misses some while it reconnects.
            let poll = if connector.session_options().is_some() {
                RECONNECT_DELAY
            } else {
                WATCH_POLL
            };
            drop(tokio::time::timeout(poll, notifications.changed()).await);
            while region.location() == Location::Home {
                let committed = self.commit_waiting().await;
                let count = committed.inspect_err(
                    |error| tracing::debug!(%error, "cannot relay forwarded database writes"),
                );
                if count.unwrap_or(0) == 0 {
                    break;
                }
            }
        }
    }

    /// Claims and commits waiting batches, and returns their number.
    async fn commit_waiting(&self) -> sqlx::Result<usize> {
        let claim = format!(
            "UPDATE _devflow_forwarded SET is_claimed = true WHERE id IN (SELECT id FROM _devflow_forwarded \
             WHERE NOT is_claimed AND version = {VERSION} AND queued > now() - interval '{} ms' \
             ORDER BY queued LIMIT {BATCHES_PER_TRANSACTION} FOR UPDATE SKIP LOCKED) RETURNING id, batch",
            FINISH_TIMEOUT.as_millis()
        );
        let claimed = run(&self.pool, &[claim], &mut false).await?;
        let commits = claimed.iter().map(|(id, batch)| async move {
            let outcome = match postcard::from_bytes(batch.as_deref().unwrap_or_default()) {
                Ok(batch) => postcard::to_vec(&writer::commit(&self.writer, batch).await).ok(),
                Err(_) => None,
            };
            // An empty outcome returns the batch to its sender.
            let outcome = hex::encode(outcome.unwrap_or_default());
            format!(
                "UPDATE _devflow_forwarded SET outcome = decode('{outcome}', 'hex') WHERE id = {id}"
            )
        });
        let updates = join_all(commits).await;
        if !updates.is_empty() {
            run(&self.pool, &updates, &mut false).await?;
        }
        Ok(claimed.len())
    }
}
