//! Maintenance of a repository, asked for now. A route of ours: Gitea has none.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use domain::{Action, Viewer};
use http::StatusCode;
use serde::Deserialize;

use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, lookup};
use git_store::{Extent, MaintenanceRequest};

/// How much to do: `geometric` (by default) makes few packs of many, `full` one pack of all, with
/// bitmaps, and `drop` also drops what no reference reaches, for good.
#[derive(Debug, Deserialize)]
pub(super) struct Maintain {
    #[serde(default)]
    extent: Asked,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Asked {
    #[default]
    Geometric,
    Full,
    Drop,
}

/// `POST /repos/{owner}/{name}/maintenance`: in its turn, by this frontend. Whoever administers the
/// repository may.
pub(super) async fn ask(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<Maintain>,
) -> Result<StatusCode, ApiError> {
    let row = lookup::repository(&state, &viewer, Action::Administer, &owner, &name).await?;
    let wish = MaintenanceRequest {
        id: row.storage,
        hash: row.hash,
        extent: match asked.extent {
            Asked::Geometric => Extent::Geometric,
            Asked::Full => Extent::Full,
            Asked::Drop => Extent::Drop,
        },
    };
    match state.git.request_maintenance(wish) {
        true => Ok(StatusCode::ACCEPTED),
        false => Err(ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "too many repositories wait for maintenance; try again later",
        )),
    }
}
