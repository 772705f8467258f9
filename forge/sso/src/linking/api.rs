//! The REST routes of refused links.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, routes};
use serde::Deserialize;
use utoipa::ToSchema;

use super::requests::{self, SsoLinkRequest};

/// A decision about a refused link.
#[derive(Deserialize, ToSchema)]
struct DecideSsoLinkOption {
    /// `approved` if the account is this person's, or else `rejected`.
    state: String,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(decide))
}

/// Lists the refused links between providers' users and accounts, the pending ones first.
#[utoipa::path(
    get,
    path = "/admin/sso/link-requests",
    tag = "admin",
    operation_id = "adminListSsoLinkRequests",
    params(PageQuery),
    responses((status = 200, body = [SsoLinkRequest])),
)]
async fn list(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = requests::list(&state.forge.db, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Decides a refused link.
///
/// The decision applies when the person signs in again, or the provider repeats its request.
#[utoipa::path(
    put,
    path = "/admin/sso/link-requests/{id}",
    tag = "admin",
    operation_id = "adminDecideSsoLinkRequest",
    params(("id" = i64, Path, description = "The request's id")),
    request_body = DecideSsoLinkOption,
    responses((status = 200, body = SsoLinkRequest)),
)]
async fn decide(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Extension(viewer): Extension<Viewer>,
    Path(id): Path<i64>,
    Body(option): Body<DecideSsoLinkOption>,
) -> Result<Json<SsoLinkRequest>, ApiError> {
    ApiError::refuse_delegated(&viewer)?;
    requests::decide(&state.forge.db, id, &option.state)
        .await
        .map(Json)
}
