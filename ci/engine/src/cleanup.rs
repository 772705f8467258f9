//! Removes old runs, and the rows of deleted repositories and accounts.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::secrets::Secrets;
use domain::{Repository, Tokens};
use platform_db::read_only::writable_condition;
use platform_db::{Batch, Db, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::limits::RERUN_WINDOW;
use crate::settings::delete_secrets;
use crate::{Engine, RunId, SECRET_KIND, select_runs};

/// The runs that one run of a background job deletes.
const RUNS_PER_STEP: usize = 40;

/// An account's settings never prevent its deletion.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "CI settings",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| vec![delete_secrets(account.0)]),
    delete: &[
        "DELETE FROM ci_variables WHERE holder_id = $1",
        "DELETE FROM ci_policies WHERE holder_id = $1",
        "DELETE FROM ci_rules WHERE holder_id = $1",
        "DELETE FROM ci_usage WHERE owner_id = $1",
    ],
};

pub(crate) fn delete_run(run: RunId) -> [Statement; 5] {
    [
        Tokens::revoke_for_jobs(sql!("SELECT id FROM ci_jobs WHERE run_id = $1", run)),
        sql!("DELETE FROM ci_group_members WHERE run_id = $1", run),
        sql!("DELETE FROM ci_jobs WHERE run_id = $1", run),
        sql!("DELETE FROM ci_definitions WHERE run_id = $1", run),
        sql!("DELETE FROM ci_runs WHERE id = $1", run),
    ]
}

/// Deletes expired runs, and the definitions of those that cannot be run again.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "ci.sweep";
}

/// Returns the SQL condition that no read-only window covers the repository whose id is in a qualified column.
pub fn repository_is_writable(column: &str) -> String {
    writable_condition(&format!(
        "(SELECT owned.owner_id FROM repositories owned WHERE owned.id = {column})"
    ))
}

pub(crate) async fn sweep(engine: Engine, _: Sweep) -> Result<Progress, JobError> {
    let before = |age: std::time::Duration| {
        engine
            .db
            .now()
            .millis()
            .saturating_sub(age.as_secs() * 1000)
    };
    let expired = format!(
        "WHERE created < $1 AND status = 'completed' AND {} ORDER BY created LIMIT $2",
        repository_is_writable("ci_runs.repository_id")
    );
    let expired = select_runs(sql!(
        expired,
        before(engine.config.run_retention),
        RUNS_PER_STEP
    ));
    let expired = engine.db.fetch_all(expired).await?;
    for run in &expired {
        engine.delete_run(run, None).await?;
    }
    let definitions = "DELETE FROM ci_definitions WHERE run_id IN (SELECT d.run_id FROM ci_definitions d \
        JOIN ci_runs r ON r.id = d.run_id WHERE d.created < $1 AND r.status = 'completed' LIMIT $2)";
    let deleted = engine
        .db
        .execute(sql!(definitions, before(RERUN_WINDOW), RUNS_PER_STEP))
        .await?;
    Ok(Progress::more_if(
        expired.len() == RUNS_PER_STEP || deleted.changed(0) == RUNS_PER_STEP as u64,
    ))
}

#[derive(Debug)]
pub(crate) struct PurgeRuns(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeRuns {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let query = sql!(
            "SELECT id FROM ci_runs WHERE repository_id = $1 LIMIT $2",
            repository.key,
            RUNS_PER_STEP
        );
        let runs: Vec<RunId> = self.0.fetch_all(query).await?;
        let mut batch = Batch::from(Vec::from_iter(runs.iter().copied().flat_map(delete_run)));
        if runs.len() < RUNS_PER_STEP {
            let held = "holder_id = $1 OR holder_id IN (SELECT id FROM ci_environments WHERE repository_id = $1)";
            let variables = sql!(
                format!("SELECT id FROM ci_variables WHERE {held}"),
                repository.key
            );
            batch.push(Secrets::delete_selected(SECRET_KIND, variables));
            let deletes = [
                format!("ci_variables WHERE {held}"),
                "ci_environments WHERE repository_id = $1".to_owned(),
                "ci_job_apis WHERE repository_id = $1".to_owned(),
                "ci_policies WHERE holder_id = $1".to_owned(),
                "ci_rules WHERE holder_id = $1".to_owned(),
                "ci_workflows WHERE repository_id = $1".to_owned(),
            ];
            batch.extend(deletes.map(|rows| sql!(format!("DELETE FROM {rows}"), repository.key)));
        }
        self.0.execute(batch).await?;
        Ok(Progress::more_if(runs.len() == RUNS_PER_STEP))
    }
}
