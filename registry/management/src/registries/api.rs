//! The routes below `/api/v1/registry/registries`.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use domain::Viewer;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Administer, Read};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use http::request::Parts;
use registry_core::OwnerAccess;
use registry_protocol::PackageServer;
use serde::Deserialize;

use super::model::{Registries, RegistryModel, RegistryOptions};

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(show, edit, remove))
        .routes(routes!(clear_cache))
        .routes(routes!(set_default, unset_default))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct RegistryPath {
    /// The owner's account name.
    pub(super) owner: String,
    /// The registry's name.
    pub(super) name: String,
}

impl<S: Sync> FromRequestParts<S> for Registries {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        Ok(Self {
            server: parts
                .extensions
                .get::<Arc<PackageServer>>()
                .cloned()
                .ok_or_else(ApiError::not_found)?,
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

/// List an owner's remote and virtual registries
#[utoipa::path(
    get,
    path = "/registry/registries/{owner}",
    operation_id = "listRegistries",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), PageQuery),
    responses((status = 200, body = [RegistryModel])),
)]
async fn list(
    registries: Registries,
    access: OwnerAccess<Read>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (page, total) = paging.cut(registries.list(&access).await?);
    let is_administrator = registries.may_administer(&access.owner().name).await?;
    Ok(paging.respond(&registries.describe(&page, is_administrator).await?, total))
}

/// Create a remote or virtual registry
#[utoipa::path(
    post,
    path = "/registry/registries/{owner}",
    operation_id = "createRegistry",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = RegistryOptions,
    responses((status = 201, body = RegistryModel), (status = 409, description = "Its name is taken")),
)]
async fn create(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Body(options): Body<RegistryOptions>,
) -> Result<(StatusCode, Json<RegistryModel>), ApiError> {
    let named = registries.save(&access, None, options).await?;
    Ok((
        StatusCode::CREATED,
        Json(registries.describe_one(&named, true).await?),
    ))
}

/// Get a remote or virtual registry
#[utoipa::path(
    get,
    path = "/registry/registries/{owner}/{name}",
    operation_id = "getRegistry",
    tag = "package",
    params(RegistryPath),
    responses((status = 200, body = RegistryModel)),
)]
async fn show(
    registries: Registries,
    access: OwnerAccess<Read>,
    Path(path): Path<RegistryPath>,
) -> Result<Json<RegistryModel>, ApiError> {
    let named = registries.find(&access, &path.name).await?;
    let is_administrator = registries.may_administer(&named.owner).await?;
    Ok(Json(
        registries.describe_one(&named, is_administrator).await?,
    ))
}

/// Edit a remote or virtual registry
#[utoipa::path(
    patch,
    path = "/registry/registries/{owner}/{name}",
    operation_id = "editRegistry",
    tag = "package",
    params(RegistryPath),
    request_body = RegistryOptions,
    responses((status = 200, body = RegistryModel)),
)]
async fn edit(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    Body(options): Body<RegistryOptions>,
) -> Result<Json<RegistryModel>, ApiError> {
    let existing = registries.find(&access, &path.name).await?;
    let named = registries.save(&access, Some(&existing), options).await?;
    Ok(Json(registries.describe_one(&named, true).await?))
}

/// Delete a remote or virtual registry
#[utoipa::path(
    delete,
    path = "/registry/registries/{owner}/{name}",
    operation_id = "deleteRegistry",
    tag = "package",
    params(RegistryPath),
    responses((status = 204), (status = 409, description = "A virtual registry uses it")),
)]
async fn remove(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
) -> Result<StatusCode, ApiError> {
    registries
        .server
        .upstreams
        .delete(&access, &path.name)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Clear a remote's cache
#[utoipa::path(
    delete,
    path = "/registry/registries/{owner}/{name}/cache",
    operation_id = "clearRegistryCache",
    tag = "package",
    params(RegistryPath),
    responses((status = 202, description = "A job removes the content")),
)]
async fn clear_cache(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
) -> Result<StatusCode, ApiError> {
    registries.clear_cache(&access, &path.name).await?;
    Ok(StatusCode::ACCEPTED)
}

/// Make a registry the instance's default of its type
#[utoipa::path(
    put,
    path = "/registry/registries/{owner}/{name}/default",
    operation_id = "setDefaultRegistry",
    tag = "package",
    params(RegistryPath),
    responses((status = 204)),
)]
async fn set_default(
    _: SiteAdmin,
    registries: Registries,
    Path(path): Path<RegistryPath>,
) -> Result<StatusCode, ApiError> {
    registries
        .set_default(&path.owner, &path.name, true)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Stop using a registry as the instance's default
#[utoipa::path(
    delete,
    path = "/registry/registries/{owner}/{name}/default",
    operation_id = "unsetDefaultRegistry",
    tag = "package",
    params(RegistryPath),
    responses((status = 204)),
)]
async fn unset_default(
    _: SiteAdmin,
    registries: Registries,
    Path(path): Path<RegistryPath>,
) -> Result<StatusCode, ApiError> {
    registries
        .set_default(&path.owner, &path.name, false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
