//! Changing issues, and locking and assigning issues and pull requests.

use std::sync::Arc;

use domain::{AccountId, Action, Repository};
use github_models::issues::LOCK_REASONS;
use tracker_core::{
    CloseReason, IssueEdit, Kind, NewIssue, Relation, SetEdit, State, authorize_participant,
};
use tracker_templates::IssueTemplates;

use super::input::find_repository;
use super::repository::repository_payload;
use super::{link, payload};
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result, Value};
use crate::nodes::not_found;
use crate::objects::IssueNode;

/// Finds an issue that is no pull request.
async fn find(cx: &Context, id: &str) -> Result<Arc<IssueNode>> {
    Some(cx.issue(id).await?)
        .filter(|node| !node.issue.is_pull)
        .ok_or_else(|| not_found(id))
}

pub(super) async fn apply(cx: &Context, node: &IssueNode, edit: IssueEdit) -> Result<Value> {
    Ok(link(
        &cx.tracker()
            .edit_issue(&cx.viewer, &node.repository, &node.issue, edit)
            .await?,
    ))
}

#[boxed::future]
pub(super) async fn create(cx: &Context, input: Input<'_>) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    authorize_participant(&cx.viewer, &repository, Kind::Issue)?;
    input.refuse_projects()?;
    let new = NewIssue {
        title: input.text("title").to_owned(),
        body: input.text("body").to_owned(),
        labels: input.label_ids()?.unwrap_or_default(),
        assignees: input.account_ids("assigneeIds")?.unwrap_or_default(),
        milestone: input.milestone_id()?,
        ..from_template(cx, &repository, input.text("issueTemplate")).await?
    };
    let issue = cx
        .tracker()
        .create_issue(&cx.viewer, &repository, new)
        .await?;
    Ok(payload("issue", link(&issue)))
}

async fn from_template(cx: &Context, repository: &Repository, name: &str) -> Result<NewIssue> {
    let mut new = NewIssue::default();
    if !name.is_empty() {
        let all = IssueTemplates::load(&cx.state.git, repository).await?;
        let found = all
            .templates
            .iter()
            .find(|it| it.name == name)
            .or_else(|| all.find(name));
        let found = found
            .ok_or_else(|| Error::not_found(format!("an issue template named '{name:.200}'")))?;
        new.git_ref.clone_from(&found.reference);
        (new.template_labels, new.template_assignees) = cx
            .tracker()
            .resolve_template_names(repository, &found.labels, &found.assignees)
            .await?;
    }
    Ok(new)
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input.text("id")).await?;
    Ok(payload(
        "issue",
        apply(cx, &node, input.issue_edit()?).await?,
    ))
}

/// Closes or reopens an issue. The original of a duplicate is named in a comment, which links the two.
#[boxed::future]
pub(super) async fn set_state(cx: &Context, input: Input<'_>, state: State) -> Result<Record> {
    let node = find(cx, input.text("issueId")).await?;
    let original = match input.str("duplicateIssueId") {
        Some(id) => Some(find(cx, id).await?),
        None => None,
    };
    let close_reason = match (input.str("stateReason"), &original) {
        (None, None) => None,
        (Some("DUPLICATE") | None, _) => Some(CloseReason::Duplicate),
        (_, Some(_)) => {
            return Err(Error::unprocessable(
                "`duplicateIssueId` needs the reason DUPLICATE.",
            ));
        }
        (Some("NOT_PLANNED"), _) => Some(CloseReason::NotPlanned),
        _ => Some(CloseReason::Completed),
    };
    let edit = IssueEdit {
        state: Some(state),
        close_reason,
        ..IssueEdit::default()
    };
    let Some(original) = original else {
        return Ok(payload("issue", apply(cx, &node, edit).await?));
    };
    let body = format!(
        "Duplicate of {}#{}",
        original.repository.full_name(),
        original.issue.number
    );
    cx.tracker()
        .comment_and_edit(&cx.viewer, &node.repository, &node.issue, &body, &[], &edit)
        .await?;
    Ok(payload("issue", link(&node.issue)))
}

#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input.text("issueId")).await?;
    cx.tracker()
        .delete_issue(&cx.viewer, &node.repository, &node.issue)
        .await?;
    Ok(repository_payload(&node.repository))
}

#[boxed::future]
pub(super) async fn pin(cx: &Context, input: Input<'_>, is_pinned: bool) -> Result<Record> {
    let node = find(cx, input.text("issueId")).await?;
    cx.tracker()
        .pin(&cx.viewer, &node.repository, &node.issue, is_pinned)
        .await?;
    Ok(payload("issue", link(&node.issue)))
}

#[boxed::future]
pub(super) async fn block(cx: &Context, input: Input<'_>, is_blocked: bool) -> Result<Record> {
    let blocked = find(cx, input.text("issueId")).await?;
    let blocking = find(cx, input.text("blockingIssueId")).await?;
    let (one, other) = (
        (&*blocked.repository, &blocked.issue),
        (&*blocking.repository, &blocking.issue),
    );
    cx.tracker()
        .relate(&cx.viewer, one, Relation::BlockedBy, other, is_blocked)
        .await?;
    Ok(payload("issue", link(&blocked.issue)).with("blockingIssue", link(&blocking.issue)))
}

#[boxed::future]
pub(super) async fn transfer(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = find(cx, input.text("issueId")).await?;
    let target = find_repository(cx, input.text("repositoryId")).await?;
    let creates_labels = input.flag("createLabelsIfMissing");
    let moved = cx
        .tracker()
        .transfer_issue(
            &cx.viewer,
            &node.repository,
            &node.issue,
            &target,
            creates_labels,
        )
        .await?;
    Ok(payload("issue", link(&moved)))
}

#[boxed::future]
pub(super) async fn set_sub_issue(
    cx: &Context,
    input: Input<'_>,
    is_added: bool,
) -> Result<Record> {
    let (tracker, node) = (cx.tracker(), find(cx, input.text("issueId")).await?);
    let (repository, issue) = match input.str("subIssueUrl") {
        Some(url) => {
            tracker
                .find_reference(&cx.viewer, &node.repository, url)
                .await?
        }
        None => {
            let child = find(cx, input.text("subIssueId")).await?;
            ((*child.repository).clone(), child.issue.clone())
        }
    };
    let (parent, child) = ((&*node.repository, &node.issue), (&repository, &issue));
    match is_added {
        true => {
            tracker
                .add_sub_issue(&cx.viewer, parent, child, input.flag("replaceParent"))
                .await?
        }
        false => tracker.remove_sub_issue(&cx.viewer, parent, child).await?,
    }
    Ok(payload("issue", link(&node.issue)).with("subIssue", link(&issue)))
}

/// Finds an issue or a pull request that the viewer may triage.
pub(super) async fn find_writable(cx: &Context, id: &str) -> Result<Arc<IssueNode>> {
    let node = cx.issue(id).await?;
    node.issue
        .authorize(&cx.viewer, &node.repository, Action::Triage)?;
    Ok(node)
}

#[boxed::future]
pub(super) async fn lock(cx: &Context, input: Input<'_>, is_locked: bool) -> Result<Record> {
    let node = find_writable(cx, input.text("lockableId")).await?;
    let wanted = input.text("lockReason");
    let reason = LOCK_REASONS
        .into_iter()
        .find(|it| it.replace([' ', '-'], "_").eq_ignore_ascii_case(wanted));
    let lock = Some(is_locked.then(|| reason.unwrap_or_default().to_owned()));
    let record = apply(
        cx,
        &node,
        IssueEdit {
            lock,
            ..IssueEdit::default()
        },
    )
    .await?;
    Ok(payload("lockedRecord", record.clone()).with("unlockedRecord", record))
}

#[boxed::future]
pub(super) async fn assign(
    cx: &Context,
    input: Input<'_>,
    edit: fn(Vec<AccountId>) -> SetEdit<AccountId>,
) -> Result<Record> {
    let node = find_writable(cx, input.text("assignableId")).await?;
    let mut ids = input
        .account_ids("assigneeIds")?
        .or(input.account_ids("actorIds")?)
        .unwrap_or_default();
    for login in input.short_list("actorLogins")?.unwrap_or_default() {
        cx.budget.load(1)?;
        let found = cx
            .tracker()
            .find_user(&cx.viewer, Some(&node.repository), login)
            .await?;
        ids.push(
            found.ok_or_else(|| {
                Error::not_found(format!("a User with the login of '{login:.200}'"))
            })?,
        );
    }
    let edit = IssueEdit {
        assignees: Some(edit(ids)),
        ..IssueEdit::default()
    };
    Ok(payload("assignable", apply(cx, &node, edit).await?))
}
