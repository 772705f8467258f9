//! Removing cache entries that are unused, or all of a scope.

use std::sync::Arc;

use platform_db::{Batch, DbError, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::Upstreams;
use crate::limits::EXPIRY_ROWS;

/// Selects the rows that have expired at `$1`. Those of offline remotes never do.
pub(crate) const EXPIRED: &str = r#"expires <= $1 AND scope NOT IN (SELECT id FROM registry_registries WHERE settings LIKE '%"offline":true%')"#;

/// Selects the rows of the cleared scope `$1`, except those of an import that has begun meanwhile.
pub(crate) const CLEARED: &str = "scope = $1 \
    AND (id NOT LIKE '%-%' OR scope NOT IN (SELECT id FROM registry_registries WHERE origin IS NOT NULL))";

impl Upstreams {
    /// Adds a job to the batch that removes all entries of a scope. A remote loses its origin.
    pub fn clear_scope(&self, batch: &mut Batch, scope: i64) -> Result<(), DbError> {
        let forget = "UPDATE registry_registries SET origin = NULL WHERE id = $1";
        batch.push(sql!(forget, scope));
        Expire { scope: Some(scope) }.enqueue(&self.registry.db, batch)
    }
}

/// The job that removes the entries of a scope, or else all that have expired.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Expire {
    scope: Option<i64>,
}

impl Job for Expire {
    const NAME: &'static str = "registry.expire_cache";
}

impl Expire {
    pub(crate) async fn run(upstreams: Arc<Upstreams>, job: Self) -> Result<Progress, JobError> {
        let db = &upstreams.registry.db;
        let due = SqlBuilder::new(sql!("SELECT id FROM registry_cache"))
            .push(match job.scope {
                Some(scope) => sql!(format!("WHERE {CLEARED}"), scope),
                None => sql!(format!("WHERE {EXPIRED}"), db.now()),
            })
            .push(sql!("LIMIT $1", EXPIRY_ROWS))
            .build();
        let ids: Vec<String> = db.fetch_all(due).await?;
        if !ids.is_empty() {
            db.execute(upstreams.remove_entries(&ids)).await?;
            ids.iter().for_each(|id| drop(upstreams.recent.remove(id)));
        }
        Ok(Progress::more_if(
            upstreams.expire_absences(job.scope).await? || !ids.is_empty(),
        ))
    }
}
