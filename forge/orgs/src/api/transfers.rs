//! Transferring a repository to another owner.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use domain::TeamId;
use domain::permissions::{Reason, Rights};
use domain::repositories::PendingTransfer;
use domain::tokens::{Category, Level};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::signed_in;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::{Repository, describe};
use frontend_core::permission::{AnyUnit, Own, Read, Repo};
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::Api;
use crate::transfer::{self, Offer, Started};

/// Options for transferring a repository.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct TransferRepoOption {
    /// The name of a user or an organization.
    new_owner: String,
    /// Teams of the new owner that get the repository. Only for an immediate transfer.
    #[serde(default)]
    team_ids: Vec<i64>,
}

/// A transfer that waits for its recipient.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct PendingRepoTransfer {
    /// The repository's present `owner/name`.
    repository: String,
    /// The name of the user or organization to which it is offered.
    new_owner: String,
    created_at: String,
}

impl From<PendingTransfer> for PendingRepoTransfer {
    fn from(pending: PendingTransfer) -> Self {
        Self {
            repository: pending.full_name,
            new_owner: pending.recipient,
            created_at: rfc3339(pending.created),
        }
    }
}

impl Api {
    async fn repository_model(
        &self,
        repository: &domain::Repository,
    ) -> Result<Json<Repository>, ApiError> {
        Ok(Json(
            describe(&self.state, repository, &self.viewer, &self.base).await?,
        ))
    }
}

/// Transfers a repository.
///
/// It moves at once if the caller may create repositories for the new owner. Otherwise the new owner
/// has to accept it.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/transfer",
    tag = "repository",
    operation_id = "repoTransfer",
    request_body = TransferRepoOption,
    responses(
        (status = 202, body = Repository, description = "It has moved"),
        (status = 201, body = Repository, description = "The transfer is pending"),
        (status = 409, description = "Another transfer is pending"),
    ),
)]
pub(super) async fn start(
    api: Api,
    repo: Repo<Own>,
    Body(body): Body<TransferRepoOption>,
) -> Result<(StatusCode, Json<Repository>), ApiError> {
    let teams: Vec<_> = body.team_ids.into_iter().map(TeamId).collect();
    match transfer::start(&api.state, &api.viewer, &repo, &body.new_owner, &teams).await? {
        Started::Moved(moved) => Ok((StatusCode::ACCEPTED, api.repository_model(&moved).await?)),
        Started::Offered(_) => Ok((StatusCode::CREATED, api.repository_model(&repo).await?)),
    }
}

/// Gets a repository's pending transfer.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/transfer",
    tag = "repository",
    operation_id = "repoGetTransfer",
    responses((status = 200, body = PendingRepoTransfer)),
)]
pub(super) async fn get(
    api: Api,
    repo: Repo<Read, AnyUnit>,
) -> Result<Json<PendingRepoTransfer>, ApiError> {
    if !repo.rights_of(api.privileged_user()?).contains(Rights::OWN) {
        return Err(ApiError::forbidden(Reason::NotPermitted));
    }
    let pending = api.repositories().pending_transfer(repo.key).await?;
    Ok(Json(pending.ok_or_else(ApiError::not_found)?.into()))
}

/// Accepts a pending transfer.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/transfer/accept",
    tag = "repository",
    operation_id = "acceptRepoTransfer",
    responses(
        (status = 202, body = Repository),
        (status = 422, description = "The new owner has a repository of this name"),
    ),
)]
pub(super) async fn accept(
    api: Api,
    Path((owner, name)): Path<(String, String)>,
) -> Result<(StatusCode, Json<Repository>), ApiError> {
    let offer = Offer::find(&api.state, &api.viewer, (&owner, &name)).await?;
    let moved = offer.accept(&api.state, &api.viewer).await?;
    Ok((StatusCode::ACCEPTED, api.repository_model(&moved).await?))
}

/// Rejects a pending transfer.
///
/// The repository's owner withdraws it by the same route.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/transfer/reject",
    tag = "repository",
    operation_id = "rejectRepoTransfer",
    responses((status = 200, body = Repository)),
)]
pub(super) async fn reject(
    api: Api,
    Path((owner, name)): Path<(String, String)>,
) -> Result<Json<Repository>, ApiError> {
    let offer = Offer::find(&api.state, &api.viewer, (&owner, &name)).await?;
    offer.cancel(&api.state, &api.viewer).await?;
    api.repository_model(&offer.repository).await
}

/// Lists the pending transfers that the signed-in user may accept.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/user/transfers",
    tag = "user",
    operation_id = "userListTransfers",
    params(PageQuery),
    responses((status = 200, body = [PendingRepoTransfer])),
)]
pub(super) async fn incoming(api: Api, paging: Paging) -> Result<Response, ApiError> {
    signed_in(&api.viewer, Level::Read, Category::Repository)?;
    api.privileged_user()?;
    let page = api
        .repositories()
        .incoming_transfers(&api.viewer, paging.slice())
        .await?;
    let models: Vec<PendingRepoTransfer> = page.items.into_iter().map(Into::into).collect();
    Ok(paging.respond(&models, page.total))
}
