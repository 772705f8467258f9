//! The tables of runners, and the removal of rows that nothing needs any more.

use std::time::Duration;

use async_trait::async_trait;
use domain::Repository;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use platform_db::{Schema, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use super::Runners;
use super::tokens::delete_secrets;
use crate::limits::EPHEMERAL_SILENCE;

/// The runners that one run of the sweep deletes.
const RUNNERS_PER_STEP: u64 = 1000;

pub(crate) const SCHEMA: Schema = Schema {
    module: "ci_runners",
    migrations: &[
        (
            "runners, groups and registration tokens",
            include_str!("schema.sql"),
        ),
        (
            "viewers of registration tokens",
            include_str!("token_viewers.sql"),
        ),
        (
            "personal registration tokens",
            include_str!("personal_tokens.sql"),
        ),
        ("pools on demand", super::pools::TABLE),
    ],
};

/// Runners never prevent the deletion of their owner. The statements also serve for a repository.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "runners",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| vec![delete_secrets(account.0)]),
    delete: &[
        "DELETE FROM ci_runner_personal_tokens WHERE holder_id = $1",
        "DELETE FROM ci_runner_token_viewers WHERE holder_id = $1",
        "DELETE FROM ci_runner_tokens WHERE holder_id = $1",
        "DELETE FROM ci_runner_pools WHERE holder_id = $1",
        "DELETE FROM ci_runners WHERE holder_id = $1",
        "DELETE FROM ci_runner_groups WHERE holder_id = $1",
    ],
};

/// Deletes ephemeral runners that went away before they reported a result.
#[derive(Default, Serialize, Deserialize)]
struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "ci.sweep_runners";
}

pub(crate) fn register_jobs(runners: &Runners, registry: &mut Registry) {
    let hourly = Schedule::every(Duration::from_secs(60 * 60));
    registry.schedule(hourly, runners.db.clone(), |db, _: Sweep| async move {
        let before = db
            .now()
            .millis()
            .saturating_sub(EPHEMERAL_SILENCE.as_secs() * 1000);
        let gone = "DELETE FROM ci_runners WHERE id IN (SELECT id FROM ci_runners \
                    WHERE is_ephemeral = 1 AND last_seen < $1 ORDER BY last_seen, id LIMIT $2)";
        let deleted = db.execute(sql!(gone, before, RUNNERS_PER_STEP)).await?;
        Ok(Progress::more_if(deleted.changed(0) == RUNNERS_PER_STEP))
    });
}

#[async_trait]
impl PurgeStep for Runners {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let deletes = OWNED_DATA
            .delete
            .iter()
            .map(|delete| sql!(*delete, repository.key));
        let mut batch = vec![delete_secrets(repository.key.0)];
        batch.extend(deletes);
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }
}
