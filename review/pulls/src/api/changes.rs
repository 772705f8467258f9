//! Routes that open, edit and update pull requests.

use axum::Json;
use domain::AccountId;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, Query, require_one_of};
use frontend_core::time::parse_rfc3339;
use http::StatusCode;
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::limits::ASSIGNEES;
use tracker_core::{ForbiddenTriage, IssueEdit, LabelId, MilestoneId, NewIssue, SetEdit, State};
use utoipa::ToSchema;

use crate::api::{Context, InPull};
use crate::edit::authorize_triage;
use crate::{NewPull, PullEdit, PullRequest, UpdateStyle};

/// Options for opening a pull request.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct CreatePullRequestOption {
    /// `branch`, `owner:branch` or `owner/repo:branch`.
    head: String,
    base: String,
    /// With the prefix `WIP:` or `[WIP]`, it is a draft.
    title: String,
    body: String,
    /// Whether it is a draft, as on GitHub.
    draft: bool,
    #[serde(alias = "maintainer_can_modify")]
    allow_maintainer_edit: Option<bool>,
    assignee: String,
    assignees: Vec<String>,
    labels: Vec<i64>,
    milestone: i64,
    due_date: Option<String>,
    reviewers: Vec<String>,
    team_reviewers: Vec<String>,
}

/// The fields of a pull request to change. As in Gitea, an empty title or base and the milestone 0
/// keep their value.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct EditPullRequestOption {
    title: String,
    body: Option<String>,
    /// Refuses the edit unless this is the current `content_version`.
    content_version: Option<u64>,
    base: String,
    /// `open` or `closed`.
    state: String,
    /// Makes it a draft, or ready for review. Gitea has no such field.
    draft: Option<bool>,
    #[serde(alias = "maintainer_can_modify")]
    allow_maintainer_edit: Option<bool>,
    assignee: String,
    assignees: Option<Vec<String>>,
    labels: Option<Vec<i64>>,
    milestone: i64,
    due_date: Option<String>,
    unset_due_date: bool,
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct UpdateQuery {
    /// `merge` (the default) or `rebase`.
    style: String,
}

/// Parses a due date. Go clients send the year 1 for none.
fn due_date(text: Option<&str>) -> Result<Option<Timestamp>, ApiError> {
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let parsed = parse_rfc3339(text).or_else(|| parse_rfc3339(&format!("{text}T00:00:00Z")));
    let invalid =
        || ApiError::invalid("invalid field `due_date`: write it like 2030-01-31T12:00:00Z");
    let seconds = u64::try_from(parsed.ok_or_else(invalid)?.0).ok();
    Ok(seconds.map(|seconds| Timestamp(seconds * 1000)))
}

impl Context {
    async fn assignees(
        &self,
        first: String,
        mut names: Vec<String>,
    ) -> Result<Vec<AccountId>, ApiError> {
        names.push(first);
        names.retain(|name| !name.is_empty());
        if names.len() > ASSIGNEES + 1 {
            return Err(ApiError::invalid(format!(
                "a pull request has at most {ASSIGNEES} assignees"
            )));
        }
        let mut ids = Vec::new();
        for name in names {
            let user = self.pulls.state().forge.accounts.by_name(&name).await?;
            let unknown = || {
                ApiError::invalid(format!(
                    "invalid field `assignees`: {name:?} cannot be assigned"
                ))
            };
            ids.extend(Some(user.ok_or_else(unknown)?.id).filter(|id| !ids.contains(id)));
        }
        Ok(ids)
    }
}

/// Opens a pull request.
///
/// Without write access, labels, assignees, the milestone and the due date are ignored.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls",
    tag = "repository",
    operation_id = "repoCreatePullRequest",
    request_body = CreatePullRequestOption,
    responses(
        (status = 201, body = PullRequest),
        (status = 409, description = "A pull request is open for these branches"),
    ),
)]
pub(super) async fn create(
    context: Context,
    Body(body): Body<CreatePullRequestOption>,
) -> Result<(StatusCode, Json<PullRequest>), ApiError> {
    let issue = NewIssue {
        title: body.title,
        body: body.body,
        labels: body.labels.into_iter().map(LabelId).collect(),
        assignee_names: [body.assignees, vec![body.assignee]].concat(),
        milestone: (body.milestone != 0).then_some(MilestoneId(body.milestone)),
        due: due_date(body.due_date.as_deref())?,
        forbidden_triage: ForbiddenTriage::Ignore,
        ..NewIssue::default()
    };
    let new = NewPull {
        issue,
        base: body.base,
        head: body.head,
        is_draft: body.draft,
        allow_maintainer_edit: body.allow_maintainer_edit,
        reviewers: body.reviewers,
        team_reviewers: body.team_reviewers,
    };
    let pull = Box::pin(context.pulls.create(&context.viewer, &context.repo, new)).await?;
    Ok((StatusCode::CREATED, context.model(pull).await?))
}

/// Edits, closes or reopens a pull request.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/pulls/{index}",
    tag = "repository",
    operation_id = "repoEditPullRequest",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = EditPullRequestOption,
    responses(
        (status = 201, body = PullRequest),
        (status = 409, description = "It was changed meanwhile, or another one is open for the branches"),
        (status = 412, description = "It is merged and cannot be reopened"),
    ),
)]
pub(super) async fn edit(
    InPull(context, pull): InPull,
    body: Result<Body<EditPullRequestOption>, ApiError>,
) -> Result<(StatusCode, Json<PullRequest>), ApiError> {
    authorize_triage(&context.viewer, &context.repo, &pull)?;
    let Body(body) = body?;
    require_one_of("state", &body.state, &["", "open", "closed"])?;
    let given = |text: String| Some(text).filter(|text| !text.is_empty());
    let assignees = match body.assignees.is_some() || !body.assignee.is_empty() {
        true => Some(
            context
                .assignees(body.assignee, body.assignees.unwrap_or_default())
                .await?,
        ),
        false => None,
    };
    let due = due_date(body.due_date.as_deref())?.map(Some);
    let edit = PullEdit {
        issue: IssueEdit {
            title: given(body.title),
            body: body.body,
            content_version: body.content_version,
            state: given(body.state).map(|state| State::of(state.eq_ignore_ascii_case("closed"))),
            labels: body
                .labels
                .map(|ids| SetEdit::Replace(ids.into_iter().map(LabelId).collect())),
            assignees: assignees.map(SetEdit::Replace),
            milestone: (body.milestone != 0).then_some(Some(MilestoneId(body.milestone))),
            due: if body.unset_due_date { Some(None) } else { due },
            ..IssueEdit::default()
        },
        base: given(body.base),
        is_draft: body.draft,
        allow_maintainer_edit: body.allow_maintainer_edit,
    };
    let pull = Box::pin(
        context
            .pulls
            .edit(&context.viewer, &context.repo, pull, edit),
    )
    .await?;
    Ok((StatusCode::CREATED, context.model(pull).await?))
}

/// Brings the base branch's new commits into the head branch.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/update",
    tag = "repository",
    operation_id = "repoUpdatePullRequest",
    params(("index" = u64, Path, description = "The number of the pull request"), UpdateQuery),
    responses((status = 200), (status = 409, description = "The branches conflict")),
)]
pub(super) async fn update(
    InPull(context, pull): InPull,
    Query(query): Query<UpdateQuery>,
) -> Result<StatusCode, ApiError> {
    require_one_of("style", &query.style, &["", "merge", "rebase"])?;
    let style = match query.style.eq_ignore_ascii_case("rebase") {
        true => UpdateStyle::Rebase,
        false => UpdateStyle::Merge,
    };
    context
        .pulls
        .update_branch(&context.viewer, &context.repo, pull, style)
        .await?;
    Ok(StatusCode::OK)
}

/// Lets a stopped pull request follow its head branch again, for the base's present readers.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/resume",
    tag = "repository",
    operation_id = "repoResumePullRequest",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses(
        (status = 200, body = PullRequest),
        (status = 409, description = "The pull request is closed"),
    ),
)]
pub(super) async fn resume(InPull(context, pull): InPull) -> Result<Json<PullRequest>, ApiError> {
    let pull = context
        .pulls
        .resume(&context.viewer, &context.repo, pull)
        .await?;
    context.model(pull).await
}
