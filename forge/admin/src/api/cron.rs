use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use domain::audit::Event;
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::time::rfc3339;
use http::StatusCode;
use platform_db::{Db, DbError};
use platform_jobs::Queue;
use serde::Serialize;
use utoipa::ToSchema;

/// Go's zero time, which Gitea reports for a job that has not run.
const NEVER: &str = "0001-01-01T00:00:00Z";

/// A job that runs on a schedule.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Cron {
    name: String,
    /// A cron expression in UTC, or an interval such as `@every 60s`.
    schedule: String,
    /// The next run; the present time while the job runs.
    #[schema(format = DateTime)]
    next: String,
    /// The start of the latest run; the year 1 if there was none.
    #[schema(format = DateTime)]
    prev: String,
    /// The number of runs in the whole cluster.
    exec_times: u64,
}

/// Lists the cron jobs.
#[utoipa::path(
    get,
    path = "/admin/cron",
    tag = "admin",
    operation_id = "adminCronList",
    params(PageQuery),
    responses((status = 200, body = [Cron])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let db = &state.forge.db;
    let jobs = Queue(db).cron_jobs().await?.into_iter().map(|job| Cron {
        name: job.name,
        schedule: job.schedule,
        next: rfc3339(job.next.unwrap_or(db.now())),
        prev: job.started.map_or(NEVER.to_owned(), rfc3339),
        exec_times: job.runs,
    });
    let (jobs, total) = paging.cut(jobs.collect());
    Ok(paging.respond(&jobs, total))
}

/// Runs a cron job now.
///
/// The response does not wait for the job.
#[utoipa::path(
    post,
    path = "/admin/cron/{task}",
    tag = "admin",
    operation_id = "adminCronRun",
    params(("task" = String, Path, description = "The job's name")),
    responses((status = 204, description = "The job is due or already running")),
)]
pub(super) async fn run(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path(task): Path<String>,
) -> Result<StatusCode, ApiError> {
    match run_now(&state.forge.db, &task).await? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(ApiError::not_found()),
    }
}

/// Makes a cron job due and records that. Returns whether the job exists.
pub(crate) async fn run_now(db: &Db, name: &str) -> Result<bool, DbError> {
    Queue(db)
        .run_now(name, Event::new("job.run", name).statement(db))
        .await
}
