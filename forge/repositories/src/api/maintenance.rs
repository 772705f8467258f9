//! Repository maintenance on demand. Gitea has no such route.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use domain::{Failure, Repository};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Repo};
use frontend_core::request::BaseUrl;
use git_store::{Extent, MaintenanceRequest, View};
use http::{StatusCode, header};
use serde::Deserialize;
use utoipa::ToSchema;

/// Options for a maintenance run.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct MaintenanceOption {
    #[serde(default)]
    extent: MaintenanceExtent,
    /// Whether the run is for the wiki instead of the code.
    #[serde(default)]
    wiki: bool,
}

/// The extent of a maintenance run. `geometric`, the default, combines small packs. `full` repacks
/// everything into one pack with bitmaps. `drop` purges everything that no ref reaches.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum MaintenanceExtent {
    #[default]
    Geometric,
    Full,
    Drop,
}

/// Queues a maintenance run on the frontend that receives the request.
///
/// `drop` starts a purge instead. The `Location` header is the address of its status.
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
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Body(body): Body<MaintenanceOption>,
) -> Result<Response, ApiError> {
    let subject = match body.wiki {
        true => repo.wiki(),
        false => Repository::clone(&repo),
    };
    if body.wiki {
        let failure = View::open(&state.git, &subject).await.err();
        if failure.is_some_and(|error| error.failure() == Failure::NotFound) {
            let message = "the repository has no wiki";
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        }
    }
    let extent = match body.extent {
        MaintenanceExtent::Geometric => Extent::Geometric,
        MaintenanceExtent::Full => Extent::Full,
        MaintenanceExtent::Drop => {
            let purges = state.purges.get().ok_or_else(ApiError::not_found)?;
            let (id, name) = (purges.start(&subject).await?, repo.full_name());
            let location = format!("{}/api/v1/repos/{name}/purges/{id}", base.as_str());
            return Ok((StatusCode::ACCEPTED, [(header::LOCATION, location)]).into_response());
        }
    };
    let request = MaintenanceRequest {
        id: subject.storage,
        hash: subject.hash,
        extent,
    };
    match state.git.request_maintenance(request) {
        true => Ok(StatusCode::ACCEPTED.into_response()),
        false => Err(ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "too many repositories wait for maintenance; try again later",
        )),
    }
}
