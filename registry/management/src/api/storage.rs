//! Routes of the registry's storage, for site administrators.

use axum::{Extension, Json};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::storage::{Garbage, Storage, StorageStats};

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct CollectQuery {
    /// Only count what is due.
    dry_run: bool,
}

/// A request to collect garbage.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RegistryCollection {
    /// The work that was due at the time of the request.
    due: Garbage,
    /// The jobs that were started; none in a dry run.
    jobs: Vec<&'static str>,
}

/// Measure the storage that packages use
///
/// A large site is measured by a job, and `measured_at` says when.
#[utoipa::path(
    get,
    path = "/registry/storage/stats",
    operation_id = "registryGetStorageStats",
    tag = "package",
    responses((status = 200, body = StorageStats)),
)]
pub(super) async fn stats(
    _: SiteAdmin,
    Extension(storage): Extension<Storage>,
) -> Result<Json<StorageStats>, ApiError> {
    Ok(Json(storage.stats().await?))
}

/// Collect garbage now
///
/// The response does not wait for the jobs. Undelete windows and the blobs' grace period still apply.
#[utoipa::path(
    post,
    path = "/registry/storage/gc",
    operation_id = "registryCollectGarbage",
    tag = "package",
    params(CollectQuery),
    responses(
        (status = 200, body = RegistryCollection, description = "A dry run"),
        (status = 202, body = RegistryCollection, description = "The jobs were started"),
    ),
)]
pub(super) async fn collect(
    _: SiteAdmin,
    Extension(storage): Extension<Storage>,
    Query(query): Query<CollectQuery>,
) -> Result<(StatusCode, Json<RegistryCollection>), ApiError> {
    let due = storage.garbage().await?;
    let (status, jobs) = match query.dry_run {
        true => (StatusCode::OK, Vec::new()),
        false => (StatusCode::ACCEPTED, storage.collect().await?),
    };
    Ok((status, Json(RegistryCollection { due, jobs })))
}
