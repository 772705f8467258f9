//! Merging and reverting pull requests, and auto-merge.

use domain::repositories::MergeMethod;
use domain::{Action, Unit};
use github_models::issues::merge_error;
use review_merge::{MergeError, MergeOptions, MergeRequest, OverridePolicy};

use super::link;
use super::pull::{find, pull_payload};
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result};
use crate::objects::PullNode;
use crate::objects::merge_queue;

fn prepare(cx: &Context, node: &PullNode, input: Input<'_>) -> Result<MergeRequest> {
    cx.require(&node.repository, Action::Write, Unit::Code)?;
    input.check_author_email(cx)?;
    let method = match input.text("mergeMethod") {
        "REBASE" => MergeMethod::Rebase,
        "SQUASH" => MergeMethod::Squash,
        _ => MergeMethod::Merge,
    };
    Ok(MergeRequest {
        options: MergeOptions {
            method: Some(method),
            title: input.string("commitHeadline"),
            message: input.string("commitBody"),
            keeps_blank_message: true,
            delete_branch: None,
        },
        head: input.optional_oid("expectedHeadOid")?,
        ..MergeRequest::default()
    })
}

/// Merges at once. The input has no field for an override. But `gh pr merge` sends the mutation for a blocked pull request
/// only with `--admin`, so its request asks for one. That grants nothing: the rules decide who may override.
#[boxed::future]
pub(super) async fn merge(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    let request = MergeRequest {
        force: match cx.is_gh_merge {
            true => OverridePolicy::IfBlocked,
            false => OverridePolicy::Never,
        },
        refuses_queue: true,
        ..prepare(cx, &node, input)?
    };
    let outcome = cx
        .merger
        .merge(&cx.viewer, &node.repository, node.pull.number(), request)
        .await;
    outcome.map_err(merge_error)?;
    Ok(pull_payload(&node.pull))
}

/// Enables auto-merge or changes its options, or joins the merge queue.
#[boxed::future]
pub(super) async fn enable_auto(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    let (merger, viewer, repository, pull) = (&cx.merger, &cx.viewer, &node.repository, &node.pull);
    let mut request = MergeRequest {
        when_ready: true,
        replaces_auto_merge: true,
        ..prepare(cx, &node, input)?
    };
    let found = merger.requirements(viewer, repository, pull).await?;
    if found.uses_queue() {
        // Clients send a method even where the queue prescribes another.
        request
            .options
            .method
            .take_if(|it| !found.methods.contains(it));
    } else if found.is_ready() {
        // Bots enable it right after opening, and rely on this not merging before any check has started.
        let state = merger.merge_state(viewer, repository, pull).await?;
        return Err(Error::unprocessable(format!(
            "Pull request is in {} status",
            state.as_str()
        )));
    }
    match merger
        .merge(viewer, repository, pull.number(), request)
        .await
    {
        // A pull request that is in the queue keeps its place.
        Ok(_) | Err(MergeError::AlreadyPending) => Ok(pull_payload(pull)),
        Err(error) => Err(merge_error(error).into()),
    }
}

#[boxed::future]
pub(super) async fn disable_auto(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    match cx
        .merger
        .cancel(&cx.viewer, &node.repository, node.pull.number())
        .await
    {
        Ok(()) | Err(MergeError::NotPending) => Ok(pull_payload(&node.pull)),
        Err(error) => Err(error.into()),
    }
}

#[boxed::future]
pub(super) async fn revert(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    let (title, body) = (
        input.str("title").filter(|it| !it.is_empty()),
        input.str("body"),
    );
    let (number, is_draft) = (node.pull.number(), input.flag("draft"));
    let revert = cx
        .merger
        .revert_with(&cx.viewer, &node.repository, number, title, body, is_draft)
        .await?;
    Ok(pull_payload(&node.pull).with("revertPullRequest", link(&revert.issue)))
}

#[boxed::future]
pub(super) async fn enqueue(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    let request = MergeRequest {
        options: MergeOptions::default(),
        ..prepare(cx, &node, input)?
    };
    if !cx
        .merger
        .requirements(&cx.viewer, &node.repository, &node.pull)
        .await?
        .uses_queue()
    {
        return Err(Error::unprocessable("The base branch has no merge queue."));
    }
    cx.merger
        .merge(&cx.viewer, &node.repository, node.pull.number(), request)
        .await
        .map_err(merge_error)?;
    Ok(super::payload(
        "mergeQueueEntry",
        merge_queue::entry(cx, &node).await?,
    ))
}

#[boxed::future]
pub(super) async fn dequeue(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<PullNode>(input.text("id")).await?;
    cx.require(&node.repository, Action::Write, Unit::Code)?;
    let not_queued = || Error::unprocessable("The pull request is not queued.");
    let entry = merge_queue::entry(cx, &node).await?;
    let entry = entry.ok_or_else(not_queued)?;
    match cx
        .merger
        .cancel(&cx.viewer, &node.repository, node.pull.number())
        .await
    {
        Ok(()) => Ok(super::payload("mergeQueueEntry", entry)),
        // The queue has merged or dropped it in the meantime.
        Err(MergeError::NotPending) => Err(not_queued()),
        Err(error) => Err(error.into()),
    }
}
