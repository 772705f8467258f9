//! Removing, in bounded rounds, the rows of what was deleted or has expired.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use domain::{DbError, Repository};
use platform_blobs::Blobs;
use platform_db::{Batch, Db, Statement, sql};
use platform_jobs::{DeadJobs, Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::attachments::delete_attachments;
use crate::issues::numbers;
use crate::limits::{DEAD_EVENT_LIFETIME, PURGED_ISSUES, UPLOAD_LIFETIME};
use crate::query::{concat, is_in};
use crate::search::reindex_selected;
use crate::{EntryId, IssueChanged, IssueId, LabelId, MilestoneId, Tracker};

const REACTION_KEY: &str = "issue_id, post_id, content, account_id";
const RELATION_KEY: &str = "issue_id, relation, other_id";

/// The tables with rows of an issue: each with the column that names the issue, and its primary key.
const ISSUE_TABLES: [(&str, &str, &str); 14] = [
    ("issue_posts", "issue_id", "id"),
    (
        "issue_post_versions",
        "issue_id",
        "issue_id, post_id, version",
    ),
    ("issue_timeline", "issue_id", "id"),
    ("issue_labels", "issue_id", "issue_id, label_id"),
    ("issue_assignees", "issue_id", "issue_id, account_id"),
    ("issue_mentions", "issue_id", "issue_id, account_id"),
    ("issue_subscriptions", "issue_id", "issue_id, account_id"),
    ("issue_reviewers", "issue_id", "issue_id, reviewer_id"),
    ("issue_reactions", "issue_id", REACTION_KEY),
    ("issue_relations", "issue_id", RELATION_KEY),
    ("issue_relations", "other_id", RELATION_KEY),
    ("sub_issues", "issue_id", "child_id"),
    ("sub_issues", "child_id", "child_id"),
    ("issue_redirects", "issue_id", "repository_id, number"),
];

/// An organisation's labels, and a user's part in issues. They never prevent deleting the account.
/// The user's posts stay, without a name.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "labels",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        // Repositories that outlive the organisation still have to copy the others. The sweep deletes them.
        "DELETE FROM labels WHERE owner_id = $1 AND is_organization = 1 \
         AND NOT EXISTS (SELECT 1 FROM issue_labels x WHERE x.label_id = labels.id)",
        "UPDATE issues SET assignee_count = assignee_count - 1, version = version + 1 \
         WHERE id IN (SELECT issue_id FROM issue_assignees WHERE account_id = $1)",
        "DELETE FROM issue_assignees WHERE account_id = $1",
        "DELETE FROM issue_mentions WHERE account_id = $1",
        "DELETE FROM issue_subscriptions WHERE account_id = $1",
        "DELETE FROM issue_reviewers WHERE reviewer_id = $1",
    ],
};

/// Returns a statement that deletes a bounded number of the rows that match a condition.
pub fn delete_some(table: &str, key: &str, condition: Statement) -> Statement {
    let start = format!("DELETE FROM {table} WHERE ({key}) IN (SELECT {key} FROM {table} WHERE");
    concat([
        sql!(start),
        condition,
        sql!(format!("ORDER BY {key} LIMIT $1)"), DELETE_BATCH),
    ])
}

fn delete_issue_rows(batch: &mut Batch, blobs: &Blobs, issues: &[IssueId]) {
    delete_attachments(batch, blobs, is_in(sql!("issue_id"), issues));
    batch.extend(
        ISSUE_TABLES
            .map(|(table, column, key)| delete_some(table, key, is_in(sql!(column), issues))),
    );
}

/// Commits a round. More may remain if any of its statements reached the bound.
#[boxed::future]
pub async fn run_round(db: &Db, batch: Batch) -> Result<Progress, DbError> {
    let statements = batch.len();
    let results = db.execute(batch).await?;
    Ok(Progress::more_if(
        (0..statements).any(|index| results.changed(index) >= DELETE_BATCH),
    ))
}

/// Removes the rows that refer to something deleted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CleanUp {
    Issue(IssueId),
    Comment(IssueId, EntryId),
    Label(LabelId),
    Milestone(MilestoneId),
}

impl Job for CleanUp {
    const NAME: &'static str = "issue.clean_up";
}

impl CleanUp {
    fn add_round(self, batch: &mut Batch, blobs: &Blobs) {
        const LABELED: &str =
            "IN (SELECT issue_id FROM issue_labels WHERE label_id = $1 ORDER BY issue_id LIMIT $2)";
        match self {
            Self::Issue(id) => delete_issue_rows(batch, blobs, &[id]),
            Self::Comment(issue, id) => {
                let condition = sql!("issue_id = $1 AND post_id = $2", issue, id);
                batch.push(delete_some("issue_reactions", REACTION_KEY, condition));
            }
            Self::Label(id) => batch.extend([
                sql!(
                    format!("UPDATE issues SET label_count = label_count - 1 WHERE id {LABELED}"),
                    id,
                    DELETE_BATCH
                ),
                sql!(
                    format!("DELETE FROM issue_labels WHERE label_id = $1 AND issue_id {LABELED}"),
                    id,
                    DELETE_BATCH
                ),
            ]),
            Self::Milestone(id) => {
                let update = "UPDATE issues SET milestone_id = NULL WHERE id IN (SELECT id FROM issues \
                     WHERE milestone_id = $1 ORDER BY is_closed, is_pull, repository_id, number LIMIT $2)";
                batch.push(sql!(update, id, DELETE_BATCH));
            }
        }
    }
}

impl Tracker {
    /// Adds the first round of a clean-up to a batch, and a job for the others.
    pub(crate) fn start_clean_up(&self, batch: &mut Batch, job: CleanUp) -> Result<(), DbError> {
        job.add_round(batch, &self.state.forge.blobs);
        job.enqueue(&self.db, batch)
    }
}

pub(crate) async fn clean_up(tracker: Tracker, job: CleanUp) -> Result<Progress, JobError> {
    let mut batch = Batch::new();
    job.add_round(&mut batch, &tracker.state.forge.blobs);
    Ok(run_round(&tracker.db, batch).await?)
}

/// Deletes uploads that no post has claimed, and unused labels of deleted organisations.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "issue.sweep";
}

pub(crate) async fn sweep(tracker: Tracker, _: Sweep) -> Result<Progress, JobError> {
    let now = tracker.db.now().millis();
    let uploads = Timestamp(now.saturating_sub(UPLOAD_LIFETIME.as_secs() * 1000));
    let mut batch = Batch::new();
    let is_expired = sql!("issue_id IS NULL AND created < $1", uploads);
    delete_attachments(&mut batch, &tracker.state.forge.blobs, is_expired);
    let is_unused = "owner_id IN (SELECT id FROM users WHERE is_deleted = 1) AND is_organization = 1 \
         AND NOT EXISTS (SELECT 1 FROM issue_labels x WHERE x.label_id = labels.id)";
    let delete = format!(
        "DELETE FROM labels WHERE id IN (SELECT id FROM labels WHERE {is_unused} ORDER BY id + 0 LIMIT $1)"
    );
    batch.push(sql!(delete, DELETE_BATCH));
    let died = Timestamp(now.saturating_sub(DEAD_EVENT_LIFETIME.as_secs() * 1000));
    batch.push(DeadJobs::expire::<IssueChanged>(died, DELETE_BATCH));
    Ok(run_round(&tracker.db, batch).await?)
}

/// Removes the issues, labels and milestones of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) db: Db,
    pub(crate) blobs: Blobs,
}

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (db, key, mut batch) = (&self.db, repository.key, Batch::new());
        let select = "SELECT id FROM issues WHERE repository_id = $1 ORDER BY number LIMIT $2";
        let issues: Vec<IssueId> = db.fetch_all(sql!(select, key, PURGED_ISSUES)).await?;
        if !issues.is_empty() {
            delete_issue_rows(&mut batch, &self.blobs, &issues);
            if run_round(db, batch).await? == Progress::Done {
                let mut batch = Batch::new();
                reindex_selected(
                    db,
                    &mut batch,
                    is_in(sql!("SELECT id FROM issues WHERE id"), &issues),
                );
                batch.push(is_in(sql!("DELETE FROM issues WHERE id"), &issues));
                db.execute(batch).await?;
            }
            return Ok(Progress::More);
        }
        delete_attachments(&mut batch, &self.blobs, sql!("repository_id = $1", key));
        batch.extend([
            delete_some(
                "labels",
                "id",
                sql!("owner_id = $1 AND is_organization = 0", key),
            ),
            delete_some("milestones", "id", sql!("repository_id = $1", key)),
            delete_some(
                "issue_redirects",
                "repository_id, number",
                sql!("repository_id = $1", key),
            ),
            numbers(repository).delete(),
            crate::milestone_numbers::counter(repository).delete(),
        ]);
        Ok(run_round(db, batch).await?)
    }
}
