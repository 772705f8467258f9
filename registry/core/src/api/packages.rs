//! Routes of an owner's packages and of one package.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Administer, Read, Write};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::{Api, OwnerPath, RepositoryPath};
use crate::api::model::{PackageSettings, PackageVersion};
use crate::{
    Authorized, Listing, OwnerAccess, PackageFilter, PackageKey, RegistryError, TagPatterns,
    VisibilitySetting,
};

/// Changes to a package's settings. Absent fields stay as they are.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EditPackageSettings {
    visibility: Option<VisibilitySetting>,
    /// Replaces all patterns of immutable tags or versions. `*` matches any text.
    immutable_tags: Option<Vec<String>>,
}

/// List the versions of all packages of an owner
#[utoipa::path(
    get,
    path = "/packages/{owner}",
    operation_id = "listPackages",
    tag = "package",
    params(OwnerPath, PackageFilter, PageQuery),
    responses((status = 200, body = [PackageVersion])),
)]
pub(super) async fn list(
    api: Api,
    access: OwnerAccess<Read>,
    Query(filter): Query<PackageFilter>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (page, packages) = api
        .registry
        .versions_of_owner(&access, &filter, paging.slice())
        .await?;
    let items = api
        .describe_all(&access.owner, &packages, page.items)
        .await?;
    Ok(paging.respond(&items, page.total))
}

/// List the versions of a package
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}",
    operation_id = "listPackageVersions",
    tag = "package",
    params(PackageKey, PageQuery),
    responses((status = 200, body = [PackageVersion])),
)]
pub(super) async fn versions(
    api: Api,
    access: Authorized<Read>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = api
        .registry
        .versions(&access, Listing::All, paging.slice())
        .await?;
    Ok(paging.respond(&api.describe(&access, page.items).await?, page.total))
}

/// Delete a package with all its versions
#[utoipa::path(
    delete,
    path = "/packages/{owner}/{type}/{name}",
    operation_id = "deletePackage",
    tag = "package",
    params(PackageKey),
    responses((status = 204), (status = 409, description = "It has immutable-tag rules")),
)]
pub(super) async fn delete(api: Api, target: Authorized<Write>) -> Result<StatusCode, ApiError> {
    api.registry.delete_package(&target).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get the version that was published last and is not yanked
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/-/latest",
    operation_id = "getLatestPackageVersion",
    tag = "package",
    params(PackageKey),
    responses((status = 200, body = PackageVersion)),
)]
pub(super) async fn latest(
    api: Api,
    access: Authorized<Read>,
) -> Result<Json<PackageVersion>, ApiError> {
    let version = api.registry.latest_version(&access).await?;
    let version = version.ok_or(RegistryError::VersionNotFound)?;
    Ok(Json(api.describe_one(&access, version).await?))
}

/// Link a package to a repository
#[utoipa::path(
    post,
    path = "/packages/{owner}/{type}/{name}/-/link/{repo_name}",
    operation_id = "linkPackage",
    tag = "package",
    params(PackageKey, RepositoryPath),
    responses((status = 201)),
)]
pub(super) async fn link(
    api: Api,
    target: Authorized<Write>,
    Path(path): Path<RepositoryPath>,
) -> Result<StatusCode, ApiError> {
    api.registry.link(&target, Some(&path.repo_name)).await?;
    Ok(StatusCode::CREATED)
}

/// Unlink a package from its repository
#[utoipa::path(
    post,
    path = "/packages/{owner}/{type}/{name}/-/unlink",
    operation_id = "unlinkPackage",
    tag = "package",
    params(PackageKey),
    responses((status = 201)),
)]
pub(super) async fn unlink(api: Api, target: Authorized<Write>) -> Result<StatusCode, ApiError> {
    api.registry.link(&target, None).await?;
    Ok(StatusCode::CREATED)
}

/// Get a package's visibility and immutable-tag rules
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/-/settings",
    operation_id = "getPackageSettings",
    tag = "package",
    params(PackageKey),
    responses((status = 200, body = PackageSettings)),
)]
pub(super) async fn settings(access: Authorized<Read>) -> Result<Json<PackageSettings>, ApiError> {
    Ok(Json(access.package()?.into()))
}

/// Change a package's visibility or immutable-tag rules
#[utoipa::path(
    patch,
    path = "/packages/{owner}/{type}/{name}/-/settings",
    operation_id = "editPackageSettings",
    tag = "package",
    params(PackageKey),
    request_body = EditPackageSettings,
    responses((status = 200, body = PackageSettings)),
)]
pub(super) async fn edit_settings(
    api: Api,
    target: Authorized<Administer>,
    Body(edit): Body<EditPackageSettings>,
) -> Result<Json<PackageSettings>, ApiError> {
    let patterns = edit
        .immutable_tags
        .map(|patterns| TagPatterns::new(patterns.iter().map(String::as_str)));
    let changed = api
        .registry
        .configure(&target, edit.visibility, patterns.transpose()?.as_ref())
        .await?;
    Ok(Json((&changed).into()))
}
