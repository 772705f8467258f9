//! The routes of retention rules.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};

use super::{PackageRuleStatus, RulePath, Service};
use crate::retention::{Preview, Retention};
use crate::rules::{Access, Rule};

/// A retention rule.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct PackageRetentionRule {
    id: i64,
    settings: Retention,
    status: PackageRuleStatus,
    /// Whether a run has begun and not ended.
    running: bool,
    /// The id of the latest run. A purge takes it as `retention_run`.
    run_id: Option<i64>,
    /// The number of versions, images or builds that it removed.
    removed: u64,
    /// The number of tags that it removed.
    removed_tags: u64,
    /// The bytes that the owner's storage shrinks by once they are purged.
    removed_size: u64,
    /// The time after which it runs next, unless it is paused.
    next_run_at: Option<String>,
}

impl From<Rule<Retention>> for PackageRetentionRule {
    fn from(rule: Rule<Retention>) -> Self {
        Self {
            id: rule.id.0,
            running: rule.status.cursor.is_some(),
            run_id: rule.status.run,
            removed: rule.status.removed,
            removed_tags: rule.status.removed_tags,
            removed_size: rule.status.removed_bytes,
            next_run_at: (!rule.settings.paused).then(|| rfc3339(rule.due)),
            settings: rule.settings,
            status: rule.status.into(),
        }
    }
}

/// List an owner's retention rules
#[utoipa::path(
    get,
    path = "/registry/retention/{owner}",
    operation_id = "listPackageRetentionRules",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), PageQuery),
    responses((status = 200, body = [PackageRetentionRule])),
)]
pub(super) async fn list(
    Extension(service): Service,
    access: Access,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (rules, total) = paging.cut(service.rules::<Retention>(&access).await?);
    Ok(paging.respond(
        &Vec::from_iter(rules.into_iter().map(PackageRetentionRule::from)),
        total,
    ))
}

/// Create a retention rule
#[utoipa::path(
    post,
    path = "/registry/retention/{owner}",
    operation_id = "createPackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = Retention,
    responses((status = 201, body = PackageRetentionRule)),
)]
pub(super) async fn create(
    Extension(service): Service,
    access: Access,
    Body(settings): Body<Retention>,
) -> Result<(StatusCode, Json<PackageRetentionRule>), ApiError> {
    let rule = service.save_rule(&access, None, settings).await?;
    Ok((StatusCode::CREATED, Json(rule.into())))
}

/// Get a retention rule
#[utoipa::path(
    get,
    path = "/registry/retention/{owner}/{id}",
    operation_id = "getPackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    responses((status = 200, body = PackageRetentionRule)),
)]
pub(super) async fn get(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
) -> Result<Json<PackageRetentionRule>, ApiError> {
    Ok(Json(service.rule::<Retention>(&access, id).await?.into()))
}

/// Replace the settings of a retention rule
#[utoipa::path(
    put,
    path = "/registry/retention/{owner}/{id}",
    operation_id = "replacePackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    request_body = Retention,
    responses((status = 200, body = PackageRetentionRule)),
)]
pub(super) async fn replace(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
    Body(settings): Body<Retention>,
) -> Result<Json<PackageRetentionRule>, ApiError> {
    Ok(Json(
        service.save_rule(&access, Some(id), settings).await?.into(),
    ))
}

/// Delete a retention rule
#[utoipa::path(
    delete,
    path = "/registry/retention/{owner}/{id}",
    operation_id = "deletePackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    responses((status = 204)),
)]
pub(super) async fn delete(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
) -> Result<StatusCode, ApiError> {
    service.delete_rule::<Retention>(&access, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The extent of a run.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PackageRetentionRun {
    /// The `plan` of a preview. The run removes exactly that. Without it, the run is like the daily one.
    plan: Option<String>,
}

/// Start a retention rule now
#[utoipa::path(
    post,
    path = "/registry/retention/{owner}/{id}/run",
    operation_id = "runPackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    request_body = PackageRetentionRun,
    responses((status = 202), (status = 409, description = "The rule is paused or running, or has another plan")),
)]
pub(super) async fn run(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
    Body(options): Body<PackageRetentionRun>,
) -> Result<StatusCode, ApiError> {
    match options.plan {
        Some(plan) => service.run_plan(&access, id, &plan).await?,
        None => service.run_rule::<Retention>(&access, id).await?,
    }
    Ok(StatusCode::ACCEPTED)
}

/// List the versions that a retention rule would remove now
#[utoipa::path(
    get,
    path = "/registry/retention/{owner}/{id}/preview",
    operation_id = "previewPackageRetentionRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath, PageQuery),
    responses((status = 200, body = Preview)),
)]
pub(super) async fn preview(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let rule = service.rule::<Retention>(&access, id).await?;
    let preview = service
        .preview(&access, &rule.settings, paging.slice())
        .await?;
    Ok(paging.respond(&preview, preview.total))
}

/// List the versions that a rule with these settings would remove now
#[utoipa::path(
    post,
    path = "/registry/retention/{owner}/preview",
    operation_id = "previewPackageRetentionSettings",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), PageQuery),
    request_body = Retention,
    responses((status = 200, body = Preview)),
)]
pub(super) async fn preview_unsaved(
    Extension(service): Service,
    access: Access,
    paging: Paging,
    Body(settings): Body<Retention>,
) -> Result<Response, ApiError> {
    let preview = service.preview(&access, &settings, paging.slice()).await?;
    Ok(paging.respond(&preview, preview.total))
}
