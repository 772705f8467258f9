//! Deleting old notifications, and those of deleted accounts, issues and repositories.

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use domain::{Forge, Repository};
use platform_db::{Db, ToValue, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{BATCH, RETENTION};

/// Deletes a batch of the notifications that meet a condition on `$1`.
pub(crate) async fn delete_some(
    db: &Db,
    condition: &str,
    value: impl ToValue,
) -> Result<Progress, JobError> {
    let delete = format!(
        "DELETE FROM notifications WHERE id IN (SELECT id FROM notifications WHERE {condition} LIMIT $2)"
    );
    let statement = sql!(delete, value, BATCH);
    Ok(Progress::more_if(
        db.execute(statement).await?.changed(0) == BATCH,
    ))
}

/// The job that deletes the notifications of a deleted issue.
#[derive(Serialize, Deserialize)]
pub(crate) struct DeleteOfIssue(pub(crate) tracker_core::IssueId);

impl Job for DeleteOfIssue {
    const NAME: &'static str = "notifications.delete";
}

pub(crate) async fn delete_of_issue(db: Db, job: DeleteOfIssue) -> Result<Progress, JobError> {
    delete_some(&db, "issue_id = $1", job.0).await
}

/// The cron job that deletes expired rows, and those of deleted accounts.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep {}

impl Job for Sweep {
    const NAME: &'static str = "notifications.sweep";
}

pub(crate) async fn sweep(db: Db, _: Sweep) -> Result<Progress, JobError> {
    let of_deleted = "account_id IN (SELECT id FROM users WHERE is_deleted = $1)";
    db.execute(sql!(
        format!("DELETE FROM notification_settings WHERE {of_deleted}"),
        true
    ))
    .await?;
    let oldest = Timestamp(db.now().millis().saturating_sub(RETENTION.as_secs() * 1000));
    match delete_some(&db, of_deleted, true).await? {
        Progress::Done => delete_some(&db, "updated < $1 AND status <> 'pinned'", oldest).await,
        Progress::More => Ok(Progress::More),
    }
}

#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Forge);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        delete_some(&self.0.db, "repository_id = $1", repository.key).await
    }
}
