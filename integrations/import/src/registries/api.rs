//! The REST routes below `/api/v1/registry/imports`.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use serde::Deserialize;

use super::items::{Entry, Outcome};
use super::model::{Access, Report};
use super::start::RegistryImportOptions;
use crate::ImportModule;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, start))
        .routes(routes!(get, delete))
        .routes(routes!(list_items))
}

/// Imports the hosted content of another registry.
///
/// Repeating the request continues an unfinished run, or else starts one that copies what is new.
#[utoipa::path(
    post,
    path = "/registry/imports/{owner}",
    operation_id = "importStartRegistry",
    tag = "import",
    params(("owner" = String, Path)),
    request_body = RegistryImportOptions,
    responses((status = 202, body = Report)),
)]
async fn start(
    access: Access,
    Extension(module): Extension<ImportModule>,
    Extension(base): Extension<BaseUrl>,
    Body(body): Body<RegistryImportOptions>,
) -> Result<(StatusCode, Json<Report>), ApiError> {
    let import = Box::pin(module.start_registry_import(&access, &body)).await?;
    Ok((StatusCode::ACCEPTED, Json(import.report(&base))))
}

/// Lists an owner's registry imports.
#[utoipa::path(
    get,
    path = "/registry/imports/{owner}",
    operation_id = "importListRegistries",
    tag = "import",
    params(("owner" = String, Path), PageQuery),
    responses((status = 200, body = [Report])),
)]
async fn list(
    access: Access,
    Extension(module): Extension<ImportModule>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = module.registry_imports(&access, paging.slice()).await?;
    let reports = Vec::from_iter(page.items.iter().map(|it| it.report(&base)));
    Ok(paging.respond(&reports, page.total))
}

/// Gets the progress or the result of a registry import.
#[utoipa::path(
    get,
    path = "/registry/imports/{owner}/{id}",
    operation_id = "importGetRegistry",
    tag = "import",
    params(("owner" = String, Path), ("id" = i64, Path)),
    responses((status = 200, body = Report)),
)]
async fn get(
    access: Access,
    Extension(module): Extension<ImportModule>,
    Extension(base): Extension<BaseUrl>,
    Path((_, id)): Path<(String, i64)>,
) -> Result<Json<Report>, ApiError> {
    Ok(Json(
        module.registry_import(&access, id).await?.report(&base),
    ))
}

/// Stops a registry import and deletes its report. The packages stay.
#[utoipa::path(
    delete,
    path = "/registry/imports/{owner}/{id}",
    operation_id = "importDeleteRegistry",
    tag = "import",
    params(("owner" = String, Path), ("id" = i64, Path)),
    responses((status = 204)),
)]
async fn delete(
    access: Access,
    Extension(module): Extension<ImportModule>,
    Path((_, id)): Path<(String, i64)>,
) -> Result<StatusCode, ApiError> {
    module.delete_registry_import(&access, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct ItemQuery {
    /// By default `left_out`, `skipped` and `unverified`.
    outcome: Option<Outcome>,
}

/// Lists the items of a registry import's latest run.
#[utoipa::path(
    get,
    path = "/registry/imports/{owner}/{id}/items",
    operation_id = "importListRegistryItems",
    tag = "import",
    params(("owner" = String, Path), ("id" = i64, Path), ItemQuery, PageQuery),
    responses((status = 200, body = [Entry])),
)]
async fn list_items(
    access: Access,
    Extension(module): Extension<ImportModule>,
    Path((_, id)): Path<(String, i64)>,
    Query(query): Query<ItemQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let entries = module
        .registry_import(&access, id)
        .await?
        .entries(query.outcome);
    let page = module
        .db
        .fetch_page::<Entry>(entries, paging.slice())
        .await?;
    Ok(paging.respond(&page.items, page.total))
}
