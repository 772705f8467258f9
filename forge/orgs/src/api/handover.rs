//! Transferring all repositories of a user.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::{Api, UserPath};
use crate::handover::{HandoverReport, transfer_all};

/// Options for transferring a user's repositories.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct HandoverOption {
    /// The name of a user or an organization.
    new_owner: String,
}

/// Transfers all repositories of a user, who may be disabled.
///
/// One request moves up to 500, and can be repeated. A token also needs `write:repository`. Gitea
/// has no such route.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/repos/transfer",
    tag = "admin",
    operation_id = "adminTransferUserRepos",
    params(UserPath),
    request_body = HandoverOption,
    responses((status = 200, body = HandoverReport)),
)]
pub(super) async fn transfer(
    api: Api,
    _: SiteAdmin,
    Path(path): Path<UserPath>,
    Body(body): Body<HandoverOption>,
) -> Result<Json<HandoverReport>, ApiError> {
    let found = api.state.forge.accounts.by_name_even_disabled(&path.name);
    let user = found.await?.ok_or_else(ApiError::not_found)?;
    let report = transfer_all(&api.state, &api.viewer, &user, &body.new_owner).await?;
    Ok(Json(report))
}
