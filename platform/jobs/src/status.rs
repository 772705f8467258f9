//! The state of the queue and of the cron jobs, for administrators.

use platform_db::{Batch, Db, DbError, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::dead::execute_if_found;

/// The jobs of one name, without cron rows.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct QueueDepth {
    /// The jobs' name.
    pub name: String,
    /// Jobs that are due.
    pub queued: u64,
    /// Jobs that are delayed or wait for a retry.
    pub scheduled: u64,
    /// Jobs that a worker has claimed.
    pub running: u64,
    /// Jobs that have used all their attempts.
    pub dead: u64,
}

/// A job that runs on a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct CronStatus {
    /// The job's name.
    pub name: String,
    /// The schedule in text form.
    pub schedule: String,
    /// When it runs next; `None` while it runs.
    pub next: Option<Timestamp>,
    /// When its latest run started.
    pub started: Option<Timestamp>,
    /// The number of runs so far.
    pub runs: u64,
    /// The error of the latest run, if that failed.
    pub error: Option<String>,
}

/// The job queue of the whole cluster.
#[derive(Clone, Copy, Debug)]
pub struct Queue<'a>(pub &'a Db);

impl Queue<'_> {
    /// Counts the jobs by name and state.
    #[boxed::future]
    pub async fn depths(self) -> Result<Vec<QueueDepth>, DbError> {
        let select = sql!(
            "SELECT name, count(CASE WHEN state = 'queued' AND run_at <= $1 THEN 1 END) AS queued, \
             count(CASE WHEN state = 'queued' AND run_at > $1 THEN 1 END) AS scheduled, \
             count(CASE WHEN state = 'running' THEN 1 END) AS running, \
             count(CASE WHEN state = 'dead' THEN 1 END) AS dead \
             FROM jobs WHERE schedule IS NULL GROUP BY name ORDER BY name",
            self.0.now()
        );
        self.0.fetch_all(select).await
    }

    /// Lists the cron jobs by name.
    #[boxed::future]
    pub async fn cron_jobs(self) -> Result<Vec<CronStatus>, DbError> {
        let select = sql!(
            "SELECT name, schedule, CASE WHEN state = 'queued' THEN run_at END AS next, started, \
             fence AS runs, CASE WHEN state = 'queued' AND attempts > 0 THEN last_error END AS error \
             FROM jobs WHERE schedule IS NOT NULL ORDER BY name"
        );
        self.0.fetch_all(select).await
    }

    /// Makes a cron job due unless it is running, and commits `batch` with that. Returns whether there
    /// is such a job.
    pub async fn run_now(self, name: &str, batch: impl Into<Batch>) -> Result<bool, DbError> {
        let update = sql!(
            "UPDATE jobs SET run_at = CASE WHEN state = 'queued' THEN $2 ELSE run_at END \
             WHERE name = $1 AND schedule IS NOT NULL",
            name.replace('\0', " "),
            self.0.now()
        );
        execute_if_found(self.0, update, batch.into()).await
    }
}
