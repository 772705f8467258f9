//! The table of the history, and the expiry of its entries.

use std::time::Duration;

use domain::limits::DELETE_BATCH;
use frontend_core::AppState;
use platform_db::{Db, Schema, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::EXPIRY_INTERVAL;

pub(crate) const SCHEMA: Schema = Schema {
    module: "ref_history",
    migrations: &[("ref changes", TABLE), ("audited pushes", AUDITED_PUSHES)],
};

/// Each filter has an index that ends in `id`, the order of every list. For `repository_id`, see
/// [`history_key`](crate::subject::history_key).
const TABLE: &str = "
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
";

/// Copies the site's newest changes of branches from the audit log. Their ids are negative, to precede all recorded ones,
/// and each counts as a push of its own.
///
/// The databases share no JSON functions. The keys of `details` are sorted, so it starts with `after` and `before`, and
/// ends with `ref` and perhaps `via`. No ref has a caret or a backslash.
const AUDITED_PUSHES: &str = r#"
INSERT INTO ref_changes (repository_id, id, push_id, ref_name, old_sha, new_sha, actor_id, created, kind, is_continued)
SELECT repository_id, 0 - row_number() OVER (PARTITION BY repository_id ORDER BY created DESC, id DESC), id,
    replace(replace(replace(substr(tail, 2) || '^', '","via":"merge"}^', ''), '"}^', ''), '\', ''),
    CASE WHEN ltrim(old_sha, '0') <> '' THEN old_sha END,
    CASE WHEN ltrim(new_sha, '0') <> '' THEN new_sha END,
    actor_id, created,
    CASE WHEN action = 'git.force_push' THEN 'force_push' WHEN action = 'git.delete_ref' THEN 'deletion'
        WHEN tail LIKE '%","via":"merge"}' THEN 'merge' WHEN ltrim(old_sha, '0') = '' THEN 'creation' ELSE 'push' END,
    0
FROM (
    SELECT id, repository_id, actor_id, created, action,
        CASE WHEN substr(details, 51, 1) = '"' THEN substr(details, 11, 40) ELSE substr(details, 11, 64) END AS new_sha,
        CASE WHEN substr(details, 51, 1) = '"' THEN substr(details, 63, 40) ELSE substr(details, 87, 64) END AS old_sha,
        ltrim(replace(details, '"ref":"', '^'), '0123456789abcdefghijklmnopqrstuvwxyz{":,_ -') AS tail
    FROM audit_events
    WHERE action IN ('git.push', 'git.force_push', 'git.delete_ref') AND target NOT LIKE '%.wiki'
        AND details LIKE '%"ref":"refs/heads/%'
        AND repository_id IN (SELECT id FROM repositories UNION ALL SELECT id FROM removed_repositories)
    ORDER BY created DESC, id DESC LIMIT 200000
) AS pushes WHERE substr(tail, 1, 12) = '^refs/heads/'
"#;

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
