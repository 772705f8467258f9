//! REST routes of quotas.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::quotas::{Limit, Quota, QuotaKind};
use domain::{AccountId, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin, lookup};
use frontend_core::permission::{Billing, Org};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::parse_limit;
use crate::api::own_account;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(of_user))
        .routes(routes!(of_organization))
        .routes(routes!(of_account, edit))
}

/// The usage and limit of one kind of storage.
#[derive(Debug, Serialize, ToSchema)]
struct QuotaUsage {
    /// The bytes in use.
    used: u64,
    /// The time at which `used` was measured, for an account with very many packages; null if it was
    /// measured for this request.
    #[schema(format = DateTime)]
    measured_at: Option<String>,
    /// The limit in bytes; null if there is none.
    limit: Option<u64>,
    /// Whether the limit is the instance's default.
    is_default: bool,
}

/// The storage of a user or an organisation.
#[derive(Debug, Serialize, ToSchema)]
struct QuotaInfo {
    git: QuotaUsage,
    lfs: QuotaUsage,
    /// Packages and release assets.
    packages: QuotaUsage,
}

async fn respond(state: &AppState, owner: AccountId) -> Result<Json<QuotaInfo>, ApiError> {
    let [git, lfs, packages] = state.forge.quotas.of(owner).await?;
    Ok(Json(QuotaInfo {
        git: usage(state, owner, git).await?,
        lfs: usage(state, owner, lfs).await?,
        packages: usage(state, owner, packages).await?,
    }))
}

/// Converts a quota. `used` is always a number, so a large account's first measurement is waited for.
async fn usage(state: &AppState, owner: AccountId, quota: Quota) -> Result<QuotaUsage, ApiError> {
    let used = match quota.used {
        Some(used) => used,
        None => {
            let quotas = &state.forge.quotas;
            quotas.measure_and_store(owner, quota.kind).await?.bytes
        }
    };
    Ok(QuotaUsage {
        used,
        measured_at: quota.measured.map(rfc3339),
        limit: quota.limit,
        is_default: quota.setting == Limit::Default,
    })
}

/// Gets the authenticated user's storage usage and limits.
#[utoipa::path(
    get,
    path = "/user/quota",
    tag = "user",
    operation_id = "userGetQuota",
    responses((status = 200, body = QuotaInfo)),
)]
async fn of_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<Json<QuotaInfo>, ApiError> {
    respond(&state, own_account(&viewer)?.id).await
}

/// Gets an organisation's storage usage and limits.
///
/// Only its owners and billing members may.
#[utoipa::path(
    get,
    path = "/orgs/{org}/quota",
    tag = "organization",
    operation_id = "orgGetQuota",
    responses((status = 200, body = QuotaInfo)),
)]
async fn of_organization(
    State(state): State<Arc<AppState>>,
    org: Org<Billing>,
) -> Result<Json<QuotaInfo>, ApiError> {
    respond(&state, org.owner.id).await
}

/// Gets the storage usage and limits of a user or an organisation.
#[utoipa::path(
    get,
    path = "/admin/quotas/{name}",
    tag = "admin",
    operation_id = "adminGetQuota",
    params(("name" = String, Path, description = "The name of the user or organisation")),
    responses((status = 200, body = QuotaInfo)),
)]
async fn of_account(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Path(name): Path<String>,
) -> Result<Json<QuotaInfo>, ApiError> {
    respond(
        &state,
        lookup::namespace(&state, &viewer, &name).await?.owner.id,
    )
    .await
}

/// The limits to change. Each is a number of bytes, a size such as `20 GiB`, `unlimited` or `default`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EditQuotaOption {
    #[schema(value_type = Option<String>, example = "20 GiB")]
    git: Option<Value>,
    #[schema(value_type = Option<String>, example = "unlimited")]
    lfs: Option<Value>,
    #[schema(value_type = Option<String>, example = "default")]
    packages: Option<Value>,
}

/// Changes the storage limits of a user or an organisation.
#[utoipa::path(
    patch,
    path = "/admin/quotas/{name}",
    tag = "admin",
    operation_id = "adminEditQuota",
    params(("name" = String, Path, description = "The name of the user or organisation")),
    request_body = EditQuotaOption,
    responses((status = 200, body = QuotaInfo)),
)]
async fn edit(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Path(name): Path<String>,
    Body(body): Body<EditQuotaOption>,
) -> Result<Json<QuotaInfo>, ApiError> {
    let owner = lookup::namespace(&state, &viewer, &name).await?.owner;
    let mut limits = Vec::new();
    for (kind, value) in QuotaKind::ALL
        .into_iter()
        .zip([body.git, body.lfs, body.packages])
    {
        let text = match value {
            None => continue,
            Some(Value::String(text)) => text,
            Some(other) => other.to_string(),
        };
        let invalid =
            |rule| ApiError::invalid(format!("invalid field `{}`: {rule}", kind.as_str()));
        limits.push((kind, parse_limit(&text).map_err(invalid)?));
    }
    state.forge.quotas.set_limits(&owner, &limits).await?;
    respond(&state, owner.id).await
}
