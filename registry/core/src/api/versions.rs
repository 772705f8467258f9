//! Routes of one version.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Write};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::{Api, VersionPath};
use crate::api::model::PackageVersion;
use crate::version::PackageFile;
use crate::{Authorized, Cascade, Dependency, PackageKey, VersionState};

/// A new state for a version.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SetPackageState {
    state: VersionState,
    /// Shown to clients that download a deprecated or yanked version.
    #[serde(default)]
    reason: String,
}

/// Get a version of a package
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/{version}",
    operation_id = "getPackage",
    tag = "package",
    params(PackageKey, VersionPath),
    responses((status = 200, body = PackageVersion)),
)]
pub(super) async fn get(
    api: Api,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
) -> Result<Json<PackageVersion>, ApiError> {
    let version = api.registry.version(&access, &path.version).await?;
    Ok(Json(api.describe_one(&access, version).await?))
}

/// Delete a version or tag, with the content that nothing else needs
#[utoipa::path(
    delete,
    path = "/packages/{owner}/{type}/{name}/{version}",
    operation_id = "deletePackageVersion",
    tag = "package",
    params(PackageKey, VersionPath),
    responses((status = 204), (status = 409, description = "It is in use or immutable")),
)]
pub(super) async fn delete(
    api: Api,
    target: Authorized<Write>,
    Path(path): Path<VersionPath>,
) -> Result<StatusCode, ApiError> {
    api.registry
        .delete_version(target, &path.version, Cascade::Unused)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List all files of a version
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/{version}/files",
    operation_id = "listPackageFiles",
    tag = "package",
    params(PackageKey, VersionPath),
    responses((status = 200, body = [PackageFile])),
)]
pub(super) async fn files(
    api: Api,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
) -> Result<Json<Vec<PackageFile>>, ApiError> {
    let version = api.registry.version(&access, &path.version).await?;
    Ok(Json(api.registry.files(&version).await?))
}

/// List the dependencies of a version
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/{version}/dependencies",
    operation_id = "listPackageDependencies",
    tag = "package",
    params(PackageKey, VersionPath, PageQuery),
    responses((status = 200, body = [Dependency])),
)]
pub(super) async fn dependencies(
    api: Api,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let version = api.registry.version(&access, &path.version).await?;
    let page = api.registry.dependencies(&version, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Mark a version as active, deprecated or yanked
#[utoipa::path(
    put,
    path = "/packages/{owner}/{type}/{name}/{version}/state",
    operation_id = "setPackageState",
    tag = "package",
    params(PackageKey, VersionPath),
    request_body = SetPackageState,
    responses((status = 204)),
)]
pub(super) async fn set_state(
    api: Api,
    target: Authorized<Write>,
    Path(path): Path<VersionPath>,
    Body(new): Body<SetPackageState>,
) -> Result<StatusCode, ApiError> {
    api.registry
        .set_state(&target, &path.version, new.state, &new.reason)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
