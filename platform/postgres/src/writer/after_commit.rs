//! The task that follows a process's commits: it notifies watchers, and deletes old outcomes.
//!
//! A transaction with a `NOTIFY` holds a lock of the whole server until its commit is on disk. Notifications therefore
//! go in transactions of their own, which write nothing, and each carries all that have gathered meanwhile.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use runtime::Runtime;
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::limits::BATCH_RETENTION;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::Outcome;
use crate::connect::{Connection, Connector, Purpose, READ_COMMITTED, within};
use crate::limits::{FORGET_INTERVAL, FORGET_ROWS, NOTIFY_PAUSE, RESPONSE_TIMEOUT};
use crate::pool::Pool;
use crate::watch;

/// The highest token of each bucket that is still to be announced.
type Pending = Arc<Mutex<BTreeMap<u16, u64>>>;

/// The handle of the task, which finishes its work and ends when this is dropped.
#[derive(Debug)]
pub(super) struct AfterCommit {
    pending: Pending,
    wake: mpsc::Sender<()>,
}

impl AfterCommit {
    pub(super) fn start(connector: &Connector, connection: Connection, runtime: &Runtime) -> Self {
        let tasks = Arc::clone(&runtime.tasks);
        let pool = Pool::new(connector.clone(), Purpose::Transactions, 1, tasks);
        pool.add(connection);
        let (pending, (wake, woken)) = (Pending::default(), mpsc::channel(1));
        let task = Box::pin(run(pool, Arc::clone(&pending), woken));
        runtime.tasks.spawn("database notifier", task);
        Self { pending, wake }
    }

    /// Reports a stored outcome, whose topics are announced unless it is a refusal.
    pub(super) fn announce(&self, topics: &[String], outcome: &Outcome) {
        if let Ok(executed) = outcome {
            let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
            for topic in topics {
                let token = pending.entry(watch::bucket(topic)).or_default();
                *token = executed.token.index.max(*token);
            }
        }
        // A full channel wakes the task too.
        self.wake.try_send(()).ok();
    }
}

async fn run(pool: Pool, pending: Pending, mut woken: mpsc::Receiver<()>) {
    let mut next_deletion = Instant::now();
    while woken.recv().await.is_some() {
        let buckets = std::mem::take(&mut *pending.lock().unwrap_or_else(PoisonError::into_inner));
        if let Err(error) = notify(&pool, buckets).await {
            tracing::debug!(%error, "cannot notify the watchers of database writes");
        }
        if Instant::now() >= next_deletion {
            let deleted = forget(&pool).await.inspect_err(
                |error| tracing::warn!(%error, "cannot delete the outcomes of old database writes"),
            );
            if deleted.unwrap_or(0) < FORGET_ROWS {
                next_deletion = Instant::now() + FORGET_INTERVAL;
            }
        }
        sleep(NOTIFY_PAUSE).await;
    }
}

async fn notify(pool: &Pool, buckets: BTreeMap<u16, u64>) -> sqlx::Result<()> {
    let notify = |(bucket, token)| watch::notify(bucket, token);
    let script = Vec::from_iter(buckets.into_iter().map(notify)).join("; ");
    // The server may have restarted while the connection was idle.
    if !script.is_empty() && send(pool, &script).await.is_err() {
        send(pool, &script).await?;
    }
    Ok(())
}

/// Deletes some outcomes whose retention has ended, and returns their number.
async fn forget(pool: &Pool) -> sqlx::Result<i64> {
    let script = format!(
        "BEGIN {READ_COMMITTED}; SET LOCAL synchronous_commit = off; SET LOCAL enable_seqscan = off; \
         SET LOCAL jit = off; SET LOCAL lock_timeout = 100; \
         SELECT devflow._devflow_forget({}, {FORGET_ROWS}); COMMIT",
        BATCH_RETENTION.as_millis()
    );
    let row = send(pool, &script).await?.pop();
    row.ok_or(sqlx::Error::RowNotFound)?.try_get(0)
}

async fn send(pool: &Pool, script: &str) -> sqlx::Result<Vec<PgRow>> {
    let mut lease = pool.acquire().await?;
    let request = lease.connection()?.raw.fetch_all(AssertSqlSafe(script));
    let result = within(RESPONSE_TIMEOUT, request).await;
    lease.end(result)
}
