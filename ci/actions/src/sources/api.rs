//! The REST routes of the sources of actions. Gitea has none of them.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::site_policy::SitePolicy;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ActionSource;

/// The source to use for a name.
#[derive(Debug, Deserialize, ToSchema)]
struct PinActionSourceOption {
    /// `local` or `upstream`.
    source: String,
}

/// The site's rule for the sources of actions.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct ActionSourcePolicy {
    /// Whether to look for a local action's name on the upstream before another owner's job uses it.
    check_upstream: bool,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(pin))
        .routes(routes!(policy, set_policy))
}

/// Lists the sources of actions, conflicts first.
#[utoipa::path(
    get,
    path = "/admin/actions/sources",
    tag = "admin",
    operation_id = "adminListActionSources",
    params(PageQuery),
    responses((status = 200, body = [ActionSource])),
)]
async fn list(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = super::list(&state.forge.db, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Chooses the source of an action.
#[utoipa::path(
    put,
    path = "/admin/actions/sources/{owner}/{repo}",
    tag = "admin",
    operation_id = "adminPinActionSource",
    params(
        ("owner" = String, Path, description = "The owner, as in `uses`"),
        ("repo" = String, Path, description = "The repository, as in `uses`"),
    ),
    request_body = PinActionSourceOption,
    responses((status = 200, body = ActionSource)),
)]
async fn pin(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path((owner, name)): Path<(String, String)>,
    Body(body): Body<PinActionSourceOption>,
) -> Result<Json<ActionSource>, ApiError> {
    super::pin(&state, &format!("{owner}/{name}"), &body.source)
        .await
        .map(Json)
}

/// Gets the site's rule for the sources of actions.
#[utoipa::path(
    get,
    path = "/admin/actions/source-policy",
    tag = "admin",
    operation_id = "adminGetActionSourcePolicy",
    responses((status = 200, body = ActionSourcePolicy)),
)]
async fn policy(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
) -> Result<Json<ActionSourcePolicy>, ApiError> {
    let check_upstream = SitePolicy::CheckActionUpstream
        .is_on(&state.forge.db)
        .await?;
    Ok(Json(ActionSourcePolicy { check_upstream }))
}

/// Sets the site's rule for the sources of actions.
#[utoipa::path(
    put,
    path = "/admin/actions/source-policy",
    tag = "admin",
    operation_id = "adminSetActionSourcePolicy",
    request_body = ActionSourcePolicy,
    responses((status = 200, body = ActionSourcePolicy)),
)]
async fn set_policy(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Body(body): Body<ActionSourcePolicy>,
) -> Result<Json<ActionSourcePolicy>, ApiError> {
    SitePolicy::CheckActionUpstream
        .set(&state.forge.db, body.check_upstream)
        .await?;
    Ok(Json(body))
}
