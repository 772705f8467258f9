//! [Read scopes](storage_node_api::scope) on a streaming standby.
//!
//! The write lock orders the sequence numbers of batches, so they serve as the index. A confirmation reads the highest
//! on the primary, and each query reads the standby's in its own snapshot. The primary serves what the standby cannot.

mod changes;
mod reader;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use runtime::{Runtime, Timestamp};
use sqlx::{Executor, Row};
use storage_node_api::metadata::{Rows, Statement};
use storage_node_metadata::limits::MAX_QUERY_RESULT_BYTES;
use tokio::sync::{Semaphore, watch};

use self::changes::Changes;
pub(crate) use self::reader::StandbyReaders;
use crate::connect::{Connector, Purpose, within};
use crate::failure::Failure;
use crate::limits::{CONNECT_TIMEOUT, RESPONSE_TIMEOUT};
use crate::pool::{Lease, Pool};
use crate::sql::{self, Mode};
use crate::{DatabaseUrl, Postgres, statement};

/// Selects a server's position, its role and the identity of its forge.
const POSITION: &str = "SELECT (SELECT coalesce(max(sequence), 0) FROM devflow._devflow_requests), \
    pg_is_in_recovery(), (SELECT token FROM devflow.database_state)";
const SNAPSHOT: &str = "ISOLATION LEVEL REPEATABLE READ READ ONLY";
/// The confirmations that run at a time. Further requests share the next one.
const CONCURRENT_CONFIRMATIONS: usize = 4;
/// The pause between two checks of the standby, each of which is also a confirmation for bounded reads.
const CHECK_INTERVAL: Duration = Duration::from_millis(400);
/// The time in which the standby must reach a position, and the pause between two looks at it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
const CATCH_UP_POLL: Duration = Duration::from_millis(4);

/// A sequence number that includes every batch acknowledged before some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Confirmation {
    /// That time on the monotonic clock and on the wall clock.
    began: Duration,
    wall_time: Timestamp,
    sequence: u64,
}

/// A standby of a forge's database.
#[derive(Debug)]
pub(crate) struct Standby {
    primary: Arc<Postgres>,
    pool: Pool,
    /// The token of the forge's record.
    token: String,
    runtime: Runtime,
    is_usable: watch::Sender<bool>,
    confirmed: Mutex<Option<Confirmation>>,
    confirming: Semaphore,
    /// The sequence number of this process's last batch.
    written: AtomicU64,
    pub(crate) changes: Changes,
}

fn unusable(cause: &str) -> sqlx::Error {
    std::io::Error::other(cause.to_owned()).into()
}

impl Standby {
    pub(crate) fn start(
        primary: Arc<Postgres>,
        url: &DatabaseUrl,
        connections: u32,
        token: String,
        runtime: &Runtime,
    ) -> Arc<Self> {
        if let Some(warning) = url.warning() {
            tracing::warn!(database = %url, "{warning}");
        }
        let pool = |size| {
            Pool::new(
                Connector::new(url),
                Purpose::Standby,
                size,
                runtime.tasks.clone(),
            )
        };
        let standby = Arc::new(Self {
            primary,
            pool: pool(connections),
            token,
            runtime: runtime.clone(),
            is_usable: watch::Sender::new(true),
            confirmed: Mutex::default(),
            confirming: Semaphore::new(CONCURRENT_CONFIRMATIONS),
            written: AtomicU64::new(0),
            changes: Changes::new(Arc::clone(&runtime.clock)),
        });
        runtime.tasks.spawn(
            "check the standby",
            Box::pin(Self::monitor(Arc::downgrade(&standby), pool(1))),
        );
        standby
    }

    pub(crate) fn record_write(&self, sequence: u64) {
        self.written.fetch_max(sequence, Ordering::Relaxed);
    }

    /// Takes the standby out of service while it fails or lags. Its own pool keeps a busy one in service.
    async fn monitor(standby: Weak<Self>, pool: Pool) {
        while let Some(standby) = standby.upgrade() {
            let written = standby.written.load(Ordering::Relaxed);
            if let Some(Confirmation { sequence, .. }) = standby
                .confirm_after(standby.runtime.clock.monotonic())
                .await
            {
                if sequence < written {
                    // A failover has lost commits, so no standby would reach this process's last one.
                    standby
                        .written
                        .compare_exchange(written, sequence, Ordering::Relaxed, Ordering::Relaxed)
                        .ok();
                }
                let checked = within(2 * CATCH_UP_TIMEOUT, standby.snapshot(&pool, sequence)).await;
                match (standby.is_usable.send_replace(checked.is_ok()), checked) {
                    (true, Err(error)) => {
                        tracing::warn!(%error, "cannot use the database standby, reading from the primary")
                    }
                    (false, Ok(_)) => tracing::info!("reading from the database standby again"),
                    _ => {}
                }
            }
            drop(standby);
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn latest(&self) -> Option<Confirmation> {
        *self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a confirmation of at most this age.
    async fn confirm(&self, max_age: Duration) -> Option<Confirmation> {
        let (now, wall_time) = (self.runtime.clock.monotonic(), self.runtime.clock.now());
        let age = |it: &Confirmation| {
            now.saturating_sub(it.began)
                .max(wall_time.since(it.wall_time))
        };
        match self.latest().filter(|it| age(it) < max_age) {
            None => self.confirm_after(now).await,
            recent => recent,
        }
    }

    /// Returns a confirmation that began after a monotonic time in the past.
    async fn confirm_after(&self, time: Duration) -> Option<Confirmation> {
        let known = || self.latest().filter(|it| it.began > time);
        if let Some(known) = known() {
            return Some(known);
        }
        let _permit = tokio::time::timeout(CONNECT_TIMEOUT, self.confirming.acquire())
            .await
            .ok()?;
        if let Some(known) = known() {
            return Some(known);
        }
        let mut lease = self.primary.readers.acquire().await.ok()?;
        let (began, wall_time) = (self.runtime.clock.monotonic(), self.runtime.clock.now());
        let rows = within(
            CONNECT_TIMEOUT,
            lease.connection().ok()?.raw.fetch_all(POSITION),
        )
        .await;
        let position = rows.and_then(|mut rows| self.position(rows.pop(), false));
        let new = Confirmation {
            began,
            wall_time,
            sequence: lease.end(position).ok()?,
        };
        let mut latest = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *latest = (*latest).max(Some(new));
        Some(new)
    }

    /// Returns the sequence number in the result of [`POSITION`], if the server is the expected one.
    fn position(&self, row: Option<sqlx::postgres::PgRow>, is_standby: bool) -> sqlx::Result<u64> {
        let row = row.ok_or(sqlx::Error::RowNotFound)?;
        if row.try_get::<bool, _>(1)? != is_standby {
            Err(unusable("the server has changed its role"))
        } else if row.try_get::<Option<&str>, _>(2)? != Some(&self.token) {
            Err(unusable("it holds the metadata of another forge"))
        } else {
            Ok(row.try_get::<i64, _>(0)?.cast_unsigned())
        }
    }

    /// Opens a snapshot that includes the batch `least`, and returns its position.
    async fn snapshot(&self, pool: &Pool, least: u64) -> sqlx::Result<(Lease, u64)> {
        let mut lease = pool.acquire().await?;
        let deadline = tokio::time::Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let connection = lease.connection()?;
            let position =
                self.position(connection.begin_with_row(SNAPSHOT, POSITION).await?, true)?;
            if position >= least {
                return Ok((lease, position));
            } else if tokio::time::Instant::now() >= deadline {
                return Err(unusable("it lags behind the primary"));
            }
            connection.commit().await?;
            tokio::time::sleep(CATCH_UP_POLL).await;
        }
    }

    /// Runs a query at or after the batch `least`, and returns its position. With `None`, the primary must run it.
    pub(crate) async fn query(&self, statement: &Statement, least: u64) -> Option<(Rows, u64)> {
        let run = async {
            let sql = sql::translate_cached(statement, Mode::Query, &self.primary.catalog.get())?;
            let (mut lease, position) = self.snapshot(&self.pool, least).await?;
            let mut bytes_left = MAX_QUERY_RESULT_BYTES;
            let rows = statement::run(
                &mut lease.connection()?.raw,
                &sql,
                &statement.params,
                &mut bytes_left,
            )
            .await;
            if rows.is_err() {
                // A migration may have outdated its prepared statements.
                lease.discard();
            }
            Ok::<_, Failure>((rows?, position))
        };
        let mut is_usable = self.is_usable.subscribe();
        tokio::select! {
            biased;
            () = async { drop(is_usable.wait_for(|it| !it).await) } => None,
            result = within(RESPONSE_TIMEOUT, Box::pin(run)) => result.ok(),
        }
    }
}
