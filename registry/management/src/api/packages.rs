//! Routes of all packages and of one package.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::Read;
use frontend_core::time::rfc3339;
use http::StatusCode;
use platform_db::{Page, Slice};
use registry_core::pages::RecentDownloads;
use registry_core::{Package, RegistryError};
use serde::Deserialize;

use crate::api::model::{
    DailyDownloads, IdPath, NamePath, RegistryPackage, RegistryPackageDetail, RegistryPackageStats,
};
use crate::packages::{Filter, Order, Packages};
use crate::versions::Versions;

/// The request for another order, which these lists do not have.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SortQuery {
    sort: String,
}

impl SortQuery {
    fn refuse(&self) -> Result<(), RegistryError> {
        match self.sort.is_empty() {
            true => Ok(()),
            false => Err(RegistryError::Invalid {
                field: "sort",
                rule: "this list has a fixed order; /registry/space/{owner}/packages sorts by size, last use or name",
            }),
        }
    }
}

fn respond(packages: &Packages, paging: &Paging, page: &Page<Package>) -> Response {
    let items = page
        .items
        .iter()
        .map(|package| RegistryPackage::of(packages, package));
    paging.respond(&Vec::from_iter(items), page.total)
}

/// Search packages
///
/// An exact name comes first, then the most downloaded.
#[utoipa::path(
    get,
    path = "/registry/search",
    operation_id = "registrySearch",
    tag = "package",
    params(Filter, PageQuery),
    responses((status = 200, body = [RegistryPackage])),
)]
pub(super) async fn search(
    packages: Packages,
    Query(filter): Query<Filter>,
    Query(sort): Query<SortQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    sort.refuse()?;
    let page = packages
        .search(&filter, Order::BestMatch, paging.slice())
        .await?;
    Ok(respond(&packages, &paging, &page))
}

/// List the packages of all owners, most recently published first
#[utoipa::path(
    get,
    path = "/registry/packages",
    operation_id = "registryListPackages",
    tag = "package",
    params(Filter, PageQuery),
    responses((status = 200, body = [RegistryPackage])),
)]
pub(super) async fn list(
    packages: Packages,
    Query(filter): Query<Filter>,
    Query(sort): Query<SortQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    sort.refuse()?;
    let page = packages
        .search(&filter, Order::LastPublished, paging.slice())
        .await?;
    Ok(respond(&packages, &paging, &page))
}

/// Get a package by its name
#[utoipa::path(
    get,
    path = "/registry/packages/{type}/{namespace}/{*name}",
    operation_id = "registryGetPackage",
    tag = "package",
    params(NamePath),
    responses((status = 200, body = RegistryPackageDetail)),
)]
pub(super) async fn get(
    packages: Packages,
    Path(path): Path<NamePath>,
) -> Result<Json<RegistryPackageDetail>, ApiError> {
    let key = packages
        .scoped_key(&path.namespace, &path.package_type, &path.name)
        .await?;
    let access = packages.open::<Read>(key).await?;
    let (package, versions) = (access.package()?, Versions::read(&packages, &access).await?);
    let latest = versions.latest().await?;
    let repository = packages
        .registry()
        .repository(&packages.viewer, package)
        .await?;
    Ok(Json(RegistryPackageDetail {
        package: RegistryPackage::of(&packages, package),
        latest_version: latest.map(|version| version.name),
        aliases: versions
            .index
            .map(|index| index.package.aliases.clone())
            .unwrap_or_default(),
        repository: repository.map(|repository| repository.full_name()),
    }))
}

/// Delete a package by its name, with all its versions
#[utoipa::path(
    delete,
    path = "/registry/packages/{type}/{namespace}/{*name}",
    operation_id = "registryDeletePackage",
    tag = "package",
    params(NamePath),
    responses((status = 204), (status = 409, description = "It has immutability rules")),
)]
pub(super) async fn delete(
    packages: Packages,
    Path(path): Path<NamePath>,
) -> Result<StatusCode, ApiError> {
    let key = packages
        .scoped_key(&path.namespace, &path.package_type, &path.name)
        .await?;
    let target = packages.open(key).await?;
    packages.registry().delete_package(&target).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get a package's downloads, dependents and latest version
#[utoipa::path(
    get,
    path = "/registry/packages/{id}/stats",
    operation_id = "registryGetPackageStats",
    tag = "package",
    params(IdPath),
    responses((status = 200, body = RegistryPackageStats)),
)]
pub(super) async fn stats(
    packages: Packages,
    Path(path): Path<IdPath>,
) -> Result<Json<RegistryPackageStats>, ApiError> {
    let access = packages.open_by_id::<Read>(&path.id).await?;
    let package = access.package()?;
    let latest = Versions::read(&packages, &access).await?.latest().await?;
    let recent = RecentDownloads::read(packages.registry(), &access).await?;
    let dependents = packages
        .dependents(
            package,
            Slice {
                limit: 1,
                offset: 0,
            },
        )
        .await?;
    Ok(Json(RegistryPackageStats {
        downloads_total: package.downloads,
        downloads_last_30d: recent.total(),
        dependents: dependents.total,
        published_at: latest.as_ref().map(|version| rfc3339(version.created)),
        latest_version: latest.map(|version| version.name),
        downloads_per_day: (recent.days.into_iter())
            .map(|(date, downloads)| DailyDownloads { date, downloads })
            .collect(),
    }))
}

/// List the packages whose last published version depends on a package
#[utoipa::path(
    get,
    path = "/registry/packages/{id}/dependents",
    operation_id = "registryListDependents",
    tag = "package",
    params(IdPath, PageQuery),
    responses((status = 200, body = [RegistryPackage])),
)]
pub(super) async fn dependents(
    packages: Packages,
    Path(path): Path<IdPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let access = packages.open_by_id::<Read>(&path.id).await?;
    let page = packages
        .dependents(access.package()?, paging.slice())
        .await?;
    Ok(respond(&packages, &paging, &page))
}
