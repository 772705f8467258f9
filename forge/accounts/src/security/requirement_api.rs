//! The REST routes that require two-factor authentication for an organisation or the site.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::two_factor::RequirementScope;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Org, Owners};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The setting that requires two-factor authentication.
#[derive(Deserialize, Serialize, ToSchema)]
struct TwoFactorRequirement {
    required: bool,
}

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(get_for_organization, set_for_organization))
        .routes(routes!(list_for_organization))
        .routes(routes!(get_for_site, set_for_site))
        .routes(routes!(list_for_site))
}

/// Gets whether an organization requires two-factor authentication.
#[utoipa::path(
    get,
    path = "/orgs/{org}/two_factor",
    tag = "organization",
    operation_id = "orgGetTwoFactorRequirement",
    responses((status = 200, body = TwoFactorRequirement)),
)]
async fn get_for_organization(
    State(state): State<Arc<AppState>>,
    org: Org<Owners>,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    get(&state, RequirementScope::Organization(&org.owner)).await
}

/// Sets whether an organization requires two-factor authentication.
///
/// To require it, the caller must have it.
#[utoipa::path(
    put,
    path = "/orgs/{org}/two_factor",
    tag = "organization",
    operation_id = "orgSetTwoFactorRequirement",
    request_body = TwoFactorRequirement,
    responses((status = 200, body = TwoFactorRequirement)),
)]
async fn set_for_organization(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    org: Org<Owners>,
    Body(body): Body<TwoFactorRequirement>,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    let scope = RequirementScope::Organization(&org.owner);
    set(&state, &viewer, scope, body).await
}

/// Lists the members and outside collaborators without two-factor authentication.
#[utoipa::path(
    get,
    path = "/orgs/{org}/two_factor/unenrolled",
    tag = "organization",
    operation_id = "orgListUsersWithoutTwoFactor",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
async fn list_for_organization(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    org: Org<Owners>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let scope = RequirementScope::Organization(&org.owner);
    list(&state, &base, scope, &paging).await
}

/// Gets whether the site requires two-factor authentication.
#[utoipa::path(
    get,
    path = "/admin/two_factor",
    tag = "admin",
    operation_id = "adminGetTwoFactorRequirement",
    responses((status = 200, body = TwoFactorRequirement)),
)]
async fn get_for_site(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    get(&state, RequirementScope::Site).await
}

/// Sets whether the site requires two-factor authentication.
///
/// To require it, the caller must have it.
#[utoipa::path(
    put,
    path = "/admin/two_factor",
    tag = "admin",
    operation_id = "adminSetTwoFactorRequirement",
    request_body = TwoFactorRequirement,
    responses((status = 200, body = TwoFactorRequirement)),
)]
async fn set_for_site(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Body(body): Body<TwoFactorRequirement>,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    let scope = RequirementScope::Site;
    set(&state, &viewer, scope, body).await
}

/// Lists the users without two-factor authentication.
#[utoipa::path(
    get,
    path = "/admin/two_factor/unenrolled",
    tag = "admin",
    operation_id = "adminListUsersWithoutTwoFactor",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
async fn list_for_site(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let scope = RequirementScope::Site;
    list(&state, &base, scope, &paging).await
}

async fn get(
    state: &AppState,
    scope: RequirementScope<'_>,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    let required = state.forge.two_factor.is_required(scope).await?;
    Ok(Json(TwoFactorRequirement { required }))
}

async fn set(
    state: &AppState,
    viewer: &Viewer,
    scope: RequirementScope<'_>,
    body: TwoFactorRequirement,
) -> Result<Json<TwoFactorRequirement>, ApiError> {
    let user = viewer.user().ok_or_else(ApiError::not_found)?;
    let two_factor = &state.forge.two_factor;
    two_factor.set_required(scope, user, body.required).await?;
    Ok(Json(body))
}

async fn list(
    state: &AppState,
    base: &BaseUrl,
    scope: RequirementScope<'_>,
    paging: &Paging,
) -> Result<Response, ApiError> {
    let two_factor = &state.forge.two_factor;
    let page = two_factor.unenrolled(scope, paging.slice()).await?;
    let users: Vec<_> = page
        .items
        .iter()
        .map(|it| User::owner(&(&it.user).into(), base))
        .collect();
    Ok(paging.respond(&users, page.total))
}
