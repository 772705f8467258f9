use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::policy::Policy;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Org, Owners, Repo};
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, routes};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Level, Restrictions};

/// A policy and what it inherits.
#[derive(Serialize, ToSchema)]
struct PolicyLevels {
    own: Restrictions,
    locked: Restrictions,
    effective: Restrictions,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(show_organization, update_organization))
        .routes(routes!(show_repository, update_repository))
}

fn levels((own, locked): (Policy, Policy)) -> Json<PolicyLevels> {
    Json(PolicyLevels {
        own: own.into(),
        locked: locked.into(),
        effective: own.and(locked).into(),
    })
}

/// Gets an organization's policy.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/orgs/{org}/policy", tag = "organization", operation_id = "orgGetRestrictions",
    params(("org" = String, Path)),
    responses((status = 200, body = PolicyLevels)),
)]
async fn show_organization(
    state: State<Arc<AppState>>,
    org: Org<Owners>,
) -> Result<Json<PolicyLevels>, ApiError> {
    Ok(levels(
        Level::Organization(&org.owner).load(&state.forge).await?,
    ))
}

/// Changes an organization's policy.
///
/// Gitea has no such route.
#[utoipa::path(
    patch, path = "/orgs/{org}/policy", tag = "organization", operation_id = "orgEditRestrictions",
    params(("org" = String, Path)),
    request_body = Restrictions,
    responses((status = 200, body = PolicyLevels)),
)]
async fn update_organization(
    state: State<Arc<AppState>>,
    org: Org<Owners>,
    Body(changes): Body<Restrictions>,
) -> Result<Json<PolicyLevels>, ApiError> {
    Level::Organization(&org.owner)
        .update(&state.forge, &changes)
        .await
        .map(levels)
}

/// Gets a repository's policy.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/policy", tag = "repository", operation_id = "repoGetRestrictions",
    params(("owner" = String, Path), ("repo" = String, Path)),
    responses((status = 200, body = PolicyLevels)),
)]
async fn show_repository(
    state: State<Arc<AppState>>,
    repo: Repo<Administer>,
) -> Result<Json<PolicyLevels>, ApiError> {
    Ok(levels(Level::Repository(&repo).load(&state.forge).await?))
}

/// Changes a repository's policy.
///
/// Gitea has no such route.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/policy", tag = "repository", operation_id = "repoEditRestrictions",
    params(("owner" = String, Path), ("repo" = String, Path)),
    request_body = Restrictions,
    responses((status = 200, body = PolicyLevels)),
)]
async fn update_repository(
    state: State<Arc<AppState>>,
    repo: Repo<Administer>,
    Body(changes): Body<Restrictions>,
) -> Result<Json<PolicyLevels>, ApiError> {
    Level::Repository(&repo)
        .update(&state.forge, &changes)
        .await
        .map(levels)
}
