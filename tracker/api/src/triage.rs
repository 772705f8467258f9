//! An issue's labels, assignees, due date, lock and pin.

use axum::Json;
use axum::extract::Path;
use domain::permissions::Reason;
use domain::{AccountId, Action};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Read, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::limits::PINS;
use tracker_core::{Issue, IssueEdit, Kind, SetEdit, TrackerError, authorize, is_insider, models};
use utoipa::ToSchema;

use crate::Triage;
use crate::context::{ApiResult, Context, Created, Target, created};
use crate::input::{LabelKey, due_date, find_user, label_keys};

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![
        routes!(list_labels, add_labels, replace_labels, clear_labels),
        routes!(remove_label),
        routes!(add_assignees, remove_assignees),
        routes!(check_assignee),
        routes!(check_repository_assignee),
        routes!(set_deadline),
        routes!(lock, unlock),
        routes!(pin, unpin),
        routes!(move_pin),
        routes!(list_pinned),
        routes!(new_pin_allowed),
    ]
}

/// Labels of the repository or of its organization.
#[derive(Debug, Deserialize, ToSchema)]
struct IssueLabelsOption {
    #[serde(default)]
    labels: Vec<LabelKey>,
}

/// The names of users.
#[derive(Debug, Deserialize, ToSchema)]
struct IssueAssigneesOption {
    assignees: Vec<String>,
}

/// A due date. Only the date counts, and `null` means none.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
struct IssueDeadline {
    due_date: Option<String>,
}

/// The reason for locking an issue.
#[derive(Debug, Deserialize, ToSchema)]
struct LockIssueOption {
    #[serde(default)]
    lock_reason: String,
}

/// Whether there is room for another pin.
#[derive(Debug, Serialize, ToSchema)]
struct NewIssuePinsAllowed {
    issues: bool,
    pull_requests: bool,
}

/// The last parameter of a path.
type Last<T> = Path<(String, String, String, T)>;

type Labels = Json<Vec<models::Label>>;

impl<N> Target<N> {
    async fn labels_of(&self, issue: Issue) -> ApiResult<Labels> {
        let labels = self.tracker.detail(&self.repo, issue).await?.labels;
        let model = |label| models::Label::of(label, &self.repo, &self.base);
        Ok(Json(labels.iter().map(model).collect()))
    }

    async fn edit_labels(&self, edit: SetEdit<tracker_core::LabelKey>) -> ApiResult<Issue> {
        self.edit(IssueEdit {
            label_keys: Some(edit),
            ..IssueEdit::default()
        })
        .await
    }

    async fn edit_assignees(&self, edit: SetEdit<AccountId>) -> ApiResult<Json<models::Issue>> {
        let edit = IssueEdit {
            assignees: Some(edit),
            ..IssueEdit::default()
        };
        self.issue_model(self.edit(edit).await?).await
    }

    async fn set_lock(&self, reason: Option<String>) -> ApiResult<StatusCode> {
        self.edit(IssueEdit {
            lock: Some(reason),
            ..IssueEdit::default()
        })
        .await?;
        Ok(StatusCode::NO_CONTENT)
    }
}

/// Lists an issue's labels.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/labels", operation_id = "issueGetLabels",
    responses((status = 200, body = [models::Label])),
)]
async fn list_labels(cx: Target<Read>) -> ApiResult<Labels> {
    cx.labels_of(cx.issue().clone()).await
}

/// Adds labels to an issue.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/labels", operation_id = "issueAddLabel",
    request_body = IssueLabelsOption, responses((status = 200, body = [models::Label])),
)]
async fn add_labels(cx: Target<Triage>, Body(input): Body<IssueLabelsOption>) -> ApiResult<Labels> {
    let edit = SetEdit::Add(label_keys(input.labels));
    cx.labels_of(cx.edit_labels(edit).await?).await
}

/// Replaces an issue's labels.
#[utoipa::path(
    put, path = "/repos/{owner}/{repo}/issues/{index}/labels", operation_id = "issueReplaceLabels",
    request_body = IssueLabelsOption, responses((status = 200, body = [models::Label])),
)]
async fn replace_labels(
    cx: Target<Triage>,
    Body(input): Body<IssueLabelsOption>,
) -> ApiResult<Labels> {
    let edit = SetEdit::Replace(label_keys(input.labels));
    cx.labels_of(cx.edit_labels(edit).await?).await
}

/// Removes all labels from an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/labels", operation_id = "issueClearLabels",
    responses((status = 204)),
)]
async fn clear_labels(cx: Target<Triage>) -> ApiResult<StatusCode> {
    cx.edit_labels(SetEdit::Replace(Vec::new())).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Removes a label from an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/labels/{label}", operation_id = "issueRemoveLabel",
    responses((status = 204), (status = 422, description = "The label does not exist")),
)]
async fn remove_label(
    cx: Target<Triage>,
    Path((.., label)): Last<String>,
) -> ApiResult<StatusCode> {
    let usable = cx.tracker.usable_labels(&cx.repo).await?;
    let by_id = usable.iter().find(|it| it.id.to_string() == label);
    let key = by_id.map_or(LabelKey::Name(label), |it| LabelKey::Id(it.id.0));
    cx.edit_labels(SetEdit::Remove(label_keys(vec![key])))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Adds assignees to an issue.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/assignees", operation_id = "issueAddAssignees",
    request_body = IssueAssigneesOption, responses((status = 201, body = models::Issue)),
)]
async fn add_assignees(
    cx: Target<Triage>,
    Body(input): Body<IssueAssigneesOption>,
) -> ApiResult<Created<models::Issue>> {
    let edit = SetEdit::Add(cx.assignee_ids(&input.assignees).await?);
    cx.edit_assignees(edit).await.map(created)
}

/// Removes assignees from an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/assignees", operation_id = "issueRemoveAssignees",
    request_body = IssueAssigneesOption, responses((status = 200, body = models::Issue)),
)]
async fn remove_assignees(
    cx: Target<Triage>,
    Body(input): Body<IssueAssigneesOption>,
) -> ApiResult<Json<models::Issue>> {
    cx.edit_assignees(SetEdit::Remove(cx.assignee_ids(&input.assignees).await?))
        .await
}

/// Checks whether a user can be assigned to an issue. You must have been granted access.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/assignees/{user}", operation_id = "issueCheckAssignee",
    responses((status = 204)),
)]
async fn check_assignee(cx: Target<Read>, Path((.., name)): Last<String>) -> ApiResult<StatusCode> {
    cx.check_assignable(&name, &[cx.issue().kind()]).await
}

/// Checks whether a user can be assigned in a repository. You must have been granted access.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/assignees/{user}", tag = "repository",
    operation_id = "repoCheckAssignee", responses((status = 204)),
)]
async fn check_repository_assignee(
    cx: Context<Read>,
    Path((.., name)): Path<(String, String, String)>,
) -> ApiResult<StatusCode> {
    cx.check_assignable(&name, &Kind::ALL).await
}

impl<N, S> Context<N, S> {
    /// Responds with 204 if a user can be assigned to one of the kinds, and otherwise with 404.
    async fn check_assignable(&self, name: &str, kinds: &[Kind]) -> ApiResult<StatusCode> {
        self.viewer.user().ok_or(TrackerError::SignIn)?;
        if !is_insider(&self.viewer, &self.repo) {
            return Err(ApiError::forbidden(Reason::NotPermitted));
        }
        let user = find_user(&self.tracker, &self.viewer, Some(&self.repo), name).await?;
        let user = user.ok_or_else(ApiError::not_found)?;
        for kind in kinds {
            if self.tracker.is_assignable(&self.repo, *kind, user).await? {
                return Ok(StatusCode::NO_CONTENT);
            }
        }
        Err(ApiError::not_found())
    }
}

/// Sets or removes an issue's due date.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/deadline", operation_id = "issueEditIssueDeadline",
    request_body = IssueDeadline, responses((status = 201, body = IssueDeadline)),
)]
async fn set_deadline(
    cx: Target<Triage>,
    Body(input): Body<IssueDeadline>,
) -> ApiResult<Created<IssueDeadline>> {
    let due = Some(due_date("due_date", &input.due_date.unwrap_or_default())?);
    let issue = cx
        .edit(IssueEdit {
            due,
            ..IssueEdit::default()
        })
        .await?;
    let due_date = issue.due.map(rfc3339);
    Ok(created(Json(IssueDeadline { due_date })))
}

/// Locks an issue, so that only writers can comment and react.
#[utoipa::path(
    put, path = "/repos/{owner}/{repo}/issues/{index}/lock", operation_id = "issueLockIssue",
    request_body = LockIssueOption, responses((status = 204)),
)]
async fn lock(cx: Target<Write>, Body(input): Body<LockIssueOption>) -> ApiResult<StatusCode> {
    cx.set_lock(Some(input.lock_reason)).await
}

/// Unlocks an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/lock", operation_id = "issueUnlockIssue",
    responses((status = 204)),
)]
async fn unlock(cx: Target<Write>) -> ApiResult<StatusCode> {
    cx.set_lock(None).await
}

/// Pins an issue.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/pin", operation_id = "pinIssue",
    responses((status = 204), (status = 422, description = "There is no room for another pin")),
)]
async fn pin(cx: Target<Write>) -> ApiResult<StatusCode> {
    cx.tracker
        .pin(&cx.viewer, &cx.repo, cx.issue(), true)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unpins an issue.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/pin", operation_id = "unpinIssue",
    responses((status = 204)),
)]
async fn unpin(cx: Target<Write>) -> ApiResult<StatusCode> {
    cx.tracker
        .pin(&cx.viewer, &cx.repo, cx.issue(), false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Moves a pinned issue.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/issues/{index}/pin/{position}", operation_id = "moveIssuePin",
    responses((status = 204)),
)]
async fn move_pin(cx: Target<Write>, Path((.., position)): Last<u64>) -> ApiResult<StatusCode> {
    cx.tracker
        .move_pin(&cx.viewer, &cx.repo, cx.issue(), position)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists a repository's pinned issues.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/pinned", tag = "repository",
    operation_id = "repoListPinnedIssues", responses((status = 200, body = [models::Issue])),
)]
async fn list_pinned(cx: Context<Read>) -> ApiResult<Json<Vec<models::Issue>>> {
    let pinned = cx.tracker.pinned(&cx.viewer, &cx.repo, Kind::Issue).await?;
    Ok(Json(
        pinned
            .iter()
            .map(|it| models::Issue::new(it, &cx.base))
            .collect(),
    ))
}

/// Checks whether another issue or pull request can be pinned.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/new_pin_allowed", tag = "repository",
    operation_id = "repoNewPinAllowed", responses((status = 200, body = NewIssuePinsAllowed)),
)]
async fn new_pin_allowed(cx: Context<Read>) -> ApiResult<Json<NewIssuePinsAllowed>> {
    let mut has_room = [false; 2];
    for (has_room, kind) in has_room.iter_mut().zip(Kind::ALL) {
        *has_room = authorize(&cx.viewer, &cx.repo, kind, Action::Read).is_ok()
            && cx.tracker.pinned(&cx.viewer, &cx.repo, kind).await?.len() < PINS;
    }
    let [issues, pull_requests] = has_room;
    Ok(Json(NewIssuePinsAllowed {
        issues,
        pull_requests,
    }))
}
