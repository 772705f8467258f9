//! The event `merge_group`. Its deliveries come in any order, so the queue's present state decides.

use ci_engine::{NewRun, Run, select_runs};
use platform_db::sql;
use review_merge::{DestroyReason, MergeGroupAction, MergeGroupChanged};

use super::{DONE, JobResult};
use crate::Triggers;
use crate::error::Result;
use crate::limits::WORKFLOWS;
use crate::required::GROUP_EVENTS;
use crate::source::{Query, Source};
use crate::start::EventPayload;

const EVENT: &str = "merge_group";

pub(super) async fn on_change(triggers: Triggers, event: MergeGroupChanged) -> JobResult {
    match event.action {
        // The commit is now on the base branch, where checks that were not required may finish.
        MergeGroupAction::Destroyed(DestroyReason::Merged) => return DONE,
        MergeGroupAction::Destroyed(_) => {}
        MergeGroupAction::ChecksRequested => Box::pin(start(&triggers, &event)).await?,
    }
    let running = "WHERE repository_id = $1 AND head_sha = $2 AND event = $3 AND git_ref = $4 \
                   AND status <> 'completed' AND cancellations = 0 LIMIT $5";
    let running = sql!(
        running,
        event.repository,
        event.head_sha,
        EVENT,
        event.head_ref,
        WORKFLOWS
    );
    let runs: Vec<Run> = triggers.db.fetch_all(select_runs(running)).await?;
    if !runs.is_empty() && built(&triggers, &event).await?.is_none() {
        for run in runs {
            match triggers
                .engine
                .cancel_run(&run, "The merge queue no longer tests this commit.", false)
                .await
            {
                Ok(()) | Err(ci_engine::Error::Conflict(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    DONE
}

/// Returns when the group was built, if it is still in the queue.
async fn built(triggers: &Triggers, event: &MergeGroupChanged) -> Result<Option<u64>> {
    let query = "SELECT group_built FROM pending_merges WHERE repository_id = $1 AND number = $2 AND group_commit = $3";
    Ok(triggers
        .db
        .fetch_optional(sql!(query, event.repository, event.number, event.head_sha))
        .await?)
}

async fn start(triggers: &Triggers, event: &MergeGroupChanged) -> Result<()> {
    let actor = Some(event.actor);
    let (Some(repository), Some(built), Ok(commit)) = (
        // An entry that a job has queued needs its checks too.
        triggers.repository(event.repository, None).await?,
        built(triggers, event).await?,
        event.head_sha.parse(),
    ) else {
        return Ok(());
    };
    let Some(source) =
        Source::read(&triggers.view(&repository).await?, &event.head_ref, commit).await?
    else {
        return Ok(());
    };
    let base = event.base_ref.strip_prefix("refs/heads/");
    let query = Query {
        event: EVENT,
        action: event.action.as_str(),
        branch: base,
        ..Query::default()
    };
    let branch = base.unwrap_or_default();
    let required = Box::pin(triggers.required_files(&repository, branch, GROUP_EVENTS)).await?;
    let mut files = source.select(&query).await?;
    files.extend(&required);
    if !files.is_empty() {
        let context = triggers.context(&repository, actor).await?;
        let payload = EventPayload::new(context.dialect, context.merge_group(event).await?.body);
        // A pull request that joins the queue again can get the same commit.
        let occurrence = format!("{} {commit} {built}", event.head_ref);
        let run = NewRun {
            title: source.subject(),
            base_branch: branch.to_owned(),
            pull_number: Some(event.number),
            ..triggers.new_run(EVENT, occurrence, actor)
        };
        triggers
            .start(&repository, &source, &files, payload, run)
            .await?;
    }
    Ok(())
}
