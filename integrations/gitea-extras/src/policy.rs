//! The site's choice between Gitea's responses and those of earlier releases.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::site_policy::SitePolicy;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The site's settings for the REST API.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(crate) struct ApiPolicy {
    /// Whether SSH keys include their comment, lists of reviews include requests, a release's asset
    /// can be uploaded again, and organizations have no placeholder address. It is on for a new site
    /// and off for an upgraded one.
    gitea_responses: bool,
}

/// Gets the site's settings for the REST API.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/admin/api-policy",
    tag = "admin",
    operation_id = "adminGetApiPolicy",
    responses((status = 200, body = ApiPolicy)),
)]
pub(crate) async fn get(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
) -> Result<Json<ApiPolicy>, ApiError> {
    let gitea_responses = SitePolicy::GiteaResponses.is_on(&state.forge.db).await?;
    Ok(Json(ApiPolicy { gitea_responses }))
}

/// Changes the site's settings for the REST API.
///
/// Gitea has no such route.
#[utoipa::path(
    put,
    path = "/admin/api-policy",
    tag = "admin",
    operation_id = "adminSetApiPolicy",
    request_body = ApiPolicy,
    responses((status = 200, body = ApiPolicy)),
)]
pub(crate) async fn set(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Body(policy): Body<ApiPolicy>,
) -> Result<Json<ApiPolicy>, ApiError> {
    SitePolicy::GiteaResponses
        .set(&state.forge.db, policy.gitea_responses)
        .await?;
    Ok(Json(policy))
}
