//! Deleting old audit events, except those that a stream has still to send.

use std::time::Duration;

use platform_db::{Db, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::audit::AuditLog;
use crate::audit::git::GIT_PREFIX;
use crate::audit::queue::IS_UNQUEUED;
use crate::site_policy::{self, SitePolicy};

const INTERVAL: Duration = Duration::from_secs(3600);
const DAY_MILLIS: u64 = 24 * 3600 * 1000;

/// The most events of one action that a run deletes.
const BATCH_EVENTS: u64 = 1000;

/// How long events are kept, in days; 0 for ever.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Retention {
    /// Pushes, clones, fetches and archives.
    pub git_retention_days: u32,
    /// All other events.
    pub retention_days: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            git_retention_days: 90,
            retention_days: 0,
        }
    }
}

#[derive(Default, Serialize, Deserialize)]
struct ExpireEvents;

impl Job for ExpireEvents {
    const NAME: &'static str = "audit.expire";
}

impl Retention {
    /// Registers the cron job that deletes older events, and the job that records those of interrupted changes.
    pub fn register_job(self, db: &Db, registry: &mut Registry) {
        registry.register(db.clone(), super::prepared::recover);
        registry.schedule(
            Schedule::every(INTERVAL),
            (self, db.clone()),
            |(retention, db), ExpireEvents| retention.expire(db),
        );
    }

    async fn expire(self, db: Db) -> Result<Progress, JobError> {
        let mut has_more = false;
        for action in AuditLog(&db).actions().await? {
            let days = match action.starts_with(GIT_PREFIX) {
                true => self.git_retention_days,
                false => self.retention_days,
            };
            if days == 0 {
                continue;
            }
            if action == site_policy::UPDATE_ACTION {
                db.execute(SitePolicy::keep_choices()).await?;
            }
            let delete = sql!(
                format!(
                    "DELETE FROM audit_events WHERE id IN (SELECT id FROM audit_events e \
                     WHERE action = $1 AND created < $2 AND {IS_UNQUEUED} \
                     ORDER BY created, id LIMIT $3)"
                ),
                action,
                db.now()
                    .millis()
                    .saturating_sub(u64::from(days) * DAY_MILLIS),
                BATCH_EVENTS,
            );
            has_more |= db.execute(delete).await?.changed(0) == BATCH_EVENTS;
        }
        Ok(Progress::more_if(has_more))
    }
}
