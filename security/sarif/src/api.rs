//! GitHub's routes for uploading SARIF.

use axum::extract::{Path, Request};
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo, SecurityEvents, Write};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::SarifModule;
use crate::receive::{UploadSarifOption, UploadStatus};

/// An accepted upload.
#[derive(Serialize, ToSchema)]
pub(crate) struct SarifReceipt {
    id: String,
    /// The address of its status.
    url: String,
}

/// The progress of an upload.
#[derive(Serialize, ToSchema)]
pub(crate) struct SarifStatus {
    /// `pending`, `complete` or `failed`.
    processing_status: String,
    /// Always null: analyses have no route of their own.
    analyses_url: Option<String>,
    /// The reasons for a failure.
    errors: Option<Vec<String>>,
    /// Remarks on a complete upload. GitHub has no such field.
    warnings: Vec<String>,
}

/// The source to remove.
#[derive(Deserialize)]
pub(crate) struct SourceQuery {
    source: String,
}

/// Uploads the results of an analysis as SARIF.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/code-scanning/sarifs",
    tag = "repository",
    operation_id = "repoUploadSarif",
    request_body = UploadSarifOption,
    responses((status = 202, body = SarifReceipt)),
)]
pub(crate) async fn upload(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(module): Extension<SarifModule>,
    request: Request,
) -> Result<(StatusCode, Json<SarifReceipt>), ApiError> {
    let (parts, body) = request.into_parts();
    let base = BaseUrl::from_parts(&parts);
    let id = module
        .receive(&viewer, &repo, Request::from_parts(parts, body))
        .await?;
    let url = format!(
        "{}/api/v1/repos/{}/code-scanning/sarifs/{id}",
        base.as_str(),
        repo.full_name()
    );
    Ok((
        StatusCode::ACCEPTED,
        Json(SarifReceipt {
            id: id.to_string(),
            url,
        }),
    ))
}

/// Removes an uploaded source from the default branch. Findings that no other source reports become fixed.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/code-scanning/analyses",
    tag = "repository",
    operation_id = "repoDeleteSarifSource",
    params(("source" = String, Query, description = "`sarif:TOOL` or `sarif:TOOL/CATEGORY`")),
    responses((status = 204)),
)]
pub(crate) async fn remove_source(
    repo: Repo<Write, SecurityEvents>,
    Extension(module): Extension<SarifModule>,
    Query(query): Query<SourceQuery>,
) -> Result<StatusCode, ApiError> {
    Box::pin(module.remove_source(&repo, &query.source)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the progress of a SARIF upload.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/code-scanning/sarifs/{sarif_id}",
    tag = "repository",
    operation_id = "repoGetSarifUpload",
    params(("sarif_id" = String, Path, description = "The id of the upload")),
    responses((status = 200, body = SarifStatus)),
)]
pub(crate) async fn status(
    repo: Repo<Read, SecurityEvents>,
    Extension(viewer): Extension<Viewer>,
    Extension(module): Extension<SarifModule>,
    Path((_, _, id)): Path<(String, String, String)>,
) -> Result<Json<SarifStatus>, ApiError> {
    let UploadStatus {
        processing_status,
        errors,
        warnings,
    } = module.upload_status(&viewer, &repo, &id).await?;
    Ok(Json(SarifStatus {
        processing_status,
        analyses_url: None,
        errors,
        warnings,
    }))
}
