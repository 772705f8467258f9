use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::changes::{SyncKind, sync_fork};

/// Options for syncing a fork.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct MergeUpstreamRequest {
    /// The branch to update; by default the default branch.
    #[serde(default)]
    branch: String,
    /// Whether to fail instead of creating a merge commit.
    #[serde(default)]
    ff_only: bool,
}

/// The result of syncing a fork.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MergeUpstreamResponse {
    /// `fast-forward`, `merge` or `up-to-date`.
    merge_type: &'static str,
}

/// Syncs a fork's branch with the same branch of its parent repository.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/merge-upstream",
    tag = "repository",
    operation_id = "repoMergeUpstream",
    request_body = MergeUpstreamRequest,
    responses(
        (status = 200, body = MergeUpstreamResponse),
        (status = 409, description = "The branches conflict"),
    ),
)]
pub(crate) async fn merge_upstream(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    Body(body): Body<MergeUpstreamRequest>,
) -> Result<Json<MergeUpstreamResponse>, ApiError> {
    let writer = caller.writer(&state, repo);
    let merge_type = match sync_fork(&state, &writer, &body.branch, body.ff_only)
        .await?
        .kind
    {
        SyncKind::FastForward => "fast-forward",
        SyncKind::Merge => "merge",
        SyncKind::UpToDate => "up-to-date",
    };
    Ok(Json(MergeUpstreamResponse { merge_type }))
}
