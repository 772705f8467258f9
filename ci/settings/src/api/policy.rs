//! The operations on a policy.

use axum::Json;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;

use super::Routes;
use crate::context::Context;
use crate::policy::{ActionPolicy, Limits, Options};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get))
        .routes(routes!(put_options))
        .routes(routes!(put_limits))
}

/// Gets the CI policy, with what it inherits.
#[utoipa::path(get, path = "/policy", operation_id = "{scope}GetActionsPolicy",
    responses((status = 200, body = ActionPolicy)))]
async fn get(context: Context) -> Result<Json<ActionPolicy>, ApiError> {
    Ok(Json(context.policy().await?))
}

/// Replaces the options of the CI policy.
#[utoipa::path(put, path = "/policy/options", operation_id = "{scope}SetActionsPolicyOptions",
    request_body = Options, responses((status = 200, body = ActionPolicy)))]
async fn put_options(
    context: Context,
    Body(options): Body<Options>,
) -> Result<Json<ActionPolicy>, ApiError> {
    context.set_options(options).await?;
    get(context).await
}

/// Replaces the limits of the CI policy. Only site administrators may.
#[utoipa::path(put, path = "/policy/limits", operation_id = "{scope}SetActionsPolicyLimits",
    request_body = Limits, responses((status = 200, body = ActionPolicy)))]
async fn put_limits(
    context: Context,
    admin: SiteAdmin,
    Body(limits): Body<Limits>,
) -> Result<Json<ActionPolicy>, ApiError> {
    context.set_limits(admin, limits).await?;
    get(context).await
}
