//! Removes old checks, and those of deleted runs and repositories.

use std::time::Duration;

use async_trait::async_trait;
use ci_engine::RunDeleted;
use domain::Repository;
use domain::repositories::PurgeStep;
use platform_db::{Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::Checks;
use crate::limits::DELETIONS_PER_BATCH;

/// Deletes the checks that are older than `ci.run_retention`. Their commit statuses stay.
#[derive(Default, Serialize, Deserialize)]
struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "ci.checks.sweep";
}

pub(crate) fn register(checks: &Checks, registry: &mut Registry) {
    registry.schedule(
        Schedule::every(Duration::from_secs(6 * 60 * 60)),
        checks.clone(),
        sweep,
    );
    registry.subscribe("ci_checks", checks.db.clone(), on_run_deleted);
}

async fn sweep(checks: Checks, _: Sweep) -> Result<Progress, JobError> {
    let age = checks
        .engine
        .config
        .run_retention
        .as_secs()
        .saturating_mul(1000);
    let before = checks.db.now().millis().saturating_sub(age);
    let (runs, suites) = (sql!("created < $1", before), sql!("updated < $1", before));
    Ok(delete_batch(&checks.db, runs, Some(suites)).await?)
}

async fn on_run_deleted(db: Db, event: RunDeleted) -> Result<Progress, JobError> {
    Ok(delete_batch(&db, sql!("run_id = $1", event.run), None).await?)
}

/// Deletes some of the check runs that meet a condition, or if none is left, some of the suites.
async fn delete_batch(
    db: &Db,
    runs: Statement,
    suites: Option<Statement>,
) -> Result<Progress, DbError> {
    let some = |select: &str, condition| {
        SqlBuilder::new(sql!(select))
            .push(condition)
            .push(sql!("LIMIT $1", DELETIONS_PER_BATCH))
            .build()
    };
    let mut ids: Vec<i64> = db
        .fetch_all(some("SELECT id FROM check_runs WHERE", runs))
        .await?;
    let mut deletes = vec![
        sql!("DELETE FROM check_annotations WHERE check_run_id"),
        sql!("DELETE FROM check_runs WHERE id"),
    ];
    if let Some(suites) = suites.filter(|_| ids.is_empty()) {
        ids = db
            .fetch_all(some("SELECT id FROM check_suites WHERE", suites.clone()))
            .await?;
        // The condition is repeated, because a suite may get a new check run meanwhile.
        let mut delete = SqlBuilder::new(sql!("DELETE FROM check_suites WHERE"));
        deletes = vec![delete.push(suites).push(sql!("AND id")).build()];
    }
    if ids.is_empty() {
        return Ok(Progress::Done);
    }
    let batch = Vec::from_iter(
        deletes
            .into_iter()
            .map(|it| SqlBuilder::new(it).push_in("", &ids).build()),
    );
    db.execute(batch).await?;
    Ok(Progress::More)
}

#[derive(Debug)]
pub(crate) struct PurgeChecks(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeChecks {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let all = sql!("repository_id = $1", repository.key);
        Ok(delete_batch(&self.0, all.clone(), Some(all)).await?)
    }
}
