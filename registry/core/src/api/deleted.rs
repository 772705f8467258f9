//! Routes that list, restore and purge deleted packages and versions.

use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Administer, Write};
use http::StatusCode;

use crate::api::extract::{Api, DeletedPath, OwnerPath, VersionPath};
use crate::api::model::{DeletedPackage, PackageVersion};
use crate::{Authorized, OwnerAccess, PackageId, PackageKey};

/// List an owner's deleted packages
#[utoipa::path(
    get,
    path = "/packages/{owner}/-/deleted",
    operation_id = "listDeletedPackages",
    tag = "package",
    params(OwnerPath, PageQuery),
    responses((status = 200, body = [DeletedPackage])),
)]
pub(super) async fn packages(
    api: Api,
    access: OwnerAccess<Write>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = api
        .registry
        .deleted_packages(&access, paging.slice())
        .await?;
    let items: Vec<_> = page.items.into_iter().map(DeletedPackage::from).collect();
    Ok(paging.respond(&items, page.total))
}

/// Restore a deleted package
#[utoipa::path(
    post,
    path = "/packages/{owner}/-/deleted/{id}/restore",
    operation_id = "restorePackage",
    tag = "package",
    params(OwnerPath, DeletedPath),
    responses((status = 204), (status = 409, description = "Its name is taken")),
)]
pub(super) async fn restore_package(
    api: Api,
    access: OwnerAccess<Write>,
    Path(path): Path<DeletedPath>,
) -> Result<StatusCode, ApiError> {
    api.registry
        .restore_package(&access, PackageId(path.id))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Purge a deleted package now
#[utoipa::path(
    delete,
    path = "/packages/{owner}/-/deleted/{id}",
    operation_id = "purgePackage",
    tag = "package",
    params(OwnerPath, DeletedPath),
    responses((status = 204)),
)]
pub(super) async fn purge_package(
    api: Api,
    access: OwnerAccess<Administer>,
    Path(path): Path<DeletedPath>,
) -> Result<StatusCode, ApiError> {
    api.registry
        .purge_package(&access, PackageId(path.id))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List a package's deleted versions
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/-/deleted",
    operation_id = "listDeletedPackageVersions",
    tag = "package",
    params(PackageKey, PageQuery),
    responses((status = 200, body = [PackageVersion])),
)]
pub(super) async fn versions(
    api: Api,
    access: Authorized<Write>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = api
        .registry
        .deleted_versions(&access, paging.slice())
        .await?;
    Ok(paging.respond(&api.describe(&access, page.items).await?, page.total))
}

/// Restore a deleted version
#[utoipa::path(
    post,
    path = "/packages/{owner}/{type}/{name}/-/deleted/{version}/restore",
    operation_id = "restorePackageVersion",
    tag = "package",
    params(PackageKey, VersionPath),
    responses((status = 204)),
)]
pub(super) async fn restore_version(
    api: Api,
    target: Authorized<Write>,
    Path(path): Path<VersionPath>,
) -> Result<StatusCode, ApiError> {
    api.registry.restore_version(&target, &path.version).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Purge a deleted version now
#[utoipa::path(
    delete,
    path = "/packages/{owner}/{type}/{name}/-/deleted/{version}",
    operation_id = "purgePackageVersion",
    tag = "package",
    params(PackageKey, VersionPath),
    responses((status = 204)),
)]
pub(super) async fn purge_version(
    api: Api,
    target: Authorized<Administer>,
    Path(path): Path<VersionPath>,
) -> Result<StatusCode, ApiError> {
    api.registry.purge_version(&target, &path.version).await?;
    Ok(StatusCode::NO_CONTENT)
}
