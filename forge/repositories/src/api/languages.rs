use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_content::{Expected, Revision, RevisionError};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use git_services::Services;
use git_store::View;
use serde_json::{Map, Value};

/// Gets the number of bytes in each language on the default branch.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/languages",
    tag = "repository",
    operation_id = "repoGetLanguages",
    responses((status = 200, body = HashMap<String, u64>)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    repo: Repo<Read>,
) -> Result<Json<Map<String, Value>>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let revision = match Revision::resolve(&view, "HEAD", Expected::Commit).await {
        Err(RevisionError::NotFound(_)) => return Ok(Json(Map::new())),
        resolved => resolved?,
    };
    let read = view.run(move |services| {
        let Some(commit) = services.objects.commit(&revision.tip)? else {
            return Ok(Map::new());
        };
        let sizes = services.languages(&commit.tree)?;
        let sizes = sizes.iter();
        Ok(sizes
            .map(|size| (size.language.clone(), size.bytes.into()))
            .collect())
    });
    Ok(Json(read.await?))
}
