//! Opening, reading, editing and deleting an issue.

use axum::Json;
use frontend_core::api::Unsupported;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Read};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::StatusCode;
use serde::Deserialize;
use tracker_core::{
    CloseReason, ForbiddenTriage, IssueEdit, MilestoneId, NewIssue, SetEdit, State, models,
};
use utoipa::ToSchema;

use crate::context::{ApiResult, Context, Created, Edit, Participate, Target, created};
use crate::input::{self, LabelKey, due_date, invalid, label_keys};

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![routes!(create), routes!(get, edit, delete)]
}

/// A new issue. Without write access, labels, assignees, the milestone and the due date are ignored.
#[derive(Debug, Deserialize, ToSchema)]
struct CreateIssueOption {
    title: String,
    body: Option<String>,
    /// The branch or tag that it concerns.
    #[serde(rename = "ref")]
    git_ref: Option<String>,
    /// One more assignee. Prefer `assignees`.
    assignee: Option<String>,
    #[serde(default)]
    assignees: Vec<String>,
    #[serde(default)]
    labels: Vec<LabelKey>,
    /// The id of the milestone, or 0.
    milestone: Option<i64>,
    /// Only the date counts.
    due_date: Option<String>,
    #[serde(default)]
    closed: bool,
    #[serde(default, rename = "projects")]
    _projects: Unsupported,
}

/// The fields of an issue to change.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
struct EditIssueOption {
    /// An empty title keeps the old one.
    title: String,
    body: Option<String>,
    /// Refuses the edit with 409 unless this is the issue's `content_version`.
    content_version: Option<u64>,
    #[serde(rename = "ref")]
    git_ref: Option<String>,
    /// `open` or `closed`.
    state: String,
    /// With the state `closed`: `completed`, `not_planned` or `duplicate`. Gitea has no such field.
    #[schema(value_type = Option<String>)]
    state_reason: Option<CloseReason>,
    /// One more assignee. Prefer `assignees`.
    assignee: Option<String>,
    /// Replaces the assignees.
    assignees: Option<Vec<String>>,
    /// Replaces the labels. Gitea has no such field.
    labels: Option<Vec<LabelKey>>,
    /// The id of the milestone, or 0 for none.
    milestone: Option<i64>,
    /// Only the date counts.
    due_date: Option<String>,
    unset_due_date: bool,
    #[serde(rename = "projects")]
    _projects: Unsupported,
}

fn milestone_id(id: i64) -> Option<MilestoneId> {
    (id != 0).then_some(MilestoneId(id))
}

/// Opens an issue.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues", operation_id = "issueCreateIssue",
    request_body = CreateIssueOption, responses((status = 201, body = models::Issue)),
)]
async fn create(
    cx: Context<Participate>,
    Body(mut body): Body<CreateIssueOption>,
) -> ApiResult<Created<models::Issue>> {
    body.assignees.extend(body.assignee);
    let new = NewIssue {
        title: body.title,
        body: body.body.unwrap_or_default(),
        git_ref: body.git_ref.unwrap_or_default(),
        is_closed: body.closed,
        label_keys: label_keys(body.labels),
        assignee_names: body.assignees,
        milestone: body.milestone.and_then(milestone_id),
        due: due_date("due_date", &body.due_date.unwrap_or_default())?,
        forbidden_triage: ForbiddenTriage::Ignore,
        ..NewIssue::default()
    };
    let issue = cx.tracker.create_issue(&cx.viewer, &cx.repo, new).await?;
    cx.issue_model(issue).await.map(created)
}

/// Gets an issue.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}", operation_id = "issueGetIssue",
    responses((status = 200, body = models::Issue)),
)]
async fn get(cx: Target<Read>) -> ApiResult<Json<models::Issue>> {
    cx.issue_model(cx.issue().clone()).await
}

/// Edits, closes or reopens an issue. All changes apply, or none.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/issues/{index}", operation_id = "issueEditIssue",
    request_body = EditIssueOption,
    responses(
        (status = 201, body = models::Issue),
        (status = 409, description = "The body was edited meanwhile"),
        (status = 412, description = "Open issues block it, or it is merged"),
    ),
)]
async fn edit(
    cx: Target<Edit>,
    Body(mut body): Body<EditIssueOption>,
) -> ApiResult<Created<models::Issue>> {
    let mut edit = IssueEdit {
        title: Some(body.title).filter(|title| !title.is_empty()),
        body: body.body,
        content_version: body.content_version,
        state: input::state(&body.state)?,
        close_reason: body.state_reason,
        git_ref: body.git_ref,
        milestone: body.milestone.map(milestone_id),
        ..IssueEdit::default()
    };
    if body.state_reason.is_some() && edit.state != Some(State::Closed) {
        return Err(invalid("state_reason", "it needs the state closed"));
    }
    if body.unset_due_date {
        edit.due = Some(None);
    } else if let Some(text) = &body.due_date {
        edit.due = Some(due_date("due_date", text)?);
    }
    if let Some(name) = body.assignee {
        body.assignees.get_or_insert_default().push(name);
    }
    if let Some(names) = &body.assignees {
        edit.assignees = Some(SetEdit::Replace(cx.assignee_ids(names).await?));
    }
    edit.label_keys = body.labels.map(label_keys).map(SetEdit::Replace);
    cx.issue_model(cx.edit(edit).await?).await.map(created)
}

/// Deletes an issue or a pull request for good.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}", operation_id = "issueDelete",
    responses((status = 204)),
)]
async fn delete(cx: Target<Administer>) -> ApiResult<StatusCode> {
    cx.tracker
        .delete_issue(&cx.viewer, &cx.repo, cx.issue())
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
