//! [Read scopes](storage_node_api::scope) on a streaming standby.
//!
//! Positions in the write-ahead log serve as the index. A confirmation reads the one that the primary has flushed, which
//! is after every acknowledged commit, and each query reads the one that the standby has replayed. The primary serves
//! what the standby cannot.
//!
//! A position begins with its timeline, so a standby that has not followed a failover reaches no later one.

mod changes;
mod reader;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use runtime::{Runtime, Timestamp};
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, Executor, Row};
use storage_node_api::metadata::{Rows, Statement};
use storage_node_metadata::limits::MAX_QUERY_RESULT_BYTES;
use tokio::sync::{Semaphore, watch};

use self::changes::Changes;
pub(crate) use self::reader::StandbyReaders;
use crate::connect::{Connector, Purpose, READ_COMMITTED, within};
use crate::failure::Failure;
use crate::limits::{CONNECT_TIMEOUT, RESPONSE_TIMEOUT};
use crate::pool::{Lease, Pool};
use crate::sql::{self, Mode};
use crate::{DatabaseUrl, Postgres, statement};

/// Selects a server's position, its role and the identity of its forge.
const POSITION: &str = "SELECT devflow._devflow_position(), \
    pg_is_in_recovery(), (SELECT token FROM devflow.database_state)";
/// The bits of a position below its timeline.
const TIMELINE_SHIFT: u32 = 51;
const SNAPSHOT: &str = "ISOLATION LEVEL REPEATABLE READ READ ONLY";
/// The confirmations that run at a time. Further requests share the next one.
const CONCURRENT_CONFIRMATIONS: usize = 4;
/// The pause between two checks of the standby, each of which is also a confirmation for bounded reads.
const CHECK_INTERVAL: Duration = Duration::from_millis(400);
/// The time in which the standby must reach a position, and the pause between two looks at it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
const CATCH_UP_POLL: Duration = Duration::from_millis(4);

/// A position that includes every batch acknowledged before some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Confirmation {
    /// That time on the monotonic clock and on the wall clock.
    began: Duration,
    wall_time: Timestamp,
    position: u64,
}

/// The bounds of a snapshot's WAL position. The standby keeps replaying while the snapshot is taken.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// The snapshot includes all commits up to here.
    lower: u64,
    /// It includes at most one commit after this.
    upper: u64,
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
    /// A position that includes this process's last batch.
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

    /// Makes later reads see a batch that has committed. Without a position that includes it, it asks the primary for
    /// one, and returns false if that fails.
    pub(crate) async fn record_write(&self, mut position: Option<u64>) -> bool {
        if position.is_none() {
            let confirmed = self.confirm_after(self.runtime.clock.monotonic()).await;
            position = confirmed.map(|it| it.position);
        }
        self.written
            .fetch_max(position.unwrap_or(0), Ordering::Relaxed);
        position.is_some()
    }

    /// Stores the primary's timeline where its standbys read it.
    async fn record_timeline(&self, timeline: u64) -> sqlx::Result<()> {
        let update = AssertSqlSafe(format!(
            "BEGIN {READ_COMMITTED} READ WRITE; \
             UPDATE devflow._devflow_timeline SET timeline = {timeline} WHERE timeline <> {timeline}; COMMIT"
        ));
        let mut lease = self.primary.readers.acquire().await?;
        let result = within(CONNECT_TIMEOUT, lease.connection()?.raw.execute(update)).await;
        lease.end(result).map(drop)
    }

    /// Takes the standby out of service while it fails or lags. Its own pool keeps a busy one in service.
    async fn monitor(standby: Weak<Self>, pool: Pool) {
        let mut recorded = None;
        while let Some(standby) = standby.upgrade() {
            let written = standby.written.load(Ordering::Relaxed);
            if let Some(Confirmation { position, .. }) = standby
                .confirm_after(standby.runtime.clock.monotonic())
                .await
            {
                let timeline = position >> TIMELINE_SHIFT;
                if recorded != Some(timeline) && standby.record_timeline(timeline).await.is_ok() {
                    recorded = Some(timeline);
                }
                if position < written {
                    // A failover has lost commits, so no standby would reach this process's last one.
                    standby
                        .written
                        .compare_exchange(written, position, Ordering::Relaxed, Ordering::Relaxed)
                        .ok();
                }
                let checked = within(2 * CATCH_UP_TIMEOUT, standby.snapshot(&pool, position)).await;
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
        let position = rows
            .and_then(|rows| self.position(rows.last().ok_or(sqlx::Error::RowNotFound)?, false));
        let new = Confirmation {
            began,
            wall_time,
            position: lease.end(position).ok()?,
        };
        let mut latest = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *latest = (*latest).max(Some(new));
        Some(new)
    }

    /// Returns the position in the result of [`POSITION`], if the server is the expected one.
    fn position(&self, row: &PgRow, is_standby: bool) -> sqlx::Result<u64> {
        if row.try_get::<bool, _>(1)? != is_standby {
            Err(unusable("the server has changed its role"))
        } else if row.try_get::<Option<&str>, _>(2)? != Some(&self.token) {
            Err(unusable("it holds the metadata of another forge"))
        } else {
            Ok(row.try_get::<i64, _>(0)?.cast_unsigned())
        }
    }

    /// Opens a snapshot that includes the position `least`.
    async fn snapshot(&self, pool: &Pool, least: u64) -> sqlx::Result<(Lease, Bounds)> {
        let mut lease = pool.acquire().await?;
        let deadline = tokio::time::Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let connection = lease.connection()?;
            let (before, after) = connection.begin_after(POSITION, SNAPSHOT, POSITION).await?;
            let (lower, upper) = (self.position(&before, true)?, self.position(&after, true)?);
            // A database that was moved to another server names its former timeline at first.
            let is_foreign =
                |it: Confirmation| lower >> TIMELINE_SHIFT > it.position >> TIMELINE_SHIFT;
            if lower >= least && !self.latest().is_some_and(is_foreign) {
                return Ok((lease, Bounds { lower, upper }));
            } else if tokio::time::Instant::now() >= deadline {
                return Err(unusable("it lags behind the primary"));
            }
            connection.commit().await?;
            tokio::time::sleep(CATCH_UP_POLL).await;
        }
    }

    /// Runs a query at or after the position `least`. With `None`, the primary must run it.
    pub(crate) async fn query(&self, statement: &Statement, least: u64) -> Option<(Rows, Bounds)> {
        let run = async {
            let sql = sql::translate_cached(statement, Mode::Query, &self.primary.catalog.get())?;
            let (mut lease, bounds) = self.snapshot(&self.pool, least).await?;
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
            Ok::<_, Failure>((rows?, bounds))
        };
        let mut is_usable = self.is_usable.subscribe();
        tokio::select! {
            biased;
            () = async { drop(is_usable.wait_for(|it| !it).await) } => None,
            result = within(RESPONSE_TIMEOUT, Box::pin(run)) => result.ok(),
        }
    }
}
