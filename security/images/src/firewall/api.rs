//! The REST routes of a remote's firewall.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::Administer;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use registry_core::OwnerAccess;
use serde::Deserialize;

use super::Firewall;
use super::policy::FirewallPolicy;
use super::violations::FirewallViolation;

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(policy, replace_policy))
        .routes(routes!(violations))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct RemotePath {
    /// The owner's account name.
    pub(super) owner: String,
    /// The remote's name.
    pub(super) name: String,
}

/// Get the rules by which a remote refuses versions of its upstream
#[utoipa::path(
    get, path = "/registry/registries/{owner}/{name}/firewall", operation_id = "getFirewallPolicy",
    tag = "package", params(RemotePath), responses((status = 200, body = FirewallPolicy)),
)]
async fn policy(
    Extension(firewall): Extension<Firewall>,
    access: OwnerAccess<Administer>,
    Path(path): Path<RemotePath>,
) -> Result<Json<FirewallPolicy>, ApiError> {
    let remote = firewall.registry(&access, &path.name).await?;
    Ok(Json(firewall.stored_policy(remote.id).await?))
}

/// Replace the rules by which a remote refuses versions of its upstream
#[utoipa::path(
    put, path = "/registry/registries/{owner}/{name}/firewall", operation_id = "replaceFirewallPolicy",
    tag = "package", params(RemotePath), request_body = FirewallPolicy,
    responses((status = 200, body = FirewallPolicy)),
)]
async fn replace_policy(
    Extension(firewall): Extension<Firewall>,
    access: OwnerAccess<Administer>,
    Path(path): Path<RemotePath>,
    Body(policy): Body<FirewallPolicy>,
) -> Result<Json<FirewallPolicy>, ApiError> {
    let remote = firewall.registry(&access, &path.name).await?;
    firewall.save_policy(&remote, &policy).await?;
    Ok(Json(policy))
}

/// List the requested versions that broke a remote's rules, the latest first
#[utoipa::path(
    get, path = "/registry/registries/{owner}/{name}/firewall/violations",
    operation_id = "listFirewallViolations", tag = "package", params(RemotePath, PageQuery),
    responses((status = 200, body = [FirewallViolation])),
)]
async fn violations(
    Extension(firewall): Extension<Firewall>,
    access: OwnerAccess<Administer>,
    Path(path): Path<RemotePath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let remote = firewall.registry(&access, &path.name).await?;
    let page = firewall.violations(remote.id, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}
