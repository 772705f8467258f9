//! The routes of replication rules.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::automations::Pause;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use http::StatusCode;
use serde::Serialize;

use super::{PackageRuleStatus, RulePath, Service};
use crate::replication::{Rejected, Replication};
use crate::rules::{Access, Rule};

/// A replication rule.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct PackageReplicationRule {
    id: i64,
    settings: Replication,
    status: PackageRuleStatus,
    /// Why it is paused until an administrator takes it over, as in `Automation`.
    paused_reason: Option<&'static str>,
}

impl From<Rule<Replication>> for PackageReplicationRule {
    fn from(rule: Rule<Replication>) -> Self {
        Self {
            id: rule.id.0,
            settings: rule.settings,
            status: rule.status.into(),
            paused_reason: rule.pause.map(Pause::as_str),
        }
    }
}

/// List an owner's replication rules
#[utoipa::path(
    get,
    path = "/registry/replication/{owner}",
    operation_id = "listPackageReplicationRules",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), PageQuery),
    responses((status = 200, body = [PackageReplicationRule])),
)]
pub(super) async fn list(
    Extension(service): Service,
    access: Access,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (rules, total) = paging.cut(service.rules::<Replication>(&access).await?);
    Ok(paging.respond(
        &Vec::from_iter(rules.into_iter().map(PackageReplicationRule::from)),
        total,
    ))
}

/// Create a replication rule
#[utoipa::path(
    post,
    path = "/registry/replication/{owner}",
    operation_id = "createPackageReplicationRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = Replication,
    responses((status = 201, body = PackageReplicationRule)),
)]
pub(super) async fn create(
    Extension(service): Service,
    access: Access,
    Body(settings): Body<Replication>,
) -> Result<(StatusCode, Json<PackageReplicationRule>), ApiError> {
    let rule = service.save_rule(&access, None, settings).await?;
    Ok((StatusCode::CREATED, Json(rule.into())))
}

/// Get a replication rule
#[utoipa::path(
    get,
    path = "/registry/replication/{owner}/{id}",
    operation_id = "getPackageReplicationRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    responses((status = 200, body = PackageReplicationRule)),
)]
pub(super) async fn get(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
) -> Result<Json<PackageReplicationRule>, ApiError> {
    Ok(Json(service.rule::<Replication>(&access, id).await?.into()))
}

/// Replace the settings of a replication rule
#[utoipa::path(
    put,
    path = "/registry/replication/{owner}/{id}",
    operation_id = "replacePackageReplicationRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    request_body = Replication,
    responses((status = 200, body = PackageReplicationRule)),
)]
pub(super) async fn replace(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
    Body(settings): Body<Replication>,
) -> Result<Json<PackageReplicationRule>, ApiError> {
    Ok(Json(
        service.save_rule(&access, Some(id), settings).await?.into(),
    ))
}

/// Delete a replication rule
#[utoipa::path(
    delete,
    path = "/registry/replication/{owner}/{id}",
    operation_id = "deletePackageReplicationRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    responses((status = 204)),
)]
pub(super) async fn delete(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
) -> Result<StatusCode, ApiError> {
    service.delete_rule::<Replication>(&access, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Compare all versions of a replication rule with its target again
#[utoipa::path(
    post,
    path = "/registry/replication/{owner}/{id}/run",
    operation_id = "runPackageReplicationRule",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath),
    responses((status = 202), (status = 409, description = "The rule is paused")),
)]
pub(super) async fn run(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
) -> Result<StatusCode, ApiError> {
    service.run_rule::<Replication>(&access, id).await?;
    Ok(StatusCode::ACCEPTED)
}

/// List the versions that the target of a replication rule did not accept
#[utoipa::path(
    get,
    path = "/registry/replication/{owner}/{id}/problems",
    operation_id = "listPackageReplicationProblems",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), RulePath, PageQuery),
    responses((status = 200, body = [Rejected])),
)]
pub(super) async fn problems(
    Extension(service): Service,
    access: Access,
    Path(RulePath { id }): Path<RulePath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = service.rejected(&access, id, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}
