//! The routes that the action `github/codeql-action/upload-sarif` calls. GitHub documents only `/meta`.

use axum::extract::Request;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo, SecurityEvents};
use http::StatusCode;
use serde_json::{Value, json};

use crate::SarifModule;
use crate::api::{self, SarifReceipt};
use crate::receive::UploadSarifOption;

/// Returns an empty object. The action `upload-sarif` needs it to exist.
#[utoipa::path(
    get,
    path = "/meta",
    tag = "miscellaneous",
    operation_id = "getMeta",
    responses((status = 200, body = Object)),
)]
pub(crate) async fn meta() -> Json<Value> {
    Json(json!({}))
}

/// Returns an empty object: no optional feature of the action `upload-sarif` is on.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/code-scanning/codeql-action/features",
    tag = "repository",
    operation_id = "repoGetSarifActionFeatures",
    responses((status = 200, body = Object)),
)]
pub(crate) async fn features(_: Repo<Read, SecurityEvents>) -> Json<Value> {
    Json(json!({}))
}

/// Uploads SARIF as the action `upload-sarif` does, with `commit_oid` for `commit_sha`.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/code-scanning/analysis",
    tag = "repository",
    operation_id = "repoUploadSarifFromAction",
    request_body = UploadSarifOption,
    responses((status = 202, body = SarifReceipt)),
)]
pub(crate) async fn upload(
    repo: Repo<Read, SecurityEvents>,
    viewer: Extension<Viewer>,
    module: Extension<SarifModule>,
    request: Request,
) -> Result<(StatusCode, Json<SarifReceipt>), ApiError> {
    Box::pin(api::upload(repo, viewer, module, request)).await
}

/// Discards the telemetry of the action `upload-sarif`, which retries and warns if that is refused.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/code-scanning/analysis/status",
    tag = "repository",
    operation_id = "repoDiscardSarifActionStatus",
    responses((status = 204)),
)]
pub(crate) async fn status(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(module): Extension<SarifModule>,
    request: Request,
) -> Result<StatusCode, ApiError> {
    module.discard_telemetry(&viewer, &repo, request).await?;
    Ok(StatusCode::NO_CONTENT)
}
