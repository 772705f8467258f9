//! Routes of a package's versions.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::Read;
use http::StatusCode;
use registry_core::Cascade;

use crate::api::model::{IdPath, NamePath, RegistryVersion, RegistryVersionDetail, VersionPath};
use crate::api::packages as by_name;
use crate::limits::VERSION_ITEMS;
use crate::packages::{CONTAINER, Packages};
use crate::pages::download_path;
use crate::versions::{Versions, files};

impl VersionPath {
    /// Reads the path as `{type}/versions/{name}`, which the router cannot tell from a version's:
    /// `versions` is a valid account name.
    fn as_package(&self, packages: &Packages) -> Option<NamePath> {
        packages.stored_type(&self.id).map(|package_type| NamePath {
            package_type: package_type.to_owned(),
            namespace: "versions".to_owned(),
            name: self.version.clone(),
        })
    }
}

/// List a package's versions
///
/// The highest in the type's order comes first. For an image it is the newest.
#[utoipa::path(
    get,
    path = "/registry/packages/{id}/versions",
    operation_id = "registryListVersions",
    tag = "package",
    params(IdPath, PageQuery),
    responses((status = 200, body = [RegistryVersion])),
)]
pub(super) async fn list(
    packages: Packages,
    Path(path): Path<IdPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let access = packages.open_by_id::<Read>(&path.id).await?;
    let page = Versions::read(&packages, &access)
        .await?
        .page(paging.slice())
        .await?;
    let (owner, package) = (access.owner(), access.package()?);
    let items = (page.items.into_iter())
        .map(|version| RegistryVersion::of(&packages, owner, package, version));
    Ok(paging.respond(&Vec::from_iter(items), page.total))
}

/// Get a version with its details, files and dependencies
#[utoipa::path(
    get,
    path = "/registry/packages/{id}/versions/{version}",
    operation_id = "registryGetVersion",
    tag = "package",
    params(VersionPath),
    responses((status = 200, body = RegistryVersionDetail)),
)]
pub(super) async fn get(
    packages: Packages,
    Path(path): Path<VersionPath>,
) -> Result<Response, ApiError> {
    if let Some(path) = path.as_package(&packages) {
        return Ok(Box::pin(by_name::get(packages, Path(path)))
            .await?
            .into_response());
    }
    let access = packages.open_by_id::<Read>(&path.id).await?;
    let (registry, owner, package) = (packages.registry(), access.owner(), access.package()?);
    let version = registry.version(&access, &path.version).await?;
    registry.complete_checksums(&version).await?;
    let mut files = files(registry, &version).await?;
    if package.package_type != CONTAINER {
        for file in &mut files.items {
            let path = download_path(owner, package, &version.name, &file.name);
            file.download_url = Some(packages.url(&path));
        }
    }
    let details = registry.details(&version).await?;
    let dependencies = registry.dependencies(&version, VERSION_ITEMS).await?.items;
    let body = RegistryVersionDetail {
        version: RegistryVersion::of(&packages, owner, package, version),
        details,
        files: files.items,
        file_count: files.total,
        dependencies,
    };
    Ok(Json(body).into_response())
}

/// Delete a version
///
/// It can be restored until its undelete window ends.
#[utoipa::path(
    delete,
    path = "/registry/packages/{id}/versions/{version}",
    operation_id = "registryDeleteVersion",
    tag = "package",
    params(VersionPath),
    responses((status = 204), (status = 409, description = "It is in use or immutable")),
)]
pub(super) async fn delete(
    packages: Packages,
    Path(path): Path<VersionPath>,
) -> Result<StatusCode, ApiError> {
    if let Some(path) = path.as_package(&packages) {
        return Box::pin(by_name::delete(packages, Path(path))).await;
    }
    let target = packages.open_by_id(&path.id).await?;
    packages
        .registry()
        .delete_version(target, &path.version, Cascade::Unused)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
