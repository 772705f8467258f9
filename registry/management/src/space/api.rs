//! Routes of the space that owners and packages take.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use frontend_core::permission::{Administer, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use platform_db::Page;
use registry_core::OwnerAccess;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::list::{Measured, Sorting, Space};
use super::reclaim::PurgeOptions;
use crate::packages::Packages;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list_owners))
        .routes(routes!(purge))
        .routes(routes!(get_owner))
        .routes(routes!(list_packages))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct OwnerPath {
    /// The owner's account name.
    owner: String,
}

#[derive(Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
struct TypeFilter {
    /// The package type or an alias of it.
    #[serde(rename = "type")]
    package_type: String,
}

/// The space that a package or an owner takes. Identical files count once.
#[derive(Serialize, ToSchema)]
struct RegistrySpace {
    /// The package's type; absent for an owner.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    package_type: Option<String>,
    name: String,
    /// The bytes of its live versions.
    size: u64,
    /// The part of `size` that no other package of the owner has or, in the list of owners, nothing else on the site.
    #[serde(skip_serializing_if = "Option::is_none")]
    unique_size: Option<u64>,
    /// The bytes that only its deleted versions have.
    deleted_size: u64,
    /// The last time that a client used one of its versions.
    #[schema(format = DateTime)]
    last_used_at: Option<String>,
    /// The time at which a job measured it; `null` if it was measured for this request.
    #[schema(format = DateTime)]
    measured_at: Option<String>,
}

impl RegistrySpace {
    fn new(space: Space, measured: Option<Timestamp>) -> Self {
        Self {
            package_type: Some(space.package_type).filter(|it| !it.is_empty()),
            name: space.name,
            size: space.size,
            unique_size: Some(space.unique_size),
            deleted_size: space.deleted_size,
            last_used_at: space.last_used.map(rfc3339),
            measured_at: measured.map(rfc3339),
        }
    }
}

/// A purge that was started.
#[derive(Serialize, ToSchema)]
struct RegistryPurge {
    /// The deleted packages that it covers.
    packages: u64,
    /// The deleted versions, tags and parts that it covers.
    versions: u64,
}

fn being_measured() -> Response {
    let body = json!({"message": "the packages are being measured; try again in a minute"});
    (StatusCode::ACCEPTED, Json(body)).into_response()
}

fn respond(paging: &Paging, list: Measured<Page<Space>>) -> Response {
    let Some((page, measured)) = list else {
        return being_measured();
    };
    let items = page.items.into_iter();
    let items = Vec::from_iter(items.map(|space| RegistrySpace::new(space, measured)));
    paging.respond(&items, page.total)
}

/// List the space that each owner's packages take
#[utoipa::path(
    get,
    path = "/registry/storage/owners",
    operation_id = "registryListOwnerSpace",
    tag = "package",
    params(Sorting, PageQuery),
    responses(
        (status = 200, body = [RegistrySpace]),
        (status = 202, description = "A job is measuring them for the first time"),
    ),
)]
async fn list_owners(
    _: SiteAdmin,
    packages: Packages,
    Query(sorting): Query<Sorting>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let list = packages.space_by_owner(sorting, paging.slice()).await?;
    Ok(respond(&paging, list))
}

/// Get the space that an owner's packages take together
#[utoipa::path(
    get,
    path = "/registry/space/{owner}",
    operation_id = "registryGetOwnerSpace",
    tag = "package",
    params(OwnerPath),
    responses(
        (status = 200, body = RegistrySpace),
        (status = 202, description = "A job is measuring them for the first time"),
    ),
)]
async fn get_owner(packages: Packages, Path(path): Path<OwnerPath>) -> Result<Response, ApiError> {
    let access: OwnerAccess<Write> = packages.open_owner(&path.owner).await?;
    let Some((space, measured)) = packages.space_of_owner(&access).await? else {
        return Ok(being_measured());
    };
    let body = RegistrySpace {
        unique_size: None,
        ..RegistrySpace::new(space, measured)
    };
    Ok(Json(body).into_response())
}

/// List the space that each package of an owner takes
#[utoipa::path(
    get,
    path = "/registry/space/{owner}/packages",
    operation_id = "registryListPackageSpace",
    tag = "package",
    params(OwnerPath, TypeFilter, Sorting, PageQuery),
    responses(
        (status = 200, body = [RegistrySpace]),
        (status = 202, description = "A job is measuring them for the first time"),
    ),
)]
async fn list_packages(
    packages: Packages,
    Path(path): Path<OwnerPath>,
    Query(filter): Query<TypeFilter>,
    Query(sorting): Query<Sorting>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let access = packages.open_owner(&path.owner).await?;
    let list = packages.space_by_package(&access, &filter.package_type, sorting, paging.slice());
    Ok(respond(&paging, list.await?))
}

/// Purge deleted packages and versions of an owner, and free their disk space
///
/// They cannot be restored afterwards. The response does not wait for the job `registry.reclaim`.
#[utoipa::path(
    post,
    path = "/registry/storage/owners/{owner}/purge",
    operation_id = "registryPurgeDeleted",
    tag = "package",
    params(OwnerPath),
    request_body = PurgeOptions,
    responses((status = 202, body = RegistryPurge)),
)]
async fn purge(
    _: SiteAdmin,
    service: Packages,
    Path(path): Path<OwnerPath>,
    Body(options): Body<PurgeOptions>,
) -> Result<(StatusCode, Json<RegistryPurge>), ApiError> {
    let access: OwnerAccess<Administer> = service.open_owner(&path.owner).await?;
    let selection = service.deletions(&access, &options)?;
    let (packages, versions) = service.registry().count_deleted(&selection).await?;
    service.reclaim(&access, selection).await?;
    let purge = RegistryPurge { packages, versions };
    Ok((StatusCode::ACCEPTED, Json(purge)))
}
