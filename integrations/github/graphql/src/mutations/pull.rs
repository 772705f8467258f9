//! Opening and changing pull requests.

use std::sync::Arc;

use git_store::CommitWriteError;
use github_core::NodeId;
use github_models::issues::pull_error;
use review_pulls::{NewPull, Pull, PullEdit, PullError, UpdateStyle};
use tracker_core::{NewIssue, Reviewer, State};

use super::input::find_repository;
use super::{link, payload};
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result};
use crate::objects::PullNode;

pub(super) async fn find(cx: &Context, input: Input<'_>) -> Result<Arc<PullNode>> {
    cx.node_as(input.text("pullRequestId")).await
}

pub(super) fn pull_payload(pull: &Pull) -> Record {
    payload("pullRequest", link(&pull.issue))
}

#[boxed::future]
pub(super) async fn create(cx: &Context, input: Input<'_>) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    let (base, head) = (input.text("baseRefName"), input.text("headRefName"));
    let (owner, branch) = head
        .split_once(':')
        .unwrap_or((&repository.owner.name, head));
    let (head, label) = match input.str("headRepositoryId") {
        Some(id) => {
            let source = find_repository(cx, id).await?;
            (
                format!("{}:{branch}", source.full_name()),
                format!("{}:{branch}", source.owner.name),
            )
        }
        None => (head.to_owned(), format!("{owner}:{branch}")),
    };
    // The default, true, means nothing within one repository, but would need write access to the code.
    let is_local = head.split_once(':').is_none_or(|(source, _)| {
        let (owner, name) = source.split_once('/').unwrap_or((source, &repository.name));
        repository.is_at(owner, name)
    });
    let new = NewPull {
        issue: NewIssue {
            title: input.text("title").to_owned(),
            body: input.text("body").to_owned(),
            ..NewIssue::default()
        },
        base: base.to_owned(),
        head,
        is_draft: input.flag("draft"),
        allow_maintainer_edit: input.bool("maintainerCanModify").filter(|_| !is_local),
        ..NewPull::default()
    };
    let created = cx.pulls().create(&cx.viewer, &repository, new).await;
    Ok(pull_payload(
        &created.map_err(|error| pull_error(error, &label, base))?,
    ))
}

async fn apply(cx: &Context, input: Input<'_>, edit: PullEdit) -> Result<Record> {
    let node = find(cx, input).await?;
    let pull = &node.pull;
    let base = input.str("baseRefName").unwrap_or(&pull.base_branch);
    let edited = cx
        .pulls()
        .edit(&cx.viewer, &node.repository, pull.clone(), edit)
        .await;
    Ok(pull_payload(&edited.map_err(|error| {
        pull_error(error, &pull.head_branch, base)
    })?))
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let edit = PullEdit {
        issue: input.issue_edit()?,
        base: input.string("baseRefName"),
        allow_maintainer_edit: input.bool("maintainerCanModify"),
        is_draft: None,
    };
    apply(cx, input, edit).await
}

#[boxed::future]
pub(super) async fn set_state(cx: &Context, input: Input<'_>, state: State) -> Result<Record> {
    let mut edit = PullEdit::default();
    edit.issue.state = Some(state);
    apply(cx, input, edit).await
}

#[boxed::future]
pub(super) async fn set_draft(cx: &Context, input: Input<'_>, is_draft: bool) -> Result<Record> {
    let edit = PullEdit {
        is_draft: Some(is_draft),
        ..PullEdit::default()
    };
    apply(cx, input, edit).await
}

#[boxed::future]
pub(super) async fn update_branch(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input).await?;
    if input
        .optional_oid("expectedHeadOid")?
        .is_some_and(|head| head != node.pull.head())
    {
        return Err(Error::unprocessable(
            "The head is no longer `expectedHeadOid`.",
        ));
    }
    let style = match input.text("updateMethod") {
        "REBASE" => UpdateStyle::Rebase,
        _ => UpdateStyle::Merge,
    };
    match cx
        .pulls()
        .update_branch(&cx.viewer, &node.repository, node.pull.clone(), style)
        .await
    {
        // `gh` matches this text.
        Err(PullError::Write(CommitWriteError::Conflicts { .. })) => {
            Err(Error::unprocessable("merge conflict between base and head"))
        }
        result => Ok(pull_payload(&result?)),
    }
}

#[boxed::future]
pub(super) async fn request_reviews(
    cx: &Context,
    input: Input<'_>,
    replaces: bool,
) -> Result<Record> {
    let (node, mut wanted) = (find(cx, input).await?, Vec::new());
    for name in ["userIds", "botIds", "teamIds"] {
        let reviewers = input.ids(name, |id| match id {
            NodeId::User(id) | NodeId::Bot(id) => Some(Reviewer::User(id)),
            NodeId::Team(_, id) => Some(Reviewer::Team(id)),
            _ => None,
        });
        wanted.extend(reviewers?.unwrap_or_default());
    }

    cx.pulls()
        .set_reviewers(&cx.viewer, &node.repository, &node.pull, &wanted, replaces)
        .await?;
    Ok(request_payload(&node.pull, &wanted))
}

pub(super) fn request_payload(pull: &Pull, reviewers: &[Reviewer]) -> Record {
    let first = reviewers.iter().find_map(|it| match it {
        Reviewer::User(id) => Some(crate::engine::Value::Link(crate::links::Link::User, id.0)),
        Reviewer::Team(_) => None,
    });
    pull_payload(pull).with("requestedReviewersEdge", first.map(crate::objects::edge))
}
