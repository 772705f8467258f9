//! The operations on the API that jobs get.

use axum::Json;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routes;

use super::Routes;
use crate::context::Context;
use crate::job_api::ActionJobApi;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get, put))
}

/// Gets the API that the repository's jobs get.
#[utoipa::path(get, path = "/job-api", operation_id = "{scope}GetActionsJobApi",
    responses((status = 200, body = ActionJobApi)))]
async fn get(context: Context) -> Result<Json<ActionJobApi>, ApiError> {
    Ok(Json(context.job_api().await?))
}

/// Chooses the API for the jobs of future runs.
#[utoipa::path(put, path = "/job-api", operation_id = "{scope}SetActionsJobApi",
    request_body = ActionJobApi, responses((status = 200, body = ActionJobApi)))]
async fn put(
    context: Context,
    Body(body): Body<ActionJobApi>,
) -> Result<Json<ActionJobApi>, ApiError> {
    context.set_job_api(body.api).await?;
    Ok(Json(body))
}
