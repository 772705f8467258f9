//! The site's rule for joining organisations.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::site_policy::SitePolicy;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The site's rule for joining organizations.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct MembershipPolicy {
    /// Whether a user whom an owner adds must accept an invitation first.
    require_invitations: bool,
}

/// Gets the site's membership policy.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/admin/membership-policy",
    tag = "admin",
    operation_id = "adminGetMembershipPolicy",
    responses((status = 200, body = MembershipPolicy)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
) -> Result<Json<MembershipPolicy>, ApiError> {
    let require_invitations = SitePolicy::RequireInvitations
        .is_on(&state.forge.db)
        .await?;
    Ok(Json(MembershipPolicy {
        require_invitations,
    }))
}

/// Sets the site's membership policy.
///
/// Gitea has no such route.
#[utoipa::path(
    put,
    path = "/admin/membership-policy",
    tag = "admin",
    operation_id = "adminSetMembershipPolicy",
    request_body = MembershipPolicy,
    responses((status = 200, body = MembershipPolicy)),
)]
pub(super) async fn set(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Body(policy): Body<MembershipPolicy>,
) -> Result<Json<MembershipPolicy>, ApiError> {
    SitePolicy::RequireInvitations
        .set(&state.forge.db, policy.require_invitations)
        .await?;
    Ok(Json(policy))
}
