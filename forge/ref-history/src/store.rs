//! The table of the history, and the expiry of its entries.

use std::time::Duration;

use domain::limits::DELETE_BATCH;
use frontend_core::AppState;
use platform_db::{Db, Schema, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::EXPIRY_INTERVAL;

/// Each filter has an index that ends in `id`, the order of every list.
pub(crate) const SCHEMA: Schema = Schema {
    module: "ref_history",
    migrations: &[(
        "ref changes",
        "
CREATE TABLE ref_changes (
    repository_id BIGINT NOT NULL,
    id BIGINT NOT NULL,
    push_id BIGINT NOT NULL,
    ref_name TEXT NOT NULL,
    old_sha TEXT,
    new_sha TEXT,
    actor_id BIGINT,
    created BIGINT NOT NULL,
    kind TEXT NOT NULL,
    via TEXT,
    is_continued BIGINT NOT NULL,
    PRIMARY KEY (repository_id, id)
);
CREATE INDEX ref_changes_push ON ref_changes (repository_id, push_id, id);
CREATE INDEX ref_changes_ref ON ref_changes (repository_id, ref_name, id);
CREATE INDEX ref_changes_actor ON ref_changes (repository_id, actor_id, id);
CREATE INDEX ref_changes_kind ON ref_changes (repository_id, kind, id);
CREATE INDEX ref_changes_via ON ref_changes (repository_id, via, id) WHERE via IS NOT NULL;
CREATE INDEX ref_changes_time ON ref_changes (repository_id, created, id);
CREATE INDEX ref_changes_expiry ON ref_changes (created)
",
    )],
};

#[derive(Default, Serialize, Deserialize)]
struct Expire;

impl Job for Expire {
    const NAME: &'static str = "ref_history.expire";
}

/// The stored history of all repositories. Callers check the permission to read the code. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RefHistory {
    pub(crate) db: Db,
    /// How long entries are kept; `None` keeps them forever.
    pub(crate) retention: Option<Duration>,
}

impl RefHistory {
    /// Creates the service.
    pub fn new(state: &AppState) -> Self {
        Self {
            db: state.forge.db.clone(),
            retention: state.git.config.unreachable_kept,
        }
    }

    /// Returns the time before which entries have expired.
    pub(crate) fn retention_start(&self) -> Timestamp {
        let millis = self.retention.map_or(u64::MAX, |it| it.as_secs() * 1000);
        Timestamp(self.db.now().millis().saturating_sub(millis))
    }

    pub(crate) fn schedule_expiry(self, registry: &mut Registry) {
        registry.schedule(
            Schedule::every(EXPIRY_INTERVAL),
            self,
            |history, Expire| async move {
                let expired = sql!("created < $1", history.retention_start());
                history.delete_some(expired).await
            },
        );
    }

    /// Deletes a bounded number of the entries that meet a condition.
    pub(crate) async fn delete_some(&self, mut condition: Statement) -> Result<Progress, JobError> {
        condition.sql = format!(
            "DELETE FROM ref_changes WHERE (repository_id, id) IN \
             (SELECT repository_id, id FROM ref_changes WHERE {} LIMIT {DELETE_BATCH})",
            condition.sql
        );
        let results = self.db.execute(condition).await?;
        Ok(Progress::more_if(results.changed(0) == DELETE_BATCH))
    }
}
