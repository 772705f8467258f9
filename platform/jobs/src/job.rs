//! Defining and enqueueing jobs.

use std::time::Duration;

use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, id_type, sql};
use platform_resources::Work;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::limits::{DEFAULT_MAX_ATTEMPTS, DEFAULT_TIMEOUT, MAX_PAYLOAD_BYTES};
use crate::{Lane, TOPIC};

id_type! {
    /// The id of a job in the queue.
    pub struct JobId;
}

/// A handler's error. The job is retried with backoff.
pub type JobError = Box<dyn std::error::Error + Send + Sync>;

/// The result of one successful run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The work is finished.
    Done,
    /// One bounded batch is finished and more remains: run again, after other due jobs.
    More,
}

impl Progress {
    /// Returns `More` if `has_more`, otherwise `Done`.
    pub fn more_if(has_more: bool) -> Self {
        if has_more { Self::More } else { Self::Done }
    }
}

/// A kind of background work. The value is the payload, stored as JSON.
pub trait Job: Serialize + DeserializeOwned + Send + 'static {
    /// The stored name, such as `repository.purge`. It must be unique and never change.
    const NAME: &'static str;

    /// The number of consecutive failed attempts after which the job is dead.
    const MAX_ATTEMPTS: u32 = DEFAULT_MAX_ATTEMPTS;

    /// The time limit of one attempt.
    const TIMEOUT: Duration = DEFAULT_TIMEOUT;

    /// Whether it scans or analyses content. The worker's [`Role`](crate::Role) can select by this.
    const IS_SCAN: bool = false;

    /// Whether it waits for another server, such as for mail. It then does not count towards the
    /// [`Backlog`](crate::Backlog), so that an outage elsewhere does not stop changes here.
    const IS_OUTBOUND: bool = false;

    /// Whether it runs while the site is [read-only](platform_db::read_only), as a backup must.
    const RUNS_WHILE_READ_ONLY: bool = false;

    /// The workers that run it.
    const LANE: Lane = Lane::Ordinary;

    /// Returns a query for the account that the job is charged to, such as its repository's owner. By default that is
    /// the tenant of the request or job that enqueues it.
    fn owner(&self) -> Option<Statement> {
        None
    }

    /// Returns the deduplication key. There is at most one job per name and key: enqueueing it again
    /// replaces the payload, makes a running job run once more, and revives a dead one.
    fn dedup_key(&self) -> Option<String> {
        None
    }

    /// Adds a statement to `batch` that enqueues the job.
    fn enqueue(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        self.enqueue_after(db, batch, Duration::ZERO)
    }

    /// Adds a statement to `batch` that enqueues the job to run after `delay`. A duplicate keeps the
    /// earlier of the two times, unless it is waiting to retry.
    fn enqueue_after(&self, db: &Db, batch: &mut Batch, delay: Duration) -> Result<(), DbError> {
        let row = (self.dedup_key(), encode(Self::NAME, self)?);
        let tenants = tenant_values(self.owner(), Work::current_tenant().0);
        batch.push(insert(db, Self::NAME, row, tenants, delay));
        batch.notify(TOPIC);
        Ok(())
    }
}

pub(crate) fn insert(
    db: &Db,
    name: &str,
    (key, payload): (Option<String>, String),
    tenants: Statement,
    delay: Duration,
) -> Statement {
    let now = db.now();
    let values = format!("{INSERT} VALUES ($1, $2, $3, $4, $5, $6,");
    SqlBuilder::new(sql!(
        values,
        db.new_id(),
        name,
        key,
        now.plus(delay),
        now,
        payload
    ))
    .push(tenants)
    .push(sql!(format!(") {ON_DUPLICATE}")))
    .build()
}

/// Returns the values of the columns `tenant` and `requester`.
pub(crate) fn tenant_values(owner: Option<Statement>, requester: i64) -> Statement {
    match owner {
        Some(owner) => SqlBuilder::new(sql!("coalesce("))
            .push_subquery(owner)
            .push(sql!(", $1), $1", requester))
            .build(),
        None => sql!("$1, $1", requester),
    }
}

pub(crate) const INSERT: &str =
    "INSERT INTO jobs (id, name, dedup_key, run_at, created, payload, tenant, requester)";

const ON_DUPLICATE: &str = "\
ON CONFLICT (name, dedup_key) DO UPDATE SET
payload = excluded.payload,
state = CASE jobs.state WHEN 'dead' THEN 'queued' ELSE jobs.state END,
attempts = CASE jobs.state WHEN 'dead' THEN 0 ELSE jobs.attempts END,
run_at = CASE WHEN jobs.state = 'dead' OR (jobs.state = 'queued' AND jobs.attempts = 0 \
AND excluded.run_at < jobs.run_at) THEN excluded.run_at ELSE jobs.run_at END,
rerun_at = CASE WHEN jobs.state = 'running' AND (jobs.rerun_at IS NULL OR excluded.run_at < jobs.rerun_at) \
THEN excluded.run_at ELSE jobs.rerun_at END";

/// Serializes a payload and checks its size.
pub(crate) fn encode(name: &str, payload: &impl Serialize) -> Result<String, DbError> {
    check_encoded(name, serde_json::to_string(payload))
}

fn check_encoded(name: &str, json: serde_json::Result<String>) -> Result<String, DbError> {
    let json = json.map_err(|error| DbError::Encode(format!("the payload of {name}: {error}")))?;
    if json.len() > MAX_PAYLOAD_BYTES {
        return Err(DbError::Encode(format!(
            "the payload of {name} has {} bytes; the limit is {MAX_PAYLOAD_BYTES}",
            json.len()
        )));
    }
    Ok(json)
}
