//! The routes that promote a version, and list and delete its builds.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Write};
use frontend_core::time::rfc3339;
use http::{Extensions, StatusCode};
use registry_core::{Authorized, PackageKey};
use serde::{Deserialize, Serialize};

use super::Service;
use crate::promotion::{Promoted, Promotion};

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct VersionPath {
    /// A version or tag.
    version: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct BuildPath {
    /// A snapshot version.
    version: String,
    /// The name of one of its builds.
    build: String,
}

/// A build of a Maven snapshot.
#[derive(Serialize, utoipa::ToSchema)]
struct PackageBuild {
    /// Its timestamped version.
    name: String,
    /// The names of its files.
    files: Vec<String>,
    /// The bytes of its files.
    size: u64,
    /// The time of its last upload.
    published_at: String,
    /// Whether it has the newest file of a classifier and extension.
    current: bool,
}

/// Promote a version to another owner
#[utoipa::path(
    post,
    path = "/packages/{owner}/{type}/{name}/{version}/promote",
    operation_id = "promotePackageVersion",
    tag = "package",
    params(PackageKey, VersionPath),
    request_body = Promotion,
    responses(
        (status = 201, body = Promoted),
        (status = 200, body = Promoted, description = "The target already had it"),
        (status = 409, description = "It is yanked, or the target has other content or is more visible"),
    ),
)]
pub(super) async fn promote(
    Extension(service): Service,
    source: Authorized<Read>,
    Path(VersionPath { version }): Path<VersionPath>,
    extensions: Extensions,
    Body(promotion): Body<Promotion>,
) -> Result<(StatusCode, Json<Promoted>), ApiError> {
    let viewer = extensions.get().cloned().unwrap_or(Viewer::Anonymous);
    let promoted = Box::pin(service.promote(&viewer, &source, &version, &promotion)).await?;
    let status = match promoted.changed {
        true => StatusCode::CREATED,
        false => StatusCode::OK,
    };
    Ok((status, Json(promoted)))
}

/// List the builds of a Maven snapshot, newest first
#[utoipa::path(
    get,
    path = "/packages/{owner}/{type}/{name}/{version}/builds",
    operation_id = "listPackageBuilds",
    tag = "package",
    params(PackageKey, VersionPath, PageQuery),
    responses((status = 200, body = [PackageBuild])),
)]
pub(super) async fn list_builds(
    Extension(service): Service,
    access: Authorized<Read>,
    Path(VersionPath { version }): Path<VersionPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (builds, total) = paging.cut(service.builds_of(&access, &version).await?);
    let builds = builds.into_iter().map(|build| PackageBuild {
        name: build.name,
        files: build.files,
        size: build.size,
        published_at: rfc3339(build.published),
        current: build.is_current,
    });
    Ok(paging.respond(&Vec::from_iter(builds), total))
}

/// Delete a build of a Maven snapshot for good
#[utoipa::path(
    delete,
    path = "/packages/{owner}/{type}/{name}/{version}/builds/{build}",
    operation_id = "deletePackageBuild",
    tag = "package",
    params(PackageKey, BuildPath),
    responses((status = 204), (status = 409, description = "The version is immutable")),
)]
pub(super) async fn delete_build(
    Extension(service): Service,
    target: Authorized<Write>,
    Path(BuildPath { version, build }): Path<BuildPath>,
) -> Result<StatusCode, ApiError> {
    service.delete_build(target, &version, &build).await?;
    Ok(StatusCode::NO_CONTENT)
}
