//! The REST route that shows why the gate refused a commit.

use axum::extract::Path;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo, SecurityEvents};
use frontend_core::time::rfc3339;
use git_id::ObjectId;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::GateModule;

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct CommitPath {
    /// The full id of the commit.
    sha: String,
}

/// The scan of a commit before its deployment.
#[derive(Serialize, ToSchema)]
pub(super) struct DeploymentScan {
    completed_at: String,
    /// The cause of an incomplete scan; null after a complete one.
    failure: Option<String>,
    /// The findings that are not dismissed, the most severe first.
    findings: Vec<DeploymentFinding>,
}

/// An open finding in a commit.
#[derive(Serialize, ToSchema)]
struct DeploymentFinding {
    severity: &'static str,
    title: String,
    file_path: String,
    line_number: u32,
}

/// Gets the scan of a commit by a deployment gate.
///
/// It needs write access to the code.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/security/commits/{sha}",
    tag = "repository",
    operation_id = "repoGetDeploymentScan",
    params(CommitPath),
    responses((status = 200, body = DeploymentScan)),
)]
pub(super) async fn get(
    Extension(gate): Extension<GateModule>,
    Extension(viewer): Extension<Viewer>,
    repository: Repo<Read, SecurityEvents>,
    Path(CommitPath { sha }): Path<CommitPath>,
) -> Result<Json<DeploymentScan>, ApiError> {
    if !review_findings::may_read(&viewer, &repository) {
        let message = "security data needs write access to the code";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let missing = || {
        let message = "no deployment gate has scanned a commit with this full id";
        ApiError::new(StatusCode::NOT_FOUND, message)
    };
    let commit = sha
        .to_ascii_lowercase()
        .parse::<ObjectId>()
        .map_err(|_| missing())?;
    let scan = gate.stored(repository.key, &commit.to_string()).await?;
    let scan = scan.ok_or_else(missing)?;
    let open = gate.open_findings(repository.key, &scan).await?;
    let findings = open.into_iter().map(|it| DeploymentFinding {
        severity: it.severity.as_str(),
        title: it.title,
        file_path: it.path,
        line_number: it.line,
    });
    Ok(Json(DeploymentScan {
        completed_at: rfc3339(scan.completed),
        failure: Some(scan.failure).filter(|it| !it.is_empty()),
        findings: findings.collect(),
    }))
}
