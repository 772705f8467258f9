//! The REST routes of a remote's versions.

use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::Administer;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use registry_core::OwnerAccess;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Change;
use crate::registries::api::RegistryPath;
use crate::registries::model::Registries;

pub(in crate::registries) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list_cached, purge))
        .routes(routes!(list_denied, deny, allow))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct Filter {
    /// The start of the package's name.
    q: Option<String>,
    /// Whether to list only the versions that were removed upstream.
    removed: Option<bool>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct VersionQuery {
    /// The name of the package or image.
    package: String,
    /// The version, tag or digest.
    version: String,
}

/// A version to deny.
#[derive(Deserialize, ToSchema)]
struct DenyVersionOptions {
    /// The name of the package or image.
    package: String,
    /// The exact version, tag or digest.
    version: String,
    /// The text that clients get with the refusal.
    reason: Option<String>,
}

/// A version of which a remote has cached files.
#[derive(Serialize, ToSchema)]
struct RegistryCachedVersion {
    package: String,
    version: String,
    files: u64,
    bytes: u64,
    cached_at: String,
    /// The time at which the upstream was found to lack it; `null` if no removal has been noticed.
    removed_upstream_at: Option<String>,
}

/// A version that a remote refuses to serve.
#[derive(Serialize, ToSchema)]
struct RegistryDeniedVersion {
    package: String,
    version: String,
    reason: String,
    created_at: String,
}

/// List a remote's cached versions
#[utoipa::path(
    get,
    path = "/registry/registries/{owner}/{name}/versions",
    operation_id = "listRegistryVersions",
    tag = "package",
    params(RegistryPath, Filter, PageQuery),
    responses((status = 200, body = [RegistryCachedVersion])),
)]
async fn list_cached(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    Query(filter): Query<Filter>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let remote = registries.find_remote(&access, &path.name).await?;
    let filter = (
        filter.q.as_deref().unwrap_or_default(),
        filter.removed == Some(true),
    );
    let upstreams = &registries.server.upstreams;
    let (page, total) = upstreams
        .cached_versions(&remote, filter, paging.slice())
        .await?;
    let page = page.into_iter().map(|it| RegistryCachedVersion {
        package: it.name,
        version: it.version,
        files: it.files,
        bytes: it.bytes,
        cached_at: rfc3339(it.cached),
        removed_upstream_at: it.removed.map(rfc3339),
    });
    Ok(paging.respond(&Vec::from_iter(page), total))
}

/// Purge a version from a remote's cache
#[utoipa::path(
    delete,
    path = "/registry/registries/{owner}/{name}/versions",
    operation_id = "purgeRegistryVersion",
    tag = "package",
    params(RegistryPath, VersionQuery),
    responses((status = 204)),
)]
async fn purge(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    Query(query): Query<VersionQuery>,
) -> Result<StatusCode, ApiError> {
    let remote = registries.find_remote(&access, &path.name).await?;
    registries
        .change_version(&remote, (&query.package, &query.version), Change::Purge)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the versions that a remote denies
#[utoipa::path(
    get,
    path = "/registry/registries/{owner}/{name}/denied",
    operation_id = "listRegistryDeniedVersions",
    tag = "package",
    params(RegistryPath, PageQuery),
    responses((status = 200, body = [RegistryDeniedVersion])),
)]
async fn list_denied(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let remote = registries.find_remote(&access, &path.name).await?;
    let upstreams = &registries.server.upstreams;
    let (page, total) = paging.cut(upstreams.denied_versions(remote.id).await?);
    let page = page.into_iter().map(|it| RegistryDeniedVersion {
        package: it.name,
        version: it.version,
        reason: it.reason,
        created_at: rfc3339(it.created),
    });
    Ok(paging.respond(&Vec::from_iter(page), total))
}

/// Deny a version of a remote
#[utoipa::path(
    post,
    path = "/registry/registries/{owner}/{name}/denied",
    operation_id = "denyRegistryVersion",
    tag = "package",
    params(RegistryPath),
    request_body = DenyVersionOptions,
    responses((status = 204)),
)]
async fn deny(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    Body(options): Body<DenyVersionOptions>,
) -> Result<StatusCode, ApiError> {
    let remote = registries.find_remote(&access, &path.name).await?;
    let reason = options.reason.as_deref().unwrap_or_default();
    registries
        .change_version(
            &remote,
            (&options.package, &options.version),
            Change::Deny { reason },
        )
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Allow a denied version again
#[utoipa::path(
    delete,
    path = "/registry/registries/{owner}/{name}/denied",
    operation_id = "allowRegistryVersion",
    tag = "package",
    params(RegistryPath, VersionQuery),
    responses((status = 204)),
)]
async fn allow(
    registries: Registries,
    access: OwnerAccess<Administer>,
    Path(path): Path<RegistryPath>,
    Query(query): Query<VersionQuery>,
) -> Result<StatusCode, ApiError> {
    let remote = registries.find_remote(&access, &path.name).await?;
    registries
        .change_version(&remote, (&query.package, &query.version), Change::Allow)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
