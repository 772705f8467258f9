//! Routes that read jobs, their logs, and tasks.

use axum::Json;
use ci_engine::{Job, select_jobs};
use ci_runs::{JobSet, Within};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use frontend_core::permission::{Members, Org};
use http::Uri;
use platform_db::sql;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::model::{ActionTask, ActionWorkflowJob};
use super::{Reply, list_error};
use crate::context::{Caller, Context};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct JobFilter {
    /// A status or a conclusion. Repeat it for several.
    status: Option<Vec<String>>,
    /// Only `id`, which stands for the order of creation.
    sort: Option<String>,
    /// `asc`, the default, or `desc`.
    order: Option<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct AttemptFilter {
    /// `latest`, the default, or `all` for the jobs of earlier attempts too.
    filter: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
struct ActionWorkflowJobsResponse {
    jobs: Vec<ActionWorkflowJob>,
    total_count: u64,
}

#[derive(Debug, Serialize, ToSchema)]
struct ActionTaskResponse {
    workflow_runs: Vec<ActionTask>,
    total_count: u64,
}

async fn list(caller: &Caller, jobs: JobSet, uri: &Uri, paging: Paging) -> Reply {
    let Query(filter) = Query::<JobFilter>::parse(uri)?;
    let is_descending = match (filter.sort.as_deref(), filter.order.as_deref()) {
        (None | Some("id"), None | Some("asc")) => false,
        (None | Some("id"), Some("desc")) => true,
        _ => return Err(ApiError::invalid("sort must be id, and order asc or desc")),
    };
    let page = caller
        .lists()
        .jobs(
            jobs,
            filter.status.as_deref(),
            is_descending,
            paging.slice(),
        )
        .await
        .map_err(list_error)?;
    let body = ActionWorkflowJobsResponse {
        jobs: caller.job_models(&page.items, Caller::job_model).await?,
        total_count: page.total,
    };
    Ok(paging.respond(&body, page.total))
}

pub(super) async fn model(caller: &Caller, job: Job) -> Reply<Json<ActionWorkflowJob>> {
    let model = caller.job_models(&[job], Caller::job_model).await?.pop();
    model.map(Json).ok_or_else(ApiError::not_found)
}

/// Lists a repository's jobs.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/jobs", tag = "repository", operation_id = "listWorkflowJobs",
    params(JobFilter, PageQuery), responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_repository(context: Context, uri: Uri, paging: Paging) -> Reply {
    let jobs = JobSet::Within(Within::Repository(context.repo.key));
    list(&context, jobs, &uri, paging).await
}

/// Lists a run's jobs.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/runs/{run}/jobs", tag = "repository",
    operation_id = "listWorkflowRunJobs", params(("run" = i64, Path), AttemptFilter, JobFilter, PageQuery),
    responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_run(context: Context, uri: Uri, paging: Paging) -> Reply {
    let run = context.run().await?;
    let jobs = match Query::<AttemptFilter>::parse(&uri)?.0.filter.as_deref() {
        None | Some("latest") => JobSet::Attempt(run.id, run.attempt),
        Some("all") => JobSet::Run(run.id),
        _ => return Err(ApiError::invalid("filter must be latest or all")),
    };
    list(&context, jobs, &uri, paging).await
}

/// Lists the jobs of an attempt, with those that it kept from earlier attempts.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/runs/{run}/attempts/{attempt}/jobs", tag = "repository",
    operation_id = "listWorkflowRunAttemptJobs",
    params(("run" = i64, Path), ("attempt" = u32, Path), JobFilter, PageQuery),
    responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_attempt(context: Context, uri: Uri, paging: Paging) -> Reply {
    let run = context.attempt().await?.run;
    let jobs = JobSet::Attempt(run.id, run.attempt);
    list(&context, jobs, &uri, paging).await
}

/// Lists the jobs in those repositories of an organisation that a member may read.
#[utoipa::path(get, path = "/orgs/{org}/actions/jobs", tag = "organization", operation_id = "getOrgWorkflowJobs",
    params(JobFilter, PageQuery), responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_organization(
    org: Org<Members>,
    caller: Caller,
    uri: Uri,
    paging: Paging,
) -> Reply {
    let jobs = JobSet::Within(caller.in_organization(&org)?);
    list(&caller, jobs, &uri, paging).await
}

/// Lists the jobs in the signed-in user's own repositories.
#[utoipa::path(get, path = "/user/actions/jobs", tag = "user", operation_id = "getUserWorkflowJobs",
    params(JobFilter, PageQuery), responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_user(caller: Caller, uri: Uri, paging: Paging) -> Reply {
    let jobs = JobSet::Within(caller.in_own_repositories()?);
    list(&caller, jobs, &uri, paging).await
}

/// Lists the jobs of all repositories.
#[utoipa::path(get, path = "/admin/actions/jobs", tag = "admin", operation_id = "listAdminWorkflowJobs",
    params(JobFilter, PageQuery), responses((status = 200, body = ActionWorkflowJobsResponse)))]
pub(super) async fn of_site(_: SiteAdmin, caller: Caller, uri: Uri, paging: Paging) -> Reply {
    list(&caller, JobSet::Within(Within::Site), &uri, paging).await
}

/// Returns a job.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/jobs/{job_id}", tag = "repository",
    operation_id = "getWorkflowJob", params(("job_id" = i64, Path)), responses((status = 200, body = ActionWorkflowJob)))]
pub(super) async fn get(context: Context) -> Reply<Json<ActionWorkflowJob>> {
    model(&context, context.job().await?).await
}

/// Downloads a job's log as far as it is written, with the time before each line.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/jobs/{job_id}/logs", tag = "repository",
    operation_id = "downloadActionsRunJobLogs", params(("job_id" = i64, Path)),
    responses((status = 200, body = String, content_type = "text/plain"), (status = 410, description = "It has expired")))]
pub(super) async fn log(context: Context) -> Reply {
    Box::pin(context.download_log()).await
}

/// Lists the jobs that runners have taken, newest first.
#[utoipa::path(get, path = "/repos/{owner}/{repo}/actions/tasks", tag = "repository", operation_id = "ListActionTasks",
    params(PageQuery), responses((status = 200, body = ActionTaskResponse)))]
pub(super) async fn tasks(context: Context, paging: Paging) -> Reply {
    let query = "WHERE repository_id = $1 AND runner_id IS NOT NULL ORDER BY created DESC, id DESC";
    let query = select_jobs(sql!(query, context.repo.key));
    let page = context
        .engine
        .db
        .fetch_page::<Job>(query, paging.slice())
        .await?;
    let body = ActionTaskResponse {
        workflow_runs: context.job_models(&page.items, Caller::task_model).await?,
        total_count: page.total,
    };
    Ok(paging.respond(&body, page.total))
}
