//! Lets a frontend near the database commit the batches of a remote one, so that no transaction spans the link.
//!
//! The database carries them, so frontends need not reach each other. In one round trip, the remote frontend adds the
//! batch to a table and waits for its outcome there. A batch that no frontend claims is committed directly.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use runtime::{Runtime, TaskHandle};
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::Timestamp;
use storage_node_api::metadata::{Batch, ExecuteError};
use storage_node_api::scope::{Location, Readers};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use crate::connect::{Connector, Purpose, READ_COMMITTED, within};
use crate::limits::{MAX_BACKOFF, RECONNECT_DELAY, REPEAT_TIMEOUT, RESPONSE_TIMEOUT, WATCH_POLL};
use crate::pool::Pool;
use crate::watch::{self, Topics};
use crate::writer::{IfBlocked, Outcome, Writer, back_off};

/// The version of the postcard encodings of batches and outcomes in the table. Version 1 belongs to 1.1.0, which keeps
/// outcomes elsewhere: a batch that both releases attempted could apply twice.
const VERSION: i32 = 2;
/// The batches that a process forwards at a time. Each needs a connection.
const CONNECTIONS: u32 = 16;
/// The forwarded batches that a process commits at a time.
const CLAIMS: usize = 32;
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
    /// The connections that batches may use which have come back because their rows stay locked.
    blocked: Semaphore,
    was_unclaimed: AtomicBool,
    relay: TaskHandle,
}

impl Forwarder {
    pub(crate) fn start(
        region: Arc<dyn Readers>,
        connector: &Connector,
        writer: Arc<Writer>,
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
            runtime: runtime.clone(),
        };
        let relay = relay.run(Arc::clone(&region), connector.clone(), topics.clone());
        Self {
            region,
            pool,
            runtime: runtime.clone(),
            blocked: Semaphore::new(CONNECTIONS as usize / 4),
            was_unclaimed: AtomicBool::new(false),
            relay: runtime.tasks.spawn("database relay", Box::pin(relay)),
        }
    }

    /// Returns the outcome of a batch, or `None` if this process must commit it. With `wants_position`, it also
    /// returns a position of the primary that includes the batch.
    pub(crate) async fn forward(
        &self,
        batch: &Batch,
        wants_position: bool,
    ) -> Option<(Outcome, Option<u64>)> {
        if self.region.location() != Location::Remote {
            return None;
        }
        let encoded = hex::encode(postcard::to_vec(&(batch, batch.deadline)).ok()?);
        let until = Instant::now() + REPEAT_TIMEOUT;
        let mut result = self.attempt(&encoded, wants_position).await?;
        while result.0 == Err(ExecuteError::NoLeader) {
            back_off(&*self.runtime.random, MAX_BACKOFF, 1).await;
            let turn = timeout_at(until, self.blocked.acquire()).await;
            if turn.is_err() || Instant::now() >= until {
                break;
            }
            result = self.attempt(&encoded, wants_position).await?;
        }
        Some(result)
    }

    async fn attempt(&self, encoded: &str, wants_position: bool) -> Option<(Outcome, Option<u64>)> {
        let id = self.runtime.random.u64() >> 1;
        let was_unclaimed = self.was_unclaimed.load(Ordering::Relaxed);
        let claim = if was_unclaimed {
            SHORT_CLAIM_TIMEOUT
        } else {
            CLAIM_TIMEOUT
        };
        let (claim, finish) = (claim.as_millis(), FINISH_TIMEOUT.as_millis());
        let mut transactions = vec![
            format!(
                "INSERT INTO _devflow_forwarded (id, version, batch) \
                 VALUES ({id}, {VERSION}, decode('{encoded}', 'hex')); {}",
                watch::notify(watch::FORWARDED, 0)
            ),
            format!("SELECT {id}::bigint, _devflow_await({id}, '{claim} ms', '{finish} ms')"),
        ];
        transactions
            .extend(wants_position.then(|| "SELECT _devflow_position(), NULL::bytea".to_owned()));
        let mut was_sent = false;
        let rows = run(&self.pool, &transactions, &mut was_sent).await;
        let rows =
            rows.inspect_err(|error| tracing::warn!(%error, "cannot forward a database write"));
        let mut rows = rows.into_iter().flatten();
        let outcome = rows.next().and_then(|(_, outcome)| outcome);
        let position = rows.next().map(|(position, _)| position.cast_unsigned());
        let is_unclaimed = outcome.as_ref().is_some_and(Vec::is_empty);
        if !self.was_unclaimed.swap(is_unclaimed, Ordering::Relaxed) && is_unclaimed {
            tracing::warn!(
                "no frontend in the home region takes this one's writes, so each of their statements crosses the link"
            );
        }
        let failure = if was_sent {
            ExecuteError::Interrupted
        } else {
            ExecuteError::NoLeader
        };
        let outcome = outcome.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        (!is_unclaimed).then(|| (outcome.unwrap_or(Err(failure)), position))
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
#[derive(Clone)]
struct Relay {
    pool: Pool,
    writer: Arc<Writer>,
    runtime: Runtime,
}

impl Relay {
    async fn run(self, region: Arc<dyn Readers>, connector: Connector, topics: Topics) {
        let mut notifications = topics.sender(watch::FORWARDED).subscribe();
        let room = Arc::new(Semaphore::new(CLAIMS));
        loop {
            // A pooler delivers no notifications, and a listener misses some while it reconnects.
            let poll = if connector.session_options().is_some() {
                RECONNECT_DELAY
            } else {
                WATCH_POLL
            };
            drop(tokio::time::timeout(poll, notifications.changed()).await);
            while region.location() == Location::Home {
                let claimed = self.claim(&room).await;
                let count = claimed.inspect_err(
                    |error| tracing::debug!(%error, "cannot relay forwarded database writes"),
                );
                if count.unwrap_or(0) == 0 {
                    break;
                }
            }
        }
    }

    /// Claims as many waiting batches as there is room for, starts a task for each, and returns their number.
    async fn claim(&self, room: &Arc<Semaphore>) -> sqlx::Result<usize> {
        // Only this task takes permits, so those that are available stay so.
        drop(room.acquire().await);
        let claim = format!(
            "UPDATE _devflow_forwarded SET is_claimed = true WHERE id = ANY (ARRAY(SELECT id FROM _devflow_forwarded \
             WHERE NOT is_claimed AND version = {VERSION} AND queued > now() - interval '{} ms' \
             ORDER BY queued LIMIT {} FOR UPDATE SKIP LOCKED)) RETURNING id, batch",
            FINISH_TIMEOUT.as_millis(),
            room.available_permits()
        );
        let claimed = run(&self.pool, &[claim], &mut false).await?;
        let count = claimed.len();
        for (id, batch) in claimed {
            let (relay, permit) = (self.clone(), Arc::clone(room).acquire_owned().await);
            let task = async move {
                if let Err(error) = relay.commit(id, &batch.unwrap_or_default()).await {
                    tracing::debug!(%error, "cannot return the outcome of a forwarded database write");
                }
                drop(permit);
            };
            let tasks = &self.runtime.tasks;
            tasks.spawn("forwarded database write", Box::pin(task));
        }
        Ok(count)
    }

    async fn commit(&self, id: i64, encoded: &[u8]) -> sqlx::Result<()> {
        let outcome = match postcard::from_bytes::<(Batch, Option<Timestamp>)>(encoded) {
            Ok((batch, deadline)) => {
                let batch = Batch { deadline, ..batch };
                postcard::to_vec(&self.writer.commit(batch, IfBlocked::Fail).await).ok()
            }
            Err(_) => None,
        };
        // An empty outcome returns the batch to its sender.
        let outcome = hex::encode(outcome.unwrap_or_default());
        let update = format!(
            "UPDATE _devflow_forwarded SET outcome = decode('{outcome}', 'hex') WHERE id = {id}"
        );
        run(&self.pool, &[update], &mut false).await.map(drop)
    }
}
