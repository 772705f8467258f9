//! Moves what reviews and threads refer to onto the new head after a force-push, because
//! maintenance prunes the replaced commits once the pull request is closed.

use platform_db::{SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{Change, IssueChanged};

use crate::limits::UPDATES_PER_BATCH;
use crate::{Reviews, Span};

pub(crate) async fn after_force_push(
    reviews: Reviews,
    event: IssueChanged,
) -> Result<Progress, JobError> {
    if !is_force_push(&event) {
        return Ok(Progress::Done);
    }
    let repository = reviews
        .state()
        .forge
        .repositories
        .by_key(event.repository)
        .await?;
    let Some((repository, pull)) = repository.zip(reviews.pulls.by_id(event.issue).await?) else {
        return Ok(Progress::Done);
    };
    let span = Span::of(&pull);
    let mut latest = reviews.latest(&pull).await?;
    let fresh = reviews.fresh_spans(&repository, &pull, &latest).await?;
    latest.retain(|review| review.verdict.is_some() && fresh.contains(&review.span()));
    let carry = sql!(
        "UPDATE reviews SET carried_head = $1, carried_base = $2",
        span.head.to_string(),
        span.base.to_string()
    );
    let ids = latest.iter().map(|review| review.id);
    let mut updates: Vec<Statement> = vec![SqlBuilder::new(carry).push_in("WHERE id", ids).build()];
    let threads = reviews.load_threads(&pull, None, None).await?;
    for thread in reviews.locate(&repository, threads, span).await? {
        updates.extend(thread.position.map(|position| {
            sql!(
                "UPDATE review_threads SET anchor_commit = $2, anchor_path = $3, anchor_line = $4 WHERE id = $1",
                thread.id, span.commit(thread.side).to_string(), position.path, position.start_line
            )
        }));
    }
    for batch in updates.chunks(UPDATES_PER_BATCH) {
        reviews.db().execute(batch.to_vec()).await?;
    }
    Ok(Progress::Done)
}

pub(crate) fn is_force_push(event: &IssueChanged) -> bool {
    matches!(
        event.change,
        Change::HeadPushed {
            is_forced: true,
            ..
        }
    )
}
