//! Completes the logs of completed runs, and removes output that has expired or lost its run.

use std::time::Duration;

use async_trait::async_trait;
use ci_engine::{JobId, RunChanged, RunDeleted, RunId, Status, repository_is_writable};
use domain::Repository;
use domain::repositories::PurgeStep;
use platform_blobs::Blobs;
use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::append::{Log, SELECT_LOGS};
use crate::schema::REFERENCE_KIND;
use crate::{LogError, Logs};

/// The logs that one run of a background job handles.
const LOGS_PER_STEP: usize = 20;

const DELETE: &str = "DELETE FROM ci_logs WHERE job_id = $1";

const MARK_EXPIRED: &str = "UPDATE ci_logs SET version = version + 1, state = 'expired', \
    row_count = 0, byte_count = 0, tail_bytes = 0, expires = NULL WHERE job_id = $1";

#[derive(Default, Serialize, Deserialize)]
struct Expire;

impl Job for Expire {
    const NAME: &'static str = "ci.expire_logs";
}

pub(crate) fn register(logs: &Logs, registry: &mut Registry) {
    registry.subscribe("logs", logs.clone(), settle);
    registry.subscribe(
        "logs",
        Remover::new(logs),
        |remover, event: RunDeleted| async move {
            Ok(remover
                .remove(sql!("run_id = $1", event.run), DELETE)
                .await?)
        },
    );
    let hourly = Schedule::every(Duration::from_secs(60 * 60));
    registry.schedule(
        hourly,
        Remover::new(logs),
        |remover, _: Expire| async move {
            let is_writable = repository_is_writable("ci_logs.repository_id");
            let due = sql!(format!("expires <= $1 AND {is_writable}"), remover.db.now());
            Ok(remover.remove(due, MARK_EXPIRED).await?)
        },
    );
}

async fn settle(logs: Logs, event: RunChanged) -> Result<Progress, JobError> {
    if event.status != Status::Completed {
        return Ok(Progress::Done);
    }
    // A later attempt may have started already.
    let unsettled = "WHERE run_id = $1 AND (state = 'open' OR tail_bytes > 0) \
        AND job_id IN (SELECT id FROM ci_jobs WHERE run_id = $1 AND status = 'completed') LIMIT $2";
    let unsettled = sql!(
        format!("{SELECT_LOGS} {unsettled}"),
        event.run,
        LOGS_PER_STEP
    );
    let unsettled: Vec<Log> = logs.db.fetch_all(unsettled).await?;
    let mut has_more = unsettled.len() == LOGS_PER_STEP;
    for log in &unsettled {
        has_more |= !match logs.settle(log).await {
            Err(LogError::Removed) => return Ok(Progress::Done),
            result => result?,
        };
    }
    Ok(Progress::more_if(has_more))
}

impl Logs {
    /// Removes the output of a run's completed jobs, as if it had expired.
    #[boxed::future]
    pub async fn expire_run(&self, run: RunId) -> Result<(), DbError> {
        let stored = "run_id = $1 AND state <> 'expired' \
            AND job_id IN (SELECT id FROM ci_jobs WHERE run_id = $1 AND status = 'completed')";
        let remover = Remover::new(self);
        while remover.remove(sql!(stored, run), MARK_EXPIRED).await? == Progress::More {}
        Ok(())
    }
}

/// Removes the output of jobs.
#[derive(Clone, Debug)]
pub(crate) struct Remover {
    db: Db,
    blobs: Blobs,
}

impl Remover {
    pub(crate) fn new(logs: &Logs) -> Self {
        Self {
            db: logs.db.clone(),
            blobs: logs.blobs.clone(),
        }
    }

    /// Empties some of the logs that match a condition, and runs `finish` with the id of each.
    async fn remove(&self, condition: Statement, finish: &str) -> Result<Progress, DbError> {
        let mut query = SqlBuilder::new(sql!("SELECT job_id FROM ci_logs WHERE"));
        let query = query
            .push(condition)
            .push(sql!("LIMIT $1", LOGS_PER_STEP))
            .build();
        let jobs: Vec<JobId> = self.db.fetch_all(query).await?;
        let mut batch = Batch::new();
        for &job in &jobs {
            batch.push(sql!(finish, job));
            for table in ["ci_log_parts", "ci_summaries"] {
                let holders = format!("SELECT holder FROM {table} WHERE job_id = $1");
                batch.extend(self.blobs.release(REFERENCE_KIND, &holders, [job.into()]));
            }
            for table in ["ci_log_parts", "ci_summaries", "ci_annotations"] {
                batch.push(sql!(format!("DELETE FROM {table} WHERE job_id = $1"), job));
            }
        }
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::more_if(jobs.len() == LOGS_PER_STEP))
    }
}

#[async_trait]
impl PurgeStep for Remover {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        Ok(self
            .remove(sql!("repository_id = $1", repository.key), DELETE)
            .await?)
    }
}
