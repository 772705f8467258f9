//! Issue templates and the settings of their chooser. As files, they need access to the code.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use serde::Serialize;
use tracker_templates::{IssueConfig, IssueTemplate, IssueTemplates};
use utoipa::ToSchema;

use crate::context::ApiResult;

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![routes!(list), routes!(config), routes!(validate)]
}

/// The result of checking the chooser's settings.
#[derive(Debug, Serialize, ToSchema)]
struct IssueConfigValidation {
    valid: bool,
    /// The file, line and cause of the fault; empty without one.
    message: String,
    /// The faults of the templates that cannot be used. Gitea has no such field.
    template_errors: Vec<String>,
    /// The parts of usable templates that are not supported. Gitea has no such field.
    template_warnings: Vec<String>,
}

/// Lists the usable issue templates of the default branch.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issue_templates", tag = "repository",
    operation_id = "repoGetIssueTemplates", responses((status = 200, body = [IssueTemplate])),
)]
async fn list(
    repo: Repo<Read>,
    State(state): State<Arc<AppState>>,
) -> ApiResult<Json<Vec<IssueTemplate>>> {
    Ok(Json(
        IssueTemplates::load(&state.git, &repo).await?.templates,
    ))
}

/// Gets the settings of the template chooser, or the defaults if their file is missing or faulty.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issue_config", tag = "repository",
    operation_id = "repoGetIssueConfig", responses((status = 200, body = IssueConfig)),
)]
async fn config(
    repo: Repo<Read>,
    State(state): State<Arc<AppState>>,
) -> ApiResult<Json<IssueConfig>> {
    Ok(Json(IssueTemplates::load(&state.git, &repo).await?.config))
}

/// Checks the settings of the template chooser, and the templates.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issue_config/validate", tag = "repository",
    operation_id = "repoValidateIssueConfig", responses((status = 200, body = IssueConfigValidation)),
)]
async fn validate(
    repo: Repo<Read>,
    State(state): State<Arc<AppState>>,
) -> ApiResult<Json<IssueConfigValidation>> {
    let found = IssueTemplates::load(&state.git, &repo).await?;
    Ok(Json(IssueConfigValidation {
        template_warnings: found.warnings().map(ToString::to_string).collect(),
        valid: found.config_fault.is_none(),
        message: found
            .config_fault
            .map(|fault| fault.to_string())
            .unwrap_or_default(),
        template_errors: found.faults.iter().map(ToString::to_string).collect(),
    }))
}
