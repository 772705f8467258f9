//! REST routes: Gitea's for workflows, and GitHub's for repository dispatches.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use ci_engine::WorkflowRow;
use domain::{Repository, Viewer};
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, Unsupported};
use frontend_core::permission::{Actions, Read, Repo, Write};
use frontend_core::request::{BaseUrl, encode_path};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use crate::Triggers;
use crate::limits::DISPATCH_BODY_BYTES;
use crate::workflows::{file_name, page_path};

type ApiResult<T> = Result<T, ApiError>;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(list_at_short_path))
        .routes(routes!(get))
        .routes(routes!(enable))
        .routes(routes!(disable))
        .routes(routes!(dispatch_workflow))
        .routes(routes!(dispatch_event))
}

/// A workflow.
#[derive(Serialize, ToSchema)]
struct ActionWorkflow {
    /// The name of its file.
    id: String,
    name: String,
    path: String,
    /// `active`, `disabled_manually`, or `deleted` if the default branch lacks it.
    state: &'static str,
    created_at: String,
    updated_at: String,
    url: String,
    html_url: String,
    badge_url: String,
}

/// A page of workflows.
#[derive(Serialize, ToSchema)]
struct ActionWorkflowResponse {
    total_count: u64,
    workflows: Vec<ActionWorkflow>,
}

/// The ref and the inputs of a dispatch.
#[derive(Deserialize, ToSchema)]
struct CreateActionWorkflowDispatch {
    /// A branch or tag, by its full or short name.
    r#ref: String,
    #[serde(default)]
    #[schema(value_type = Object)]
    inputs: Map<String, Value>,
    /// The same as the query parameter.
    #[serde(default)]
    return_run_details: bool,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct DispatchQuery {
    /// Whether to respond with the run's id and addresses.
    return_run_details: Option<bool>,
    #[serde(default)]
    #[expect(dead_code, reason = "it only refuses a value")]
    scoped_workflow_source_repo_id: Unsupported,
}

/// The run that a dispatch started.
#[derive(Serialize, ToSchema)]
struct RunDetails {
    workflow_run_id: i64,
    run_url: String,
    html_url: String,
}

/// An event for the workflows with `repository_dispatch`.
#[derive(Deserialize, ToSchema)]
struct CreateRepositoryDispatch {
    /// The activity type, of at most 100 characters.
    event_type: String,
    /// The value of `github.event.client_payload`.
    #[schema(value_type = Option<Object>)]
    client_payload: Option<Map<String, Value>>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct WorkflowPath {
    /// The name of the workflow's file, or the `workflow_id` of its runs.
    workflow_id: String,
}

impl ActionWorkflow {
    fn new(workflow: &WorkflowRow, repository: &Repository, base: &BaseUrl) -> Self {
        let (base, name) = (base.as_str(), repository.full_name());
        let path = format!(
            "{name}/actions/workflows/{}",
            encode_path(file_name(workflow))
        );
        Self {
            id: file_name(workflow).to_owned(),
            name: workflow.name.clone(),
            path: workflow.path.clone(),
            state: match (workflow.is_disabled, workflow.is_on_default_branch) {
                (true, _) => "disabled_manually",
                (false, true) => "active",
                (false, false) => "deleted",
            },
            created_at: rfc3339(workflow.created),
            updated_at: rfc3339(workflow.updated),
            url: format!("{base}/api/v1/repos/{path}"),
            html_url: format!("{base}{}", page_path(repository, workflow)),
            badge_url: format!("{base}/{path}/badge.svg"),
        }
    }
}

/// Lists the workflows of the default branch.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/workflows",
    operation_id = "ActionsListRepositoryWorkflows",
    tag = "repository",
    params(PageQuery),
    responses((status = 200, body = ActionWorkflowResponse)),
)]
async fn list(
    repo: Repo<Read, Actions>,
    Extension(triggers): Extension<Triggers>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
) -> ApiResult<Response> {
    let (rows, total_count) = paging.cut(triggers.workflows(&repo).await?);
    let workflows = Vec::from_iter(
        rows.iter()
            .map(|row| ActionWorkflow::new(row, &repo, &base)),
    );
    Ok(paging.respond(
        &ActionWorkflowResponse {
            total_count,
            workflows,
        },
        total_count,
    ))
}

/// Lists the workflows of the default branch, as `actions/workflows` does.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/workflows",
    operation_id = "repoListWorkflows",
    tag = "repository",
    params(PageQuery),
    responses((status = 200, body = ActionWorkflowResponse)),
)]
async fn list_at_short_path(
    repo: Repo<Read, Actions>,
    triggers: Extension<Triggers>,
    base: Extension<BaseUrl>,
    paging: Paging,
) -> ApiResult<Response> {
    list(repo, triggers, base, paging).await
}

/// Gets a workflow.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/workflows/{workflow_id}",
    operation_id = "ActionsGetWorkflow",
    tag = "repository",
    params(WorkflowPath),
    responses((status = 200, body = ActionWorkflow)),
)]
async fn get(
    repo: Repo<Read, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<WorkflowPath>,
    Extension(base): Extension<BaseUrl>,
) -> ApiResult<Json<ActionWorkflow>> {
    let workflow = triggers.workflow(&repo, &path.workflow_id).await?;
    Ok(Json(ActionWorkflow::new(&workflow, &repo, &base)))
}

/// Enables a workflow.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/actions/workflows/{workflow_id}/enable",
    operation_id = "ActionsEnableWorkflow",
    tag = "repository",
    params(WorkflowPath),
    responses((status = 204)),
)]
async fn enable(
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<WorkflowPath>,
) -> ApiResult<StatusCode> {
    triggers
        .set_disabled(&repo, &path.workflow_id, false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Disables a workflow, so that nothing starts it. Its present runs continue.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/actions/workflows/{workflow_id}/disable",
    operation_id = "ActionsDisableWorkflow",
    tag = "repository",
    params(WorkflowPath),
    responses((status = 204)),
)]
async fn disable(
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Path(path): Path<WorkflowPath>,
) -> ApiResult<StatusCode> {
    triggers
        .set_disabled(&repo, &path.workflow_id, true)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Starts a workflow that has `workflow_dispatch`.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/actions/workflows/{workflow_id}/dispatches",
    operation_id = "ActionsDispatchWorkflow",
    tag = "repository",
    params(WorkflowPath, DispatchQuery),
    request_body = CreateActionWorkflowDispatch,
    responses((status = 200, body = RunDetails), (status = 204)),
)]
async fn dispatch_workflow(
    repo: Repo<Write, Actions>,
    Extension(triggers): Extension<Triggers>,
    Extension(viewer): Extension<Viewer>,
    Path(path): Path<WorkflowPath>,
    Query(query): Query<DispatchQuery>,
    Extension(base): Extension<BaseUrl>,
    Body(body): Body<CreateActionWorkflowDispatch, DISPATCH_BODY_BYTES>,
) -> ApiResult<Response> {
    let workflow = triggers.workflow(&repo, &path.workflow_id).await?;
    let run = triggers
        .dispatch(&viewer, &repo, &workflow, &body.r#ref, body.inputs)
        .await?;
    if !query.return_run_details.unwrap_or(body.return_run_details) {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let (base, path) = (
        base.as_str(),
        format!("{}/{}", repo.full_name(), run.page_path()),
    );
    let details = RunDetails {
        workflow_run_id: run.id.0,
        run_url: format!("{base}/api/v1/repos/{path}"),
        html_url: format!("{base}/{path}"),
    };
    Ok(Json(details).into_response())
}

/// Starts the workflows that have `repository_dispatch`. It needs the right to push.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/dispatches",
    operation_id = "repoCreateDispatchEvent",
    tag = "repository",
    request_body = CreateRepositoryDispatch,
    responses((status = 204)),
)]
async fn dispatch_event(
    repo: Repo<Write>,
    Extension(triggers): Extension<Triggers>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<CreateRepositoryDispatch, DISPATCH_BODY_BYTES>,
) -> ApiResult<StatusCode> {
    let data = json!(body.client_payload);
    triggers
        .dispatch_event(&viewer, &repo, &body.event_type, data)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
