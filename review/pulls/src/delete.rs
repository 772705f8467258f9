//! Deletes the refs and rows of a pull request whose issue was deleted.

use frontend_core::purge_steps::delete_refs;
use git_store::View;
use platform_db::{Batch, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{IssueChanged, PullCleanup, Tracker, delete_some, run_round};

use crate::refs::PREFIX;

pub(crate) const CLEANUP: PullCleanup = PullCleanup {
    refusal: |issue| {
        (issue.author_id == crate::PATCH_BOT && issue.merged.is_some()).then_some(
            "a merged patch cannot be deleted, because it records whose approvals do not count: purge its content instead",
        )
    },
    clean_up: |tracker, event| Box::pin(clean_up(tracker, event)),
};

pub(crate) async fn clean_up(tracker: Tracker, event: IssueChanged) -> Result<Progress, JobError> {
    let (state, Some(number)) = (&tracker.state, event.deleted_pull()) else {
        return Ok(Progress::Done);
    };
    let batch = Batch::from(vec![
        sql!("DELETE FROM pulls WHERE issue_id = $1", event.issue),
        sql!(
            "DELETE FROM pull_initiators WHERE repository_id = $1 AND number = $2",
            event.repository,
            number
        ),
        delete_some("pull_revisions", "id", sql!("issue_id = $1", event.issue)),
    ]);
    let progress = run_round(&tracker.db, batch).await?;
    if let Some(repository) = state.forge.repositories.by_key(event.repository).await? {
        let snapshot = View::open(&state.git, &repository).await?.snapshot();
        let entries = snapshot.beginning_with(&format!("{PREFIX}{number}/"));
        let refs = Vec::from_iter(entries.iter().map(|it| (it.name.clone(), it.id)));
        delete_refs(state, &repository, &refs).await?;
    }
    Ok(progress)
}
