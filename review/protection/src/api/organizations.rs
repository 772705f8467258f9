//! Routes for the rules of organisations.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use super::branches::{self, BranchProtection};
use super::tags::{self, TagProtection};
use crate::RuleId;
use crate::edit::{Editor, TagProtectionOption, by_id};
use crate::settings::BranchProtectionOption;

/// The rules of an organisation that apply to one of its repositories.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct InheritedProtections {
    branches: Vec<BranchProtection>,
    tags: Vec<TagProtection>,
}

/// Lists the organisation's rules that apply to a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/inherited_protections",
    tag = "repository",
    operation_id = "repoListInheritedProtections",
    responses((status = 200, body = InheritedProtections)),
)]
pub(super) async fn inherited(editor: Editor) -> Result<Json<InheritedProtections>, ApiError> {
    let rules = editor.inherited().await?;
    Ok(Json(InheritedProtections {
        branches: branches::models(&editor, &rules.branches).await?,
        tags: tags::models(&editor, &rules.tags).await?,
    }))
}

/// Lists the branch rules of an organisation.
#[utoipa::path(
    get,
    path = "/orgs/{org}/branch_protections",
    tag = "organization",
    operation_id = "orgListBranchProtection",
    responses((status = 200, body = [BranchProtection])),
)]
pub(super) async fn list_branch_rules(
    editor: Editor,
) -> Result<Json<Vec<BranchProtection>>, ApiError> {
    Ok(Json(
        branches::models(&editor, &editor.rules.branches).await?,
    ))
}

/// Creates a branch rule for the repositories of an organisation.
#[utoipa::path(
    post,
    path = "/orgs/{org}/branch_protections",
    tag = "organization",
    operation_id = "orgCreateBranchProtection",
    request_body = BranchProtectionOption,
    responses((status = 201, body = BranchProtection)),
)]
pub(super) async fn create_branch_rule(
    editor: Editor,
    Body(options): Body<BranchProtectionOption>,
) -> Result<(StatusCode, Json<BranchProtection>), ApiError> {
    let rule = editor.save_branch_rule(None, options).await?;
    Ok((StatusCode::CREATED, branches::model(&editor, &rule).await?))
}

/// Gets a branch rule of an organisation.
#[utoipa::path(
    get,
    path = "/orgs/{org}/branch_protections/{id}",
    tag = "organization",
    operation_id = "orgGetBranchProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 200, body = BranchProtection)),
)]
pub(super) async fn get_branch_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
) -> Result<Json<BranchProtection>, ApiError> {
    branches::model(&editor, by_id(&editor.rules.branches, id)?).await
}

/// Changes a branch rule of an organisation.
#[utoipa::path(
    patch,
    path = "/orgs/{org}/branch_protections/{id}",
    tag = "organization",
    operation_id = "orgEditBranchProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    request_body = BranchProtectionOption,
    responses((status = 200, body = BranchProtection)),
)]
pub(super) async fn edit_branch_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
    Body(options): Body<BranchProtectionOption>,
) -> Result<Json<BranchProtection>, ApiError> {
    let old = by_id(&editor.rules.branches, id)?;
    branches::model(&editor, &editor.save_branch_rule(Some(old), options).await?).await
}

/// Deletes a branch rule of an organisation.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/branch_protections/{id}",
    tag = "organization",
    operation_id = "orgDeleteBranchProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 204)),
)]
pub(super) async fn delete_branch_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
) -> Result<StatusCode, ApiError> {
    editor.delete(by_id(&editor.rules.branches, id)?).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the tag rules of an organisation.
#[utoipa::path(
    get,
    path = "/orgs/{org}/tag_protections",
    tag = "organization",
    operation_id = "orgListTagProtection",
    responses((status = 200, body = [TagProtection])),
)]
pub(super) async fn list_tag_rules(editor: Editor) -> Result<Json<Vec<TagProtection>>, ApiError> {
    Ok(Json(tags::models(&editor, &editor.rules.tags).await?))
}

/// Creates a tag rule for the repositories of an organisation.
#[utoipa::path(
    post,
    path = "/orgs/{org}/tag_protections",
    tag = "organization",
    operation_id = "orgCreateTagProtection",
    request_body = TagProtectionOption,
    responses((status = 201, body = TagProtection)),
)]
pub(super) async fn create_tag_rule(
    editor: Editor,
    Body(options): Body<TagProtectionOption>,
) -> Result<(StatusCode, Json<TagProtection>), ApiError> {
    let rule = editor.save_tag_rule(None, options).await?;
    Ok((StatusCode::CREATED, tags::model(&editor, &rule).await?))
}

/// Gets a tag rule of an organisation.
#[utoipa::path(
    get,
    path = "/orgs/{org}/tag_protections/{id}",
    tag = "organization",
    operation_id = "orgGetTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 200, body = TagProtection)),
)]
pub(super) async fn get_tag_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
) -> Result<Json<TagProtection>, ApiError> {
    tags::model(&editor, by_id(&editor.rules.tags, id)?).await
}

/// Changes a tag rule of an organisation.
#[utoipa::path(
    patch,
    path = "/orgs/{org}/tag_protections/{id}",
    tag = "organization",
    operation_id = "orgEditTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    request_body = TagProtectionOption,
    responses((status = 200, body = TagProtection)),
)]
pub(super) async fn edit_tag_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
    Body(options): Body<TagProtectionOption>,
) -> Result<Json<TagProtection>, ApiError> {
    let old = by_id(&editor.rules.tags, id)?;
    tags::model(&editor, &editor.save_tag_rule(Some(old), options).await?).await
}

/// Deletes a tag rule of an organisation.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/tag_protections/{id}",
    tag = "organization",
    operation_id = "orgDeleteTagProtection",
    params(("id" = i64, Path, description = "The rule's id")),
    responses((status = 204)),
)]
pub(super) async fn delete_tag_rule(
    editor: Editor,
    Path((_, id)): Path<(String, RuleId)>,
) -> Result<StatusCode, ApiError> {
    editor.delete(by_id(&editor.rules.tags, id)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
