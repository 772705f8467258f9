//! REST routes with which administrators manage dead jobs.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use domain::audit::Event;
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use frontend_core::{AppState, Module};
use http::StatusCode;
use platform_db::Schema;
use platform_jobs::{DeadJobs, JobId};
use serde::Serialize;
use utoipa::ToSchema;

/// The administration of background jobs.
#[derive(Debug)]
pub struct JobsModule;

impl Module for JobsModule {
    fn schema(&self) -> Option<Schema> {
        Some(platform_jobs::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
            .routes(routes!(list_dead_jobs))
            .routes(routes!(retry_dead_job))
            .routes(routes!(delete_dead_job))
    }
}

/// A background job that has used all its attempts.
#[derive(Serialize, ToSchema)]
struct DeadJob {
    id: i64,
    name: String,
    /// The first 4,096 characters of the JSON payload.
    payload: String,
    /// The number of consecutive failed attempts.
    attempts: u32,
    last_error: String,
    #[schema(format = DateTime)]
    created_at: String,
    #[schema(format = DateTime)]
    failed_at: String,
}

impl From<platform_jobs::DeadJob> for DeadJob {
    fn from(job: platform_jobs::DeadJob) -> Self {
        Self {
            id: job.id.0,
            name: job.name,
            payload: job.payload,
            attempts: job.attempts,
            last_error: job.last_error,
            created_at: rfc3339(job.created),
            failed_at: rfc3339(job.failed),
        }
    }
}

/// Lists dead jobs, the latest failure first.
#[utoipa::path(
    get,
    path = "/admin/jobs/dead",
    tag = "admin",
    params(
        ("page" = Option<u64>, Query, description = "The page number, from 1"),
        ("limit" = Option<u32>, Query, description = "The page size"),
    ),
    responses(
        (status = 200, description = "One page of dead jobs", body = Vec<DeadJob>),
        (status = 403, description = "The caller is not an administrator"),
    ),
)]
async fn list_dead_jobs(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = DeadJobs(&state.forge.db).list(paging.slice()).await?;
    let jobs: Vec<DeadJob> = page.items.into_iter().map(Into::into).collect();
    Ok(paging.respond(&jobs, page.total))
}

/// Queues a dead job again with all its attempts.
#[utoipa::path(
    post,
    path = "/admin/jobs/dead/{id}/retry",
    tag = "admin",
    params(("id" = i64, Path, description = "The job's id")),
    responses(
        (status = 204, description = "The job is queued"),
        (status = 403, description = "The caller is not an administrator"),
        (status = 404, description = "There is no dead job with this id"),
    ),
)]
async fn retry_dead_job(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    let (db, id) = (&state.forge.db, parse_id(&id)?);
    let event = Event::new("job.retry", id).statement(db);
    no_content(DeadJobs(db).retry(id, event).await?)
}

/// Deletes a dead job.
#[utoipa::path(
    delete,
    path = "/admin/jobs/dead/{id}",
    tag = "admin",
    params(("id" = i64, Path, description = "The job's id")),
    responses(
        (status = 204, description = "The job is deleted"),
        (status = 403, description = "The caller is not an administrator"),
        (status = 404, description = "There is no dead job with this id"),
    ),
)]
async fn delete_dead_job(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    let (db, id) = (&state.forge.db, parse_id(&id)?);
    let event = Event::new("job.discard", id).statement(db);
    no_content(DeadJobs(db).delete(id, event).await?)
}

fn parse_id(text: &str) -> Result<JobId, ApiError> {
    text.parse().map(JobId).map_err(|_| ApiError::not_found())
}

fn no_content(was_found: bool) -> Result<StatusCode, ApiError> {
    was_found
        .then_some(StatusCode::NO_CONTENT)
        .ok_or_else(ApiError::not_found)
}
