//! The events `pull_request` and `pull_request_target`, and those of reviews and their comments.

use std::sync::Arc;

use ci_engine::{ForkApproval, NewRun};
use domain::{Repository, Slice};
use git_id::{ObjectId, RefName};
use git_store::View;
use integrations_webhooks::payload::github_actions;
use platform_db::Batch;
use platform_jobs::{Job, JobError};
use review_pulls::{Mergeability, Pull};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueChanged};

use super::issue::Association;
use super::{DONE, JobResult};
use crate::Triggers;
use crate::diff::{Diff, Start};
use crate::error::Result;
use crate::limits::{MERGE_REF_PAUSE, MERGE_REF_WAITS};
use crate::source::{Query, Source, peel, skips_ci};

/// Handles a change again, because the test merge of its pull request had not been written yet.
#[derive(Serialize, Deserialize)]
pub(super) struct Retry {
    event: IssueChanged,
    waits: u32,
}

impl Job for Retry {
    const NAME: &'static str = "ci.await_test_merge";
}

pub(super) async fn on_change(
    triggers: &Triggers,
    repository: &Repository,
    event: &IssueChanged,
) -> JobResult {
    let Some(pull) = load(triggers, repository, event).await? else {
        return DONE;
    };
    Box::pin(start_own_code(triggers, repository, event, &pull, 0)).await?;
    const TARGET: &str = "pull_request_target";
    if !is_review(event)
        && let Some(source) = triggers.default_source(repository, TARGET).await?
    {
        let (query, run) = describe(TARGET, event, &pull);
        Box::pin(triggers.start_activities(repository, event, &source, query, run)).await?;
    }
    Box::pin(super::required::on_change(
        triggers, repository, event, &pull,
    ))
    .await?;
    DONE
}

pub(super) async fn on_retry(triggers: Triggers, Retry { event, waits }: Retry) -> JobResult {
    if let Some(repository) = triggers
        .repository(event.repository, Some(event.actor))
        .await?
        && let Some(pull) = load(&triggers, &repository, &event).await?
    {
        Box::pin(start_own_code(&triggers, &repository, &event, &pull, waits)).await?;
    }
    DONE
}

/// Loads a pull request as it is now, unless the change is a push that a later one has replaced.
pub(super) async fn load(
    triggers: &Triggers,
    repository: &Repository,
    event: &IssueChanged,
) -> Result<Option<Pull>, JobError> {
    let pulls = &triggers.reviews.pulls;
    let Some(pull) = pulls.by_id(event.issue).await? else {
        return Ok(None);
    };
    let pull = Box::pin(pulls.refresh(repository, pull)).await?;
    let is_replaced =
        matches!(&event.change, Change::HeadPushed { new, .. } if *new != pull.head().to_string());
    Ok((!is_replaced).then_some(pull))
}

/// Returns whether a change has one of the types that a workflow gets by default.
pub(super) fn is_default_type(event: &IssueChanged) -> bool {
    matches!(
        event.change,
        Change::Opened | Change::Reopened | Change::HeadPushed { .. }
    )
}

/// Returns the names of a change's events, other than `pull_request_target`.
fn event_names(event: &IssueChanged) -> Vec<&'static str> {
    let mut names = Vec::from_iter(github_actions(event).iter().map(|(kind, _)| kind.as_str()));
    names.dedup();
    names
}

fn is_review(event: &IssueChanged) -> bool {
    event_names(event) != ["pull_request"]
}

pub(super) fn describe<'a>(
    name: &'a str,
    event: &IssueChanged,
    pull: &'a Pull,
) -> (Query<'a>, NewRun) {
    let query = Query {
        event: name,
        needs_listing: !is_default_type(event) && !is_review(event),
        branch: Some(&pull.base_branch),
        diff: Some(Diff {
            start: Start::MergeBase(pull.analysis.merge_base),
            tip: pull.head(),
        }),
        ..Query::default()
    };
    let run = NewRun {
        head_sha: pull.head().to_string(),
        head_branch: pull.head_branch.clone(),
        base_branch: pull.base_branch.clone(),
        pull_number: Some(pull.number()),
        ..NewRun::default()
    };
    (query, run)
}

/// Starts the workflows that the pull request itself contains.
async fn start_own_code(
    triggers: &Triggers,
    repository: &Repository,
    event: &IssueChanged,
    pull: &Pull,
    waits: u32,
) -> Result<()> {
    let mergeability = pull.analysis.mergeability;
    let is_skipped = match pull.is_open() {
        true => mergeability == Mergeability::Conflicts || pull.refusal.is_some(),
        false => is_default_type(event),
    };
    if is_skipped || pull.is_purged() {
        return Ok(());
    }
    let (view, head) = (triggers.view(repository).await?, pull.head());
    let Some(target) = code_ref(&view, event, pull, waits).await? else {
        let (event, mut batch) = (event.clone(), Batch::new());
        let retry = Retry {
            event,
            waits: waits + 1,
        };
        retry.enqueue_after(&triggers.db, &mut batch, MERGE_REF_PAUSE)?;
        triggers.db.execute(batch).await?;
        return Ok(());
    };
    let source = Source::read(&view, &target.0, target.1).await?;
    let Some(source) = source.filter(|source| !source.files.is_empty()) else {
        return Ok(());
    };
    let is_review = is_review(event);
    let head = view.read(move |objects| peel(objects, head)).await?;
    if !is_review && head.is_some_and(|(_, head)| skips_ci(&String::from_utf8_lossy(&head.message)))
    {
        return Ok(());
    }
    let (is_fork, needs_approval) = restrictions(triggers, repository, pull).await?;
    for name in event_names(event) {
        let (mut query, mut run) = describe(name, event, pull);
        query.reports_faults = is_default_type(event);
        (run.is_fork, run.needs_approval) = (is_fork, needs_approval);
        Box::pin(triggers.start_activities(repository, event, &source, query, run)).await?;
    }
    Ok(())
}

/// Returns the ref and the commit on which a pull request's code runs, or `None` to wait for its test merge.
pub(super) async fn code_ref(
    view: &Arc<View>,
    event: &IssueChanged,
    pull: &Pull,
    waits: u32,
) -> Result<Option<(String, ObjectId)>> {
    if let Some(merge) = pull.merge {
        return Ok(Some((
            format!("refs/heads/{}", pull.base_branch),
            merge.commit,
        )));
    }
    if pull.is_open() && pull.has_base_branch && pull.analysis.mergeability == Mergeability::Clean {
        let merge = test_merge(view, event, pull).await?;
        if merge.is_some() || waits < MERGE_REF_WAITS {
            return Ok(merge);
        }
    }
    Ok(Some((
        format!("refs/pull/{}/head", pull.number()),
        pull.head(),
    )))
}

/// Returns the merge ref and its commit, if that merges the head. Its base may lag, unless the change
/// is that of the base branch.
async fn test_merge(
    view: &Arc<View>,
    event: &IssueChanged,
    pull: &Pull,
) -> Result<Option<(String, ObjectId)>> {
    let name = format!("refs/pull/{}/merge", pull.number());
    let Some(id) = RefName::new(&name)
        .ok()
        .and_then(|name| Some(view.refs().get(&name)?.id))
    else {
        return Ok(None);
    };
    let parents = view
        .read(move |objects| peel(objects, id))
        .await?
        .map(|(_, commit)| commit.parents);
    let has_parent = |parent| parents.iter().flatten().any(|it| *it == parent);
    let needs_base = matches!(event.change, Change::BaseChanged { .. });
    let is_current = has_parent(pull.head()) && (!needs_base || has_parent(pull.analysis.base));
    Ok(is_current.then_some((name, id)))
}

/// Returns whether the runs of a pull request's code are restricted like a fork's, and whether they wait
/// for approval. Both hold if an outside maintainer pushed either side of the test merge.
pub(super) async fn restrictions(
    triggers: &Triggers,
    repository: &Repository,
    pull: &Pull,
) -> Result<(bool, bool)> {
    let (pulls, is_fork) = (&triggers.reviews.pulls, pull.is_from_fork());
    if pull.merge.is_some() {
        return Ok((is_fork, false));
    }
    for commit in [pull.head(), pull.analysis.base] {
        if pulls
            .is_maintainer_push(repository.key, commit, None)
            .await?
        {
            return Ok((true, true));
        }
    }
    Ok((
        is_fork,
        is_fork && needs_approval(triggers, repository, pull).await?,
    ))
}

/// Judges a fork's head by the author of the pull request and by its pusher, who may be unknown.
async fn needs_approval(triggers: &Triggers, repository: &Repository, pull: &Pull) -> Result<bool> {
    let trusted = match triggers
        .engine
        .policy(repository)
        .await?
        .fork_approval
        .unwrap_or_default()
    {
        ForkApproval::Never => return Ok(false),
        ForkApproval::FirstTime => Association::Contributor,
        ForkApproval::Outsiders => Association::Collaborator,
    };
    let latest = triggers
        .reviews
        .pulls
        .revisions(
            pull,
            Slice {
                limit: 1,
                offset: 0,
            },
        )
        .await?
        .items
        .pop();
    let Some(pusher) = latest
        .filter(|it| it.head == pull.head())
        .and_then(|it| it.actor)
    else {
        return Ok(true);
    };
    Ok(triggers
        .association(repository, pull.issue.author_id)
        .await?
        < trusted
        || triggers.association(repository, pusher).await? < trusted)
}
