//! The REST routes. Gitea has none of them.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Administer, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;

use crate::PurgeModule;
use crate::error::PurgeError;
use crate::leak::PurgeOption;
use crate::preview::PurgePreview;
use crate::schema::PurgeId;
use crate::status::PurgeStatus;

/// The owner, the repository and the id of a purge.
pub(crate) type PurgePath = Path<(String, String, String)>;

pub(crate) fn purge_id(Path((_, _, id)): &PurgePath) -> Result<PurgeId, PurgeError> {
    id.parse().map(PurgeId).map_err(|_| PurgeError::NotFound)
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, start))
        .routes(routes!(preview))
        .routes(routes!(get))
        .routes(routes!(unblock))
}

/// Lists everything that holds some content, and changes nothing.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/purges/preview",
    tag = "repository",
    operation_id = "repoPreviewPurge",
    request_body = PurgeOption,
    responses((status = 200, body = PurgePreview)),
)]
async fn preview(
    Extension(module): Extension<PurgeModule>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Body(request): Body<PurgeOption>,
) -> Result<Json<PurgePreview>, ApiError> {
    let preview = module.preview((&viewer, &base), &repo, &request);
    Ok(Json(Box::pin(preview).await?))
}

/// Starts removing content from the repository and its forks for good.
///
/// Later pushes of the content are refused. Poll the purge until its status is `gone`.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/purges",
    tag = "repository",
    operation_id = "repoStartPurge",
    request_body = PurgeOption,
    responses(
        (status = 202, body = PurgeStatus),
        (status = 409, description = "A ref still reaches the content"),
    ),
)]
async fn start(
    Extension(module): Extension<PurgeModule>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Body(request): Body<PurgeOption>,
) -> Result<(StatusCode, Json<PurgeStatus>), ApiError> {
    let id = Box::pin(module.start(&repo, &request)).await?;
    let status = module.status((&viewer, &base), &repo, id).await?;
    Ok((StatusCode::ACCEPTED, Json(status)))
}

/// Lists the repository's purges, newest first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/purges",
    tag = "repository",
    operation_id = "repoListPurges",
    params(PageQuery),
    responses((status = 200, body = [PurgeStatus])),
)]
async fn list(
    Extension(module): Extension<PurgeModule>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
    repo: Repo<Administer>,
) -> Result<Response, ApiError> {
    let page = module.list((&viewer, &base), &repo, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

/// Returns the status of a purge.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/purges/{id}",
    tag = "repository",
    operation_id = "repoGetPurge",
    params(("id" = i64, Path)),
    responses((status = 200, body = PurgeStatus)),
)]
async fn get(
    Extension(module): Extension<PurgeModule>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    path: PurgePath,
) -> Result<Json<PurgeStatus>, ApiError> {
    let status = module.status((&viewer, &base), &repo, purge_id(&path)?);
    Ok(Json(status.await?))
}

/// Allows pushes of a purge's content again.
///
/// It restores nothing. A purge that waits for forks ends with the status `stopped`.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/purges/{id}/block",
    tag = "repository",
    operation_id = "repoUnblockPurge",
    params(("id" = i64, Path)),
    responses((status = 204)),
)]
async fn unblock(
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
    path: PurgePath,
) -> Result<StatusCode, ApiError> {
    module.unblock(&repo, purge_id(&path)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
