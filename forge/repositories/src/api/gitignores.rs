//! The `.gitignore` templates.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::ApiError;
use serde::Serialize;
use utoipa::ToSchema;

use crate::manage::gitignores;

/// A `.gitignore` template.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct GitignoreTemplateInfo {
    name: &'static str,
    source: String,
}

/// Lists the names of the `.gitignore` templates.
#[utoipa::path(
    get,
    path = "/gitignore/templates",
    tag = "miscellaneous",
    operation_id = "listGitignoresTemplates",
    responses((status = 200, body = [String])),
)]
pub(super) async fn list() -> Json<Vec<&'static str>> {
    Json(gitignores::names().collect())
}

/// Gets a `.gitignore` template.
#[utoipa::path(
    get,
    path = "/gitignore/templates/{name}",
    tag = "miscellaneous",
    operation_id = "getGitignoreTemplateInfo",
    params(("name" = String, Path, description = "The template name")),
    responses((status = 200, body = GitignoreTemplateInfo)),
)]
pub(super) async fn get(Path(name): Path<String>) -> Result<Json<GitignoreTemplateInfo>, ApiError> {
    let (name, source) = gitignores::find(&name).ok_or_else(ApiError::not_found)?;
    Ok(Json(GitignoreTemplateInfo { name, source }))
}
