//! Repository maintenance on demand. Gitea has no such route.

use std::sync::Arc;

use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Repo};
use git_store::{Extent, MaintenanceRequest};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

/// Options for a maintenance run.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct MaintenanceOption {
    #[serde(default)]
    extent: MaintenanceExtent,
}

/// The extent of a maintenance run. `geometric`, the default, combines small packs. `full` repacks
/// everything into one pack with bitmaps. `drop` also deletes unreachable objects permanently.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum MaintenanceExtent {
    #[default]
    Geometric,
    Full,
    Drop,
}

/// Queues a maintenance run on the frontend that receives the request.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/maintenance",
    tag = "repository",
    operation_id = "repoRequestMaintenance",
    request_body = MaintenanceOption,
    responses((status = 202), (status = 503, description = "The queue is full")),
)]
pub(super) async fn request(
    State(state): State<Arc<AppState>>,
    repo: Repo<Administer>,
    Body(body): Body<MaintenanceOption>,
) -> Result<StatusCode, ApiError> {
    let request = MaintenanceRequest {
        id: repo.storage,
        hash: repo.hash,
        extent: match body.extent {
            MaintenanceExtent::Geometric => Extent::Geometric,
            MaintenanceExtent::Full => Extent::Full,
            MaintenanceExtent::Drop => Extent::Drop,
        },
    };
    match state.git.request_maintenance(request) {
        true => Ok(StatusCode::ACCEPTED),
        false => Err(ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "too many repositories wait for maintenance; try again later",
        )),
    }
}
