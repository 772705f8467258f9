//! The REST routes below `/api/v1/packages`.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Administer, Read, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use registry_core::{Authorized, OwnerAccess, PackageKey, VersionId};
use serde::Deserialize;

use crate::gate::ImagePolicy;
use crate::inventory::{ImageVulnerability, Inventory};
use crate::packages::ImagePackage;
use crate::store::{ALL_PLATFORMS, INVENTORY, ImageScan, VULNERABILITIES};
use crate::{ImageScanner, Service, signatures};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(scans, request_scan))
        .routes(routes!(vulnerabilities))
        .routes(routes!(packages))
        .routes(routes!(policy, replace_policy))
        .routes(routes!(signatures::get, signatures::replace))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct VersionPath {
    /// A tag or digest.
    version: String,
}

impl ImageScanner {
    /// Finds the one scanned image that a tag or digest stands for.
    async fn scanned_image(
        &self,
        access: &Authorized<Read>,
        name: &str,
    ) -> Result<VersionId, ApiError> {
        let version = self.registry.version(access, name).await?;
        match &self
            .scans(version.target_id, false, ALL_PLATFORMS)
            .await?
            .items[..]
        {
            [scan] if scan.result.is_some() => Ok(scan.id),
            [] => Err(ApiError::new(
                StatusCode::NOT_FOUND,
                "this version is not a container image",
            )),
            [_] => Err(ApiError::new(
                StatusCode::CONFLICT,
                "the image has no finished scan",
            )),
            _ => Err(ApiError::invalid(
                "the index has several images; use the digest of one",
            )),
        }
    }
}

/// List the scan of an image, or the scans of an index's images
#[utoipa::path(
    get, path = "/packages/{owner}/{type}/{name}/{version}/scans",
    operation_id = "listImageScans", tag = "package", params(PackageKey, VersionPath, PageQuery),
    responses((status = 200, body = [ImageScan])),
)]
async fn scans(
    Extension(scanner): Service,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let version = scanner.registry.version(&access, &path.version).await?;
    let page = scanner.scans(version.target_id, access.may_write(), paging.slice());
    let page = page.await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Scan an image, or the images of an index, again
#[utoipa::path(
    post, path = "/packages/{owner}/{type}/{name}/{version}/scans",
    operation_id = "requestImageScan", tag = "package", params(PackageKey, VersionPath),
    responses((status = 202, description = "The scan is queued")),
)]
async fn request_scan(
    Extension(scanner): Service,
    access: Authorized<Write>,
    Path(path): Path<VersionPath>,
) -> Result<StatusCode, ApiError> {
    let version = scanner.registry.version(&access, &path.version).await?;
    scanner.request_scan(&access, &version).await?;
    Ok(StatusCode::ACCEPTED)
}

/// List the vulnerabilities of an image, the most severe first
#[utoipa::path(
    get, path = "/packages/{owner}/{type}/{name}/{version}/vulnerabilities",
    operation_id = "listImageVulnerabilities", tag = "package", params(PackageKey, VersionPath, PageQuery),
    responses((status = 200, body = [ImageVulnerability])),
)]
async fn vulnerabilities(
    Extension(scanner): Service,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let id = scanner.scanned_image(&access, &path.version).await?;
    let (items, total) =
        paging.cut::<ImageVulnerability>(scanner.document(id, VULNERABILITIES).await?);
    Ok(paging.respond(&items, total))
}

/// List the packages that are installed in an image
#[utoipa::path(
    get, path = "/packages/{owner}/{type}/{name}/{version}/inventory",
    operation_id = "listImagePackages", tag = "package", params(PackageKey, VersionPath, PageQuery),
    responses((status = 200, body = [ImagePackage])),
)]
async fn packages(
    Extension(scanner): Service,
    access: Authorized<Read>,
    Path(path): Path<VersionPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let id = scanner.scanned_image(&access, &path.version).await?;
    let (items, total) = paging.cut(scanner.document::<Inventory>(id, INVENTORY).await?.packages);
    Ok(paging.respond(&items, total))
}

/// Get the rules by which pulls of an owner's images are refused
#[utoipa::path(
    get, path = "/packages/{owner}/-/image-policy", operation_id = "getImagePolicy", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    responses((status = 200, body = ImagePolicy)),
)]
async fn policy(
    Extension(scanner): Service,
    access: OwnerAccess<Administer>,
) -> Result<Json<ImagePolicy>, ApiError> {
    Ok(Json(scanner.policy(&access.owner().name).await?))
}

/// Replace the rules by which pulls of an owner's images are refused
#[utoipa::path(
    put, path = "/packages/{owner}/-/image-policy", operation_id = "replaceImagePolicy", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = ImagePolicy, responses((status = 200, body = ImagePolicy)),
)]
async fn replace_policy(
    Extension(scanner): Service,
    access: OwnerAccess<Administer>,
    Body(mut policy): Body<ImagePolicy>,
) -> Result<Json<ImagePolicy>, ApiError> {
    scanner.save_policy(&access, &mut policy).await?;
    Ok(Json(policy))
}
