use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::allow_lists::AllowList;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, routes};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ManagedList;

/// The networks from which an organization may be used.
#[derive(Serialize, ToSchema)]
struct IpAllowList {
    /// Addresses and CIDR networks. An empty list restricts nothing.
    networks: Vec<String>,
    /// The caller's address as the server sees it.
    client_address: String,
}

/// A new IP allow list.
#[derive(Deserialize, ToSchema)]
struct SetIpAllowListOption {
    /// Addresses and CIDR networks, which must include the caller's address. An empty list restricts nothing.
    networks: Vec<String>,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new().routes(routes!(show, replace))
}

fn model(managed: &ManagedList, list: &AllowList) -> Json<IpAllowList> {
    Json(IpAllowList {
        networks: list.entries(),
        client_address: managed.address.to_string(),
    })
}

/// Gets an organization's IP allow list.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/orgs/{org}/ip_allow_list", tag = "organization", operation_id = "orgGetIpAllowList",
    params(("org" = String, Path)),
    responses((status = 200, body = IpAllowList)),
)]
async fn show(
    state: State<Arc<AppState>>,
    managed: ManagedList,
) -> Result<Json<IpAllowList>, ApiError> {
    let list = state
        .forge
        .allow_lists
        .get(managed.organization.owner.id)
        .await?;
    Ok(model(&managed, &list))
}

/// Replaces an organization's IP allow list.
///
/// Gitea has no such route.
#[utoipa::path(
    put, path = "/orgs/{org}/ip_allow_list", tag = "organization", operation_id = "orgSetIpAllowList",
    params(("org" = String, Path)),
    request_body = SetIpAllowListOption,
    responses((status = 200, body = IpAllowList)),
)]
async fn replace(
    state: State<Arc<AppState>>,
    managed: ManagedList,
    Body(option): Body<SetIpAllowListOption>,
) -> Result<Json<IpAllowList>, ApiError> {
    let list = AllowList::parse(option.networks.iter().map(String::as_str))?;
    managed.save(&state.forge, &list).await?;
    Ok(model(&managed, &list))
}
