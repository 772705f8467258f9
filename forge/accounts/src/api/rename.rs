//! Routes that rename users and organisations.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use domain::Viewer;
use domain::accounts::Owner;
use domain::protection::OwnerChange;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin, lookup};
use frontend_core::permission::{Org, Owners};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

/// A user's new name.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct RenameUserOption {
    new_username: String,
}

/// Renames a user.
///
/// The former name keeps working until another account takes it. It stays reserved if the account has
/// packages or actions.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/rename",
    tag = "admin",
    operation_id = "adminRenameUser",
    params(("name" = String, Path, description = "The user name")),
    request_body = RenameUserOption,
    responses((status = 204)),
)]
pub(super) async fn user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    _: SiteAdmin,
    Body(body): Body<RenameUserOption>,
) -> Result<StatusCode, ApiError> {
    let user = lookup::user(&state, &viewer, &name).await?;
    let accounts = &state.forge.accounts;
    accounts.rename(&(&user).into(), &body.new_username).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// An organization's new name.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct RenameOrgOption {
    new_name: String,
}

/// Renames an organization.
///
/// The former name keeps working until another account takes it. It stays reserved if the account has
/// packages or actions.
#[utoipa::path(
    post,
    path = "/orgs/{org}/rename",
    tag = "organization",
    operation_id = "renameOrg",
    request_body = RenameOrgOption,
    responses((status = 204)),
)]
pub(super) async fn organization(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    org: Org<Owners>,
    Body(body): Body<RenameOrgOption>,
) -> Result<StatusCode, ApiError> {
    check_rulesets(&state, &viewer, &org.owner, &body.new_name).await?;
    state
        .forge
        .accounts
        .rename(&org.owner, &body.new_name)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Refuses a name that would take an organisation out of a ruleset of the site.
pub(crate) async fn check_rulesets(
    state: &AppState,
    viewer: &Viewer,
    organization: &Owner,
    name: &str,
) -> Result<(), ApiError> {
    let change = OwnerChange::Rename(organization, name);
    match state
        .forge
        .protected_branches
        .refusal(viewer, change)
        .await?
    {
        Some(message) => Err(ApiError::new(StatusCode::FORBIDDEN, message)),
        None => Ok(()),
    }
}
