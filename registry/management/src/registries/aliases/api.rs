//! The routes below `/api/v1/admin/registry-aliases`.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use registry_upstream::AddressAlias;
use serde::{Deserialize, Serialize};

use crate::registries::model::Registries;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(save, remove))
}

/// The registry that is served at `/repository/NAME` and at Artifactory's addresses of that name.
#[derive(Serialize, Deserialize, utoipa::ToSchema)]
struct RegistryAlias {
    #[serde(default)]
    #[schema(read_only)]
    name: String,
    /// `/api/packages/OWNER/TYPE` or `/api/registries/OWNER/NAME`, optionally with a directory.
    target: String,
}

fn describe(alias: AddressAlias) -> RegistryAlias {
    RegistryAlias {
        target: alias.target(),
        name: alias.name,
    }
}

/// List the aliases for addresses of Nexus and Artifactory
#[utoipa::path(
    get, path = "/admin/registry-aliases", operation_id = "listRegistryAliases", tag = "admin",
    params(PageQuery), responses((status = 200, body = [RegistryAlias])),
)]
async fn list(_: SiteAdmin, registries: Registries, paging: Paging) -> Result<Response, ApiError> {
    let page = registries
        .server
        .upstreams
        .address_aliases(paging.slice())
        .await?;
    Ok(paging.respond(
        &Vec::from_iter(page.items.into_iter().map(describe)),
        page.total,
    ))
}

/// Create or replace a registry alias
#[utoipa::path(
    put, path = "/admin/registry-aliases/{name}", operation_id = "setRegistryAlias", tag = "admin",
    params(("name" = String, Path, description = "The repository's name at the former server")),
    request_body = RegistryAlias, responses((status = 200, body = RegistryAlias)),
)]
async fn save(
    _: SiteAdmin,
    registries: Registries,
    Path(name): Path<String>,
    Body(alias): Body<RegistryAlias>,
) -> Result<Json<RegistryAlias>, ApiError> {
    Ok(Json(describe(
        registries.save_alias(&name, &alias.target).await?,
    )))
}

/// Delete a registry alias
#[utoipa::path(
    delete, path = "/admin/registry-aliases/{name}", operation_id = "deleteRegistryAlias", tag = "admin",
    params(("name" = String, Path, description = "The repository's name at the former server")),
    responses((status = 204)),
)]
async fn remove(
    _: SiteAdmin,
    registries: Registries,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    registries.delete_alias(&name).await?;
    Ok(StatusCode::NO_CONTENT)
}
