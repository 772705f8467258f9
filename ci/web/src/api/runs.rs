//! Routes that read runs.

use axum::Json;
use ci_engine::{Run, WorkflowId};
use ci_runs::Within;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use frontend_core::permission::{Members, Org};
use http::Uri;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::model::ActionWorkflowRun;
use super::{Reply, list_error};
use crate::context::{Caller, Context};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct RunFilter {
    /// The event that started the run, such as `push`.
    event: Option<String>,
    /// The branch or tag; for a pull request, its head branch.
    branch: Option<String>,
    /// A status or a conclusion. Repeat it for several.
    status: Option<Vec<String>>,
    /// The name of the account that caused the event.
    actor: Option<String>,
    /// The full id of the commit.
    head_sha: Option<String>,
    /// Whether `pull_requests` is left empty.
    exclude_pull_requests: Option<bool>,
}

#[derive(Debug, Serialize, ToSchema)]
struct ActionWorkflowRunsResponse {
    workflow_runs: Vec<ActionWorkflowRun>,
    total_count: u64,
}

async fn list(
    caller: &Caller,
    within: Within,
    workflow: Option<WorkflowId>,
    uri: &Uri,
    paging: Paging,
) -> Reply {
    let Query(filter) = Query::<RunFilter>::parse(uri)?;
    let wanted = ci_runs::RunFilter {
        event: filter.event,
        branch: filter.branch,
        status: filter.status,
        actor: filter.actor,
        head_sha: filter.head_sha,
        ..Default::default()
    };
    let page = caller
        .lists()
        .runs(within, workflow, &wanted, paging.slice())
        .await;
    let (page, with_pulls) = (
        page.map_err(list_error)?,
        filter.exclude_pull_requests != Some(true),
    );
    let body = ActionWorkflowRunsResponse {
        workflow_runs: Box::pin(caller.run_models(page.items, with_pulls)).await?,
        total_count: page.total,
    };
    Ok(paging.respond(&body, page.total))
}

pub(super) async fn model(caller: &Caller, run: Run) -> Reply<Json<ActionWorkflowRun>> {
    let model = Box::pin(caller.run_models(vec![run], true)).await?.pop();
    model.map(Json).ok_or_else(ApiError::not_found)
}

/// Lists a repository's runs, newest first.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/runs", tag = "repository", operation_id = "getWorkflowRuns",
    params(RunFilter, PageQuery), responses((status = 200, body = ActionWorkflowRunsResponse)))]
pub(super) async fn of_repository(context: Context, uri: Uri, paging: Paging) -> Reply {
    list(
        &context,
        Within::Repository(context.repo.key),
        None,
        &uri,
        paging,
    )
    .await
}

/// Lists a workflow's runs, newest first.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/workflows/{workflow_id}/runs", tag = "repository",
    operation_id = "ActionsListWorkflowRuns",
    params(("workflow_id" = String, Path, description = "The workflow's id or file name"), RunFilter, PageQuery),
    responses((status = 200, body = ActionWorkflowRunsResponse)))]
pub(super) async fn of_workflow(context: Context, uri: Uri, paging: Paging) -> Reply {
    let name: String = context.parameter("workflow_id").unwrap_or_default();
    let workflow = context.workflow(&name).await?;
    let within = Within::Repository(context.repo.key);
    list(&context, within, Some(workflow.id), &uri, paging).await
}

/// Lists the runs in those repositories of an organisation that a member may read.
#[utoipa::path(get, path = "/orgs/{org}/actions/runs", tag = "organization", operation_id = "getOrgWorkflowRuns",
    params(RunFilter, PageQuery), responses((status = 200, body = ActionWorkflowRunsResponse)))]
pub(super) async fn of_organization(
    org: Org<Members>,
    caller: Caller,
    uri: Uri,
    paging: Paging,
) -> Reply {
    list(&caller, caller.in_organization(&org)?, None, &uri, paging).await
}

/// Lists the runs in the signed-in user's own repositories.
#[utoipa::path(get, path = "/user/actions/runs", tag = "user", operation_id = "getUserWorkflowRuns",
    params(RunFilter, PageQuery), responses((status = 200, body = ActionWorkflowRunsResponse)))]
pub(super) async fn of_user(caller: Caller, uri: Uri, paging: Paging) -> Reply {
    list(&caller, caller.in_own_repositories()?, None, &uri, paging).await
}

/// Lists the runs of all repositories.
#[utoipa::path(get, path = "/admin/actions/runs", tag = "admin", operation_id = "listAdminWorkflowRuns",
    params(RunFilter, PageQuery), responses((status = 200, body = ActionWorkflowRunsResponse)))]
pub(super) async fn of_site(_: SiteAdmin, caller: Caller, uri: Uri, paging: Paging) -> Reply {
    list(&caller, Within::Site, None, &uri, paging).await
}

/// Returns a run in its latest attempt.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/runs/{run}", tag = "repository",
    operation_id = "GetWorkflowRun", params(("run" = i64, Path)), responses((status = 200, body = ActionWorkflowRun)))]
pub(super) async fn get(context: Context) -> Reply<Json<ActionWorkflowRun>> {
    model(&context, context.run().await?).await
}

/// Returns an attempt of a run.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/runs/{run}/attempts/{attempt}", tag = "repository",
    operation_id = "getWorkflowRunAttempt", params(("run" = i64, Path), ("attempt" = u32, Path)),
    responses((status = 200, body = ActionWorkflowRun)))]
pub(super) async fn attempt(context: Context) -> Reply<Json<ActionWorkflowRun>> {
    model(&context, context.attempt().await?.run).await
}
