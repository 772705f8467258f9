//! Routes for tag rules.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use crate::RuleId;
use crate::edit::{Editor, TagProtectionOption, by_id};
use crate::rule::TagRule;

/// A tag rule.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct TagProtection {
    id: i64,
    #[serde(flatten)]
    fields: TagProtectionOption,
    created_at: String,
    updated_at: String,
}

pub(super) async fn models(
    editor: &Editor,
    rules: &[TagRule],
) -> Result<Vec<TagProtection>, ApiError> {
    let lists = rules.iter().map(|rule| &rule.settings).collect();
    let names = editor.store.names(&editor.scope, lists).await?;
    let models = rules.iter().map(|rule| TagProtection {
        id: rule.id.0,
        fields: TagProtectionOption::of(rule, &names),
        created_at: rfc3339(rule.created),
        updated_at: rfc3339(rule.updated),
    });
    Ok(models.collect())
}

pub(super) async fn model(
    editor: &Editor,
    rule: &TagRule,
) -> Result<Json<TagProtection>, ApiError> {
    let model = models(editor, std::slice::from_ref(rule)).await?.pop();
    model.map(Json).ok_or_else(ApiError::not_found)
}

/// Lists all tag rules.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/tag_protections",
    tag = "repository",
    operation_id = "repoListTagProtection",
    responses((status = 200, body = [TagProtection])),
)]
pub(super) async fn list(editor: Editor) -> Result<Json<Vec<TagProtection>>, ApiError> {
    Ok(Json(models(&editor, &editor.rules.tags).await?))
}

/// Creates a tag rule.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/tag_protections",
    tag = "repository",
    operation_id = "repoCreateTagProtection",
    request_body = TagProtectionOption,
    responses((status = 201, body = TagProtection)),
)]
pub(super) async fn create(
    editor: Editor,
    Body(options): Body<TagProtectionOption>,
) -> Result<(StatusCode, Json<TagProtection>), ApiError> {
    let rule = editor.save_tag_rule(None, options).await?;
    Ok((StatusCode::CREATED, model(&editor, &rule).await?))
}

/// Gets a tag rule.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/tag_protections/{id}",
    tag = "repository",
    operation_id = "repoGetTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 200, body = TagProtection)),
)]
pub(super) async fn get(
    editor: Editor,
    Path((_, _, id)): Path<(String, String, RuleId)>,
) -> Result<Json<TagProtection>, ApiError> {
    model(&editor, by_id(&editor.rules.tags, id)?).await
}

/// Changes a tag rule.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/tag_protections/{id}",
    tag = "repository",
    operation_id = "repoEditTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    request_body = TagProtectionOption,
    responses((status = 200, body = TagProtection)),
)]
pub(super) async fn edit(
    editor: Editor,
    Path((_, _, id)): Path<(String, String, RuleId)>,
    Body(options): Body<TagProtectionOption>,
) -> Result<Json<TagProtection>, ApiError> {
    let old = by_id(&editor.rules.tags, id)?;
    model(&editor, &editor.save_tag_rule(Some(old), options).await?).await
}

/// Deletes a tag rule.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/tag_protections/{id}",
    tag = "repository",
    operation_id = "repoDeleteTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 204)),
)]
pub(super) async fn delete(
    editor: Editor,
    Path((_, _, id)): Path<(String, String, RuleId)>,
) -> Result<StatusCode, ApiError> {
    editor.delete(by_id(&editor.rules.tags, id)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
