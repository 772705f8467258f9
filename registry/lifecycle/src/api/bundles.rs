//! The routes that export and import bundles.

use axum::extract::Request;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::Read;
use frontend_core::request::{BodyStream, Peer};
use http::{Extensions, header};
use registry_core::OwnerAccess;

use super::Service;
use crate::bundle::{CacheQuery, ExportQuery, ImportQuery, Input, Received, Report, UploadQuery};
use crate::module::Lifecycle;
use crate::rules::Access;

/// Waits for a permit to receive a body, and returns that as a stream.
async fn admit(
    service: &Lifecycle,
    access: &Access,
    request: Request,
) -> Result<(Permit, BodyStream), ApiError> {
    let state = &service.registry.state;
    let tenant = Tenant::of(access.viewer(), Peer::of(request.extensions()));
    let length = request.headers().get(header::CONTENT_LENGTH);
    let cost = Cost::of_push(length.and_then(|it| it.to_str().ok()?.parse().ok()));
    let body = BodyStream::new(request.into_body(), state.runtime.clone());
    Ok((state.pushes.enter(tenant, cost).await?, body))
}

/// Export an owner's packages or caches as a bundle
#[utoipa::path(
    get,
    path = "/registry/export/{owner}",
    operation_id = "exportPackages",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), ExportQuery, CacheQuery),
    responses((status = 200, description = "A tar archive", content_type = "application/x-tar")),
)]
pub(super) async fn export(
    Extension(service): Service,
    access: OwnerAccess<Read>,
    Query(query): Query<ExportQuery>,
    Query(caches): Query<CacheQuery>,
    extensions: Extensions,
) -> Result<Response, ApiError> {
    let peer = Peer::of(&extensions);
    service.export(&access, (&query, &caches), peer).await
}

/// Import a bundle of packages or caches
#[utoipa::path(
    post,
    path = "/registry/import/{owner}",
    operation_id = "importPackages",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), ImportQuery),
    request_body(content(("application/x-tar"))),
    responses(
        (status = 200, body = Report),
        (status = 409, description = "A remote or an earlier bundle of caches is missing"),
        (status = 422, description = "The bundle is truncated or damaged"),
    ),
)]
pub(super) async fn import(
    Extension(service): Service,
    access: Access,
    Query(query): Query<ImportQuery>,
    request: Request,
) -> Result<Json<Report>, ApiError> {
    let (_permit, body) = admit(&service, &access, request).await?;
    let imported = service.import(&access, query, Input::Body(body));
    Ok(Json(Box::pin(imported).await?))
}

/// Upload a piece of a file that a later bundle leaves out
#[utoipa::path(
    post,
    path = "/registry/import/{owner}/content",
    operation_id = "uploadPackageImportContent",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), UploadQuery),
    request_body(content(("application/octet-stream"))),
    responses((status = 200, body = Received), (status = 409, description = "The offset is wrong")),
)]
pub(super) async fn upload(
    Extension(service): Service,
    access: Access,
    Query(query): Query<UploadQuery>,
    request: Request,
) -> Result<Json<Received>, ApiError> {
    let (_permit, body) = admit(&service, &access, request).await?;
    Ok(Json(Box::pin(service.upload(&access, &query, body)).await?))
}
