//! SARIF uploads. The use cases check the permission.

use axum::extract::Request;
use github_core::{Result, no_content, ok};
use http::StatusCode;
use serde_json::json;

use crate::request::{ReadMetadata, empty};

pub(super) async fn create(ReadMetadata(request): ReadMetadata, upload: Request) -> Result {
    let (viewer, repo) = (request.viewer(), &request.repo);
    let id = request.sarif.receive(viewer, repo, upload).await?;
    let url = request.url(format!("/code-scanning/sarifs/{id}"));
    let receipt = json!({ "id": id.to_string(), "url": url });
    Ok(github_core::json(StatusCode::ACCEPTED, &receipt))
}

pub(super) async fn status(ReadMetadata(request): ReadMetadata) -> Result {
    let (viewer, id) = (request.viewer(), request.parameter("sarif_id"));
    let status = request
        .sarif
        .upload_status(viewer, &request.repo, id)
        .await?;
    let analyses = request.url(format!("/code-scanning/analyses?sarif_id={id}"));
    Ok(ok(&json!({
        "processing_status": status.processing_status,
        "analyses_url": (status.processing_status == "complete").then_some(analyses),
        "errors": status.errors,
    })))
}

pub(super) async fn discard_telemetry(
    ReadMetadata(request): ReadMetadata,
    report: Request,
) -> Result {
    let (viewer, repo) = (request.viewer(), &request.repo);
    request
        .sarif
        .discard_telemetry(viewer, repo, report)
        .await?;
    Ok(no_content())
}

/// No optional feature of the action is on.
pub(super) async fn features(_: ReadMetadata) -> Result {
    Ok(empty(StatusCode::OK))
}
