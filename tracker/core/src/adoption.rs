//! Keeping the labels of a repository that has left an organisation.
//!
//! Each label of a former owner is replaced by the repository's or the new owner's label of that name,
//! or else by a copy. The newest issues change together with the owner, and a job handles the others.

use async_trait::async_trait;
use domain::repositories::AdoptionStep;
use domain::{DbError, Repository, RepositoryKey};
use platform_db::{Batch, Db, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::limits::{RELABELED_ISSUES, ROWS_PER_QUERY};
use crate::{Label, LabelId, LabelOwner, Tracker};

/// The links `x` to labels `l` of other organisations than `$2`, from the issues of the repository `$1`
/// with the numbers `$3` to `$4`.
const FOREIGN: &str = "FROM issue_labels x JOIN labels l ON l.id = x.label_id + 0 WHERE x.issue_id IN \
     (SELECT id FROM issues WHERE repository_id = $1 AND number >= $3 AND number <= $4) \
     AND l.is_organization + 0 = 1 AND l.owner_id <> $2";

/// The id of the label that replaces `l`, or NULL.
const REPLACEMENT: &str = "COALESCE(\
     (SELECT n.id FROM labels n WHERE n.owner_id = $1 AND n.is_organization = 0 AND n.name_key = l.name_key), \
     (SELECT n.id FROM labels n WHERE n.owner_id = $2 AND n.is_organization = 1 AND n.name_key = l.name_key))";

/// Runs the first round in a transfer or a restore.
#[derive(Debug)]
pub(crate) struct KeepLabels {
    pub(crate) db: Db,
}

#[async_trait]
impl AdoptionStep for KeepLabels {
    async fn prepare(&self, repository: &Repository) -> Result<Batch, DbError> {
        prepare_round(&self.db, repository, i64::MAX).await
    }
}

/// Continues with the issues up to the number `last`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Relabel {
    repository: RepositoryKey,
    last: i64,
}

impl Job for Relabel {
    const NAME: &'static str = "issue.relabel";
}

pub(crate) async fn relabel(tracker: Tracker, job: Relabel) -> Result<Progress, JobError> {
    // A deleted repository starts again when it is restored.
    if let Some(repository) = tracker
        .state
        .forge
        .repositories
        .by_key(job.repository)
        .await?
    {
        let batch = prepare_round(&tracker.db, &repository, job.last).await?;
        tracker.db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

/// Returns the statements that relabel the newest issues up to the number `last`, and enqueue the rest.
async fn prepare_round(db: &Db, repository: &Repository, last: i64) -> Result<Batch, DbError> {
    let (key, mut batch) = (repository.key, Batch::new());
    let select = "SELECT number FROM issues WHERE repository_id = $1 AND number <= $2 \
         ORDER BY number DESC LIMIT 1 OFFSET $3";
    let next: Option<i64> = db
        .fetch_optional(sql!(select, key, last, RELABELED_ISSUES))
        .await?;
    let first = next.map_or(0, |number| number + 1);
    let bind = |text: String| sql!(text, key, repository.owner.id, first, last);
    let missing = format!(
        "SELECT id, is_organization, name, color, description, is_exclusive, is_archived FROM labels \
         WHERE id IN (SELECT l.id {FOREIGN} AND {REPLACEMENT} IS NULL)"
    );
    let mut copies: Vec<Label> = db.fetch_all(bind(missing)).await?;
    for copy in &mut copies {
        copy.id = LabelId(db.new_id());
    }
    let owner = LabelOwner::Repository(repository);
    batch.extend(
        copies
            .chunks(ROWS_PER_QUERY)
            .map(|labels| owner.insert(labels)),
    );
    let replaced = format!("{FOREIGN} AND {REPLACEMENT} IS NOT NULL");
    let count = "(SELECT count(*) FROM issue_labels WHERE issue_id = issues.id)";
    let statements = [
        format!(
            "UPDATE issues SET version = version + 1 WHERE id IN (SELECT x.issue_id {replaced})"
        ),
        format!(
            "INSERT INTO issue_labels (issue_id, label_id) SELECT x.issue_id, {REPLACEMENT} {replaced} \
             ON CONFLICT DO NOTHING"
        ),
        format!(
            "DELETE FROM issue_labels WHERE (issue_id, label_id) IN (SELECT x.issue_id, x.label_id {replaced})"
        ),
    ];
    batch.extend(statements.map(bind));
    // Two labels of one name have become one.
    let recount = format!(
        "UPDATE issues SET label_count = {count} WHERE repository_id = $1 AND number >= $2 \
         AND number <= $3 AND label_count > {count}"
    );
    batch.push(sql!(recount, key, first, last));
    if let Some(last) = next {
        Relabel {
            repository: key,
            last,
        }
        .enqueue(db, &mut batch)?;
    }
    Ok(batch)
}
