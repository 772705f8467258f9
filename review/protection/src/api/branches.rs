//! Routes for branch rules.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::edit::Editor;
use crate::settings::BranchProtectionOption;
use crate::{BranchRule, RuleId};

/// A branch rule.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct BranchProtection {
    /// The id by which rules are reordered.
    id: i64,
    #[serde(flatten)]
    fields: BranchProtectionOption,
    created_at: String,
    updated_at: String,
}

/// A new order of branch rules.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct UpdateBranchProtectionPriories {
    /// The ids of the rules that come first.
    ids: Vec<i64>,
}

pub(super) async fn models(
    editor: &Editor,
    rules: &[BranchRule],
) -> Result<Vec<BranchProtection>, ApiError> {
    let lists = rules.iter().flat_map(|rule| rule.lists()).collect();
    let names = editor.store.names(&editor.scope, lists).await?;
    let models = rules.iter().map(|rule| BranchProtection {
        id: rule.id.0,
        fields: BranchProtectionOption::of(rule, &names),
        created_at: rfc3339(rule.created),
        updated_at: rfc3339(rule.updated),
    });
    Ok(models.collect())
}

pub(super) async fn model(
    editor: &Editor,
    rule: &BranchRule,
) -> Result<Json<BranchProtection>, ApiError> {
    let model = models(editor, std::slice::from_ref(rule)).await?.pop();
    model.map(Json).ok_or_else(ApiError::not_found)
}

fn find<'a>(editor: &'a Editor, name: &str) -> Result<&'a BranchRule, ApiError> {
    let found = editor.rules.branches.iter().find(|it| it.pattern == name);
    found.ok_or_else(ApiError::not_found)
}

/// Lists all branch rules by priority.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/branch_protections",
    tag = "repository",
    operation_id = "repoListBranchProtection",
    responses((status = 200, body = [BranchProtection])),
)]
pub(super) async fn list(editor: Editor) -> Result<Json<Vec<BranchProtection>>, ApiError> {
    Ok(Json(models(&editor, &editor.rules.branches).await?))
}

/// Creates a branch rule.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/branch_protections",
    tag = "repository",
    operation_id = "repoCreateBranchProtection",
    request_body = BranchProtectionOption,
    responses((status = 201, body = BranchProtection)),
)]
pub(super) async fn create(
    editor: Editor,
    Body(options): Body<BranchProtectionOption>,
) -> Result<(StatusCode, Json<BranchProtection>), ApiError> {
    let rule = editor.save_branch_rule(None, options).await?;
    Ok((StatusCode::CREATED, model(&editor, &rule).await?))
}

/// Changes the priorities of branch rules.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/branch_protections/priority",
    tag = "repository",
    operation_id = "repoUpdateBranchProtectionPriories",
    request_body = UpdateBranchProtectionPriories,
    responses((status = 204)),
)]
pub(super) async fn reorder(
    editor: Editor,
    Body(order): Body<UpdateBranchProtectionPriories>,
) -> Result<StatusCode, ApiError> {
    let ids: Vec<_> = order.ids.into_iter().map(RuleId).collect();
    editor.reorder(&ids).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets a branch rule.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/branch_protections/{*name}",
    tag = "repository",
    operation_id = "repoGetBranchProtection",
    params(("name" = String, Path, description = "The rule's pattern")),
    responses((status = 200, body = BranchProtection)),
)]
pub(super) async fn get(
    editor: Editor,
    Path((_, _, name)): Path<(String, String, String)>,
) -> Result<Json<BranchProtection>, ApiError> {
    model(&editor, find(&editor, &name)?).await
}

/// Changes a branch rule.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/branch_protections/{*name}",
    tag = "repository",
    operation_id = "repoEditBranchProtection",
    params(("name" = String, Path, description = "The rule's pattern")),
    request_body = BranchProtectionOption,
    responses((status = 200, body = BranchProtection)),
)]
pub(super) async fn edit(
    editor: Editor,
    Path((_, _, name)): Path<(String, String, String)>,
    Body(options): Body<BranchProtectionOption>,
) -> Result<Json<BranchProtection>, ApiError> {
    let old = find(&editor, &name)?;
    model(&editor, &editor.save_branch_rule(Some(old), options).await?).await
}

/// Deletes a branch rule.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/branch_protections/{*name}",
    tag = "repository",
    operation_id = "repoDeleteBranchProtection",
    params(("name" = String, Path, description = "The rule's pattern")),
    responses((status = 204)),
)]
pub(super) async fn delete(
    editor: Editor,
    Path((_, _, name)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    editor.delete(find(&editor, &name)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
