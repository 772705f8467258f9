//! Reactions to changes of pull requests, statuses and refs.

use domain::statuses::StatusSet;
use platform_db::{Batch, sql};
use platform_jobs::{JobError, Progress, RefsPushed};
use review_findings::{FindingsChanged, Scope};
use review_reviews::ReviewsChanged;
use tracker_core::{Change, IssueChanged, IssueId};

use crate::Merger;
use crate::error::Result;
use crate::limits::PULLS_PER_QUERY;
use crate::pending::Pending;

impl Merger {
    async fn wake(&self, issue: IssueId) -> Result<()> {
        self.wake_all(
            &self
                .pending_rows(sql!("WHERE issue_id = $1", issue))
                .await?,
        )
        .await
    }

    fn wake_batch(&self, rows: &[Pending]) -> Result<Batch> {
        let mut batch = Batch::new();
        for row in rows {
            row.wake(self.db(), &mut batch)?;
        }
        Ok(batch)
    }

    async fn wake_all(&self, rows: &[Pending]) -> Result<()> {
        let batch = self.wake_batch(rows)?;
        if !batch.is_empty() {
            self.db().execute(batch).await?;
        }
        Ok(())
    }
}

/// Returns whether [`issue_changed`] has anything to do for a change.
pub(crate) async fn concerns_merging(
    merger: Merger,
    event: IssueChanged,
) -> Result<bool, JobError> {
    use Change::{AutoMergeDisabled, BaseChanged, Dequeued, HeadPushed, Reopened};
    let pending = merger.pending_rows(sql!("WHERE issue_id = $1", event.issue));
    Ok(matches!(
        event.change,
        AutoMergeDisabled { .. }
            | Dequeued { .. }
            | HeadPushed { .. }
            | BaseChanged { .. }
            | Reopened
    ) || !pending.await?.is_empty())
}

pub(crate) async fn has_pending_merges(merger: Merger, event: StatusSet) -> Result<bool, JobError> {
    let condition = sql!("WHERE repository_id = $1 LIMIT 1", event.repository);
    Ok(!merger.pending_rows(condition).await?.is_empty())
}

pub(crate) async fn issue_changed(
    merger: Merger,
    event: IssueChanged,
) -> Result<Progress, JobError> {
    if !event.is_pull {
        return Ok(Progress::Done);
    }
    merger.wake(event.issue).await?;
    if matches!(
        event.change,
        Change::AutoMergeDisabled { .. } | Change::Dequeued { .. }
    ) && let Some(pull) = merger.pulls().by_id(event.issue).await?
    {
        let above = sql!(
            "WHERE repository_id = $1 AND options LIKE $2",
            event.repository,
            format!("%\"parent\":{}}}", pull.number())
        );
        merger.wake_all(&merger.pending_rows(above).await?).await?;
    }
    if matches!(
        event.change,
        Change::HeadPushed { .. } | Change::BaseChanged { .. } | Change::Reopened
    ) {
        let repository = merger.repository(event.repository).await?;
        if let Some((repository, pull)) = repository.zip(merger.pulls().by_id(event.issue).await?) {
            if let Some(restack) = pull.restack.clone().filter(|_| pull.is_open()) {
                match merger.retry_move(&pull, restack).await {
                    Err(crate::MergeError::Busy) => return Ok(Progress::More),
                    result => result?,
                }
            }
            Box::pin(merger.dismiss_stale_approvals(&repository, pull, event.actor)).await?;
        }
    }
    Ok(Progress::Done)
}

pub(crate) async fn reviews_changed(
    merger: Merger,
    event: ReviewsChanged,
) -> Result<Batch, JobError> {
    let condition = sql!("WHERE issue_id = $1", event.issue);
    Ok(merger.wake_batch(&merger.pending_rows(condition).await?)?)
}

pub(crate) async fn findings_changed(
    merger: Merger,
    event: FindingsChanged,
) -> Result<Batch, JobError> {
    let Scope::Pull(number) = event.scope else {
        return Ok(Batch::new());
    };
    let condition = sql!(
        "WHERE repository_id = $1 AND number = $2",
        event.repository,
        number
    );
    Ok(merger.wake_batch(&merger.pending_rows(condition).await?)?)
}

pub(crate) async fn status_set(merger: Merger, event: StatusSet) -> Result<Progress, JobError> {
    for column in ["head", "group_commit"] {
        let condition = format!("WHERE repository_id = $1 AND {column} = $2 LIMIT $3");
        let condition = sql!(condition, event.repository, event.commit, PULLS_PER_QUERY);
        merger
            .wake_all(&merger.pending_rows(condition).await?)
            .await?;
    }
    Ok(Progress::Done)
}

pub(crate) async fn refs_pushed(merger: Merger, push: RefsPushed) -> Result<Progress, JobError> {
    // A new branch is the base of no pull request that could be affected.
    let changes = push.updates.iter().filter_map(|update| {
        let branch = update.name.strip_prefix("refs/heads/")?;
        let new = update.new.as_ref().and_then(|id| id.parse().ok());
        Some((branch, update.old.as_ref()?.parse().ok()?, new))
    });
    let changes: Vec<_> = changes.collect();
    if changes.is_empty() {
        return Ok(Progress::Done);
    }
    let repositories = &merger.state().forge.repositories;
    let Some(repository) = repositories.by_storage(push.repository).await? else {
        return Ok(Progress::Done);
    };
    let actor = domain::AccountId(push.actor.cast_signed());
    // The later events of a large push lack its options.
    let is_confined = push.options.iter().any(|it| it == git_store::CONFINED_PUSH)
        || push.adjacent != Default::default();
    for (branch, old, new) in changes {
        merger
            .wake_all(&merger.queue_rows(repository.key, branch, 1).await?)
            .await?;
        match new {
            Some(new) => {
                merger
                    .detect_merges(&repository, branch, [old, new], actor, is_confined)
                    .await?
            }
            None => {
                merger
                    .retarget_after_deletion(&repository, branch, old)
                    .await?
            }
        }
    }
    Ok(Progress::Done)
}
