use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use git_pack::Kind;
use git_services::Services;
use git_store::View;
use serde_json::{Map, Value};

use crate::content::resolve_or_default;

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
    let Some(revision) = resolve_or_default(&view, None) else {
        return Ok(Json(Map::new()));
    };
    let read = view.run(move |services| {
        let header = services.objects.header(&revision.tip)?;
        if header.is_none_or(|header| header.kind != Kind::Commit) {
            return Ok(Map::new());
        }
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
