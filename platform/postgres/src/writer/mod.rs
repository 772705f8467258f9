//! Commits a process's batches, several at a time.
//!
//! This module decides when a batch is attempted again, and `transaction` makes one attempt. Neither knows which rows
//! a batch touches:
//!
//! * A batch that finds a row locked gives its connection back after a few milliseconds. If that happens again, it
//!   shares a quarter of the connections with all such batches.
//! * A batch that keeps conflicting runs alone, under the exclusive write lock.
//!
//! A caller that is cancelled ends the repeats, but does not interrupt an attempt.

mod after_commit;
mod transaction;

use std::sync::Arc;
use std::time::Duration;

use runtime::{Random, Runtime};
use storage_node_api::metadata::{Batch, ExecuteError, Executed};
use tokio::sync::{Mutex, Semaphore, oneshot};
use tokio::time::{Instant, sleep, timeout_at};

use self::after_commit::AfterCommit;
use self::transaction::{Ending, Lock, Transaction};
use crate::DatabaseUrl;
use crate::catalog::SharedCatalog;
use crate::connect::{Connection, Connector, Purpose};
use crate::failure::is_disk_full;
use crate::limits::{
    BLOCKED_ROW_LOCK_TIMEOUT, CONFLICTS_BEFORE_EXCLUSIVE, EXCLUSIVE_PAUSE, MAX_BACKOFF,
    REPEAT_TIMEOUT, ROW_LOCK_TIMEOUT, WAITS_BEFORE_BLOCKED,
};
use crate::metrics::Metrics;
use crate::pool::{Lease, Pool};

pub(crate) type Outcome = Result<Executed, ExecuteError>;

/// The behaviour of a batch when a row stays locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IfBlocked {
    Repeat,
    /// It fails with an error that can be retried, so that it waits where it came from.
    Fail,
}

#[derive(Debug)]
pub(crate) struct Writer {
    url: DatabaseUrl,
    pool: Pool,
    catalog: SharedCatalog,
    /// The connections that batches may use whose rows stay locked.
    blocked: Semaphore,
    /// Held during an attempt under the exclusive lock. It has the time from which the next is allowed.
    exclusive: Mutex<Instant>,
    after_commit: AfterCommit,
    metrics: Metrics,
    runtime: Runtime,
}

/// The failures of a batch's earlier attempts.
#[derive(Default)]
struct History {
    /// The conflicts since the exclusive lock was last unavailable.
    conflicts: u32,
    /// The attempts that found a row locked.
    waits: u32,
    /// The last violation of a key.
    violation: Option<String>,
    has_failed: bool,
    may_have_committed: bool,
}

/// Waits for a random time of up to `step`, doubled for each earlier failure.
pub(crate) async fn back_off(random: &dyn Random, step: Duration, failures: u32) {
    let most = step.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1)));
    let share = f64::from(random.below(1000) as u32) / 1000.0;
    sleep(most.min(MAX_BACKOFF).mul_f64(share)).await;
}

impl Writer {
    /// Returns a writer that opens up to `connections` connections, and uses `spare` for the work after commits.
    pub(crate) fn start(
        connector: &Connector,
        spare: Connection,
        connections: u32,
        catalog: SharedCatalog,
        metrics: Metrics,
        runtime: &Runtime,
    ) -> Arc<Self> {
        let tasks = Arc::clone(&runtime.tasks);
        Arc::new(Self {
            url: connector.url.clone(),
            pool: Pool::new(connector.clone(), Purpose::Batches, connections, tasks),
            catalog,
            blocked: Semaphore::new(connections.div_ceil(4) as usize),
            exclusive: Mutex::new(Instant::now()),
            after_commit: AfterCommit::start(connector, spare, runtime),
            metrics,
            runtime: runtime.clone(),
        })
    }

    /// Attempts a batch until it has an outcome, or for [`REPEAT_TIMEOUT`].
    pub(crate) async fn commit(self: &Arc<Self>, batch: Batch, if_blocked: IfBlocked) -> Outcome {
        let (batch, mut history) = (Arc::new(batch), History::default());
        let (until, random) = (Instant::now() + REPEAT_TIMEOUT, &*self.runtime.random);
        let error = loop {
            let (ending, duration) = match self.attempt_in_turn(&batch, &history, until).await {
                Ok(attempted) => attempted,
                Err(error) => break self.report(&error),
            };
            match ending {
                Ending::Stored(outcome) | Ending::Recalled(outcome) => return outcome,
                Ending::Refused(error) => break error,
                Ending::Violation(violation) => {
                    self.metrics.violations.inc();
                    // A second, different violation is a race for keys.
                    history.conflicts += u32::from(history.violation.replace(violation).is_some());
                }
                Ending::Conflict => {
                    self.metrics.conflicts.inc();
                    history.conflicts += 1;
                    if history.conflicts != CONFLICTS_BEFORE_EXCLUSIVE {
                        back_off(random, duration, history.conflicts).await;
                    }
                }
                Ending::RowLocked => {
                    self.metrics.locked_rows.inc();
                    history.waits += 1;
                    history.conflicts = history.conflicts.min(CONFLICTS_BEFORE_EXCLUSIVE - 1);
                    if if_blocked == IfBlocked::Fail && history.waits > WAITS_BEFORE_BLOCKED {
                        break ExecuteError::NoLeader;
                    }
                    back_off(random, ROW_LOCK_TIMEOUT, history.waits).await;
                }
                Ending::WriteLockHeld => history.conflicts = 0,
                Ending::Failed { error, in_commit } => {
                    history.may_have_committed |= in_commit;
                    // The server may have restarted while the connection was idle.
                    if std::mem::replace(&mut history.has_failed, true) {
                        break self.report(&error);
                    }
                    continue;
                }
            }
            if Instant::now() >= until {
                tracing::warn!(
                    database = %self.url,
                    locked_rows = history.waits,
                    "database write failed: other transactions were in its way for too long"
                );
                break ExecuteError::NoLeader;
            }
        };
        Err(match history.may_have_committed {
            true => error.after_unknown(),
            false => error,
        })
    }

    fn report(&self, error: &sqlx::Error) -> ExecuteError {
        tracing::warn!(%error, database = %self.url, "database write failed");
        match is_disk_full(error) {
            true => ExecuteError::Full,
            false => ExecuteError::NoLeader,
        }
    }

    /// Waits for what the batch's history calls for, and makes an attempt. Returns its ending and its duration.
    async fn attempt_in_turn(
        self: &Arc<Self>,
        batch: &Arc<Batch>,
        history: &History,
        until: Instant,
    ) -> sqlx::Result<(Ending, Duration)> {
        let timed_out = |_| sqlx::Error::PoolTimedOut;
        let (mut exclusive, mut blocked) = (None, None);
        if history.conflicts >= CONFLICTS_BEFORE_EXCLUSIVE {
            let turn = timeout_at(until, self.exclusive.lock()).await;
            exclusive = Some(turn.map_err(timed_out)?).filter(|from| **from <= Instant::now());
        }
        if exclusive.is_none() && history.waits >= WAITS_BEFORE_BLOCKED {
            let turn = timeout_at(until, self.blocked.acquire()).await;
            blocked = turn.map_err(timed_out)?.ok();
        }
        let transaction = Transaction {
            batch: Arc::clone(batch),
            catalog: self.catalog.clone(),
            lock: match exclusive {
                Some(_) => Lock::Exclusive,
                None => Lock::Shared,
            },
            row_lock_timeout: match blocked {
                Some(_) => BLOCKED_ROW_LOCK_TIMEOUT,
                None => ROW_LOCK_TIMEOUT,
            },
            violation: history.violation.clone(),
        };
        let lease = self.pool.acquire().await?;
        let began = Instant::now();
        let ending = self.attempt(lease, transaction, history).await;
        match (&mut exclusive, &ending) {
            // Each wait for the exclusive lock holds up all other batches.
            (Some(from), Ending::WriteLockHeld) => **from = Instant::now() + EXCLUSIVE_PAUSE,
            (Some(_), _) => _ = self.metrics.exclusive.inc(),
            (None, _) => {}
        }
        Ok((ending, began.elapsed()))
    }

    /// Runs a transaction in a task of its own, which also announces it.
    async fn attempt(
        self: &Arc<Self>,
        lease: Lease,
        transaction: Transaction,
        history: &History,
    ) -> Ending {
        let (writer, may_have_committed) = (Arc::clone(self), history.may_have_committed);
        let (reply, ending) = oneshot::channel();
        let task = async move {
            let ending = transaction.run(lease).await;
            let (after_commit, topics) = (&writer.after_commit, &transaction.batch.topics);
            match &ending {
                Ending::Stored(outcome) => after_commit.announce(topics, outcome),
                Ending::Recalled(outcome) if may_have_committed => {
                    after_commit.announce(topics, outcome);
                }
                _ => {}
            }
            drop(reply.send(ending));
        };
        self.runtime.tasks.spawn("database write", Box::pin(task));
        ending.await.unwrap_or(Ending::Failed {
            error: sqlx::Error::WorkerCrashed,
            in_commit: true,
        })
    }
}
