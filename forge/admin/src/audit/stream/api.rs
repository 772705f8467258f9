//! REST routes of audit streams.

use axum::Json;
use domain::automations::Pause;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use super::Manager;
use super::settings::AuditStreamSettings;
use super::store::Stream;

type Reply = Result<Json<AuditStream>, ApiError>;

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(site_get, site_put, site_delete))
        .routes(routes!(site_test))
        .routes(routes!(org_get, org_put, org_delete))
        .routes(routes!(org_test))
}

/// An audit stream and the state of its deliveries.
#[derive(Serialize, ToSchema)]
struct AuditStream {
    id: i64,
    url: String,
    /// `ndjson`, `json` or `splunk`.
    format: &'static str,
    /// The header that carries the secret; empty for none.
    header: String,
    /// The number of unsent events, counted up to 100,000.
    backlog: u64,
    oldest_unsent_at: Option<String>,
    last_success_at: Option<String>,
    /// The time of the first failure since the last success.
    failing_since: Option<String>,
    /// Why the last attempt failed; null if it succeeded.
    last_error: Option<String>,
    /// Why it is paused, as for other automations.
    paused_reason: Option<&'static str>,
}

async fn describe(manager: &Manager, stream: Stream) -> Reply {
    let backlog = stream.backlog(manager.db()).await?;
    Ok(Json(AuditStream {
        id: stream.id,
        url: stream.url,
        format: stream.format.as_str(),
        header: stream.header,
        backlog: backlog.events,
        oldest_unsent_at: backlog.oldest.map(rfc3339),
        last_success_at: stream.succeeded.map(rfc3339),
        failing_since: stream.first_failure.map(rfc3339),
        last_error: stream.last_error,
        paused_reason: stream.pause.map(Pause::as_str),
    }))
}

/// Gets the stream of the site's audit log.
#[utoipa::path(get, path = "/admin/audit-stream", tag = "admin", operation_id = "adminGetAuditStream",
    responses((status = 200, body = AuditStream)))]
async fn site_get(manager: Manager) -> Reply {
    describe(&manager, manager.stream().await?).await
}

/// Creates the stream of the site's audit log, or replaces its settings.
#[utoipa::path(put, path = "/admin/audit-stream", tag = "admin", operation_id = "adminSetAuditStream",
    request_body = AuditStreamSettings, responses((status = 200, body = AuditStream)))]
async fn site_put(manager: Manager, Body(settings): Body<AuditStreamSettings>) -> Reply {
    manager.save(&settings).await?;
    describe(&manager, manager.stream().await?).await
}

/// Deletes the stream of the site's audit log.
#[utoipa::path(delete, path = "/admin/audit-stream", tag = "admin", operation_id = "adminDeleteAuditStream",
    responses((status = 204)))]
async fn site_delete(manager: Manager) -> Result<StatusCode, ApiError> {
    manager.delete().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Tests the stream of the site's audit log.
///
/// It records an event and sends a batch at once. `last_error` is null if the collector accepted it.
#[utoipa::path(post, path = "/admin/audit-stream/test", tag = "admin", operation_id = "adminTestAuditStream",
    responses((status = 200, body = AuditStream)))]
async fn site_test(manager: Manager) -> Reply {
    describe(&manager, manager.test().await?).await
}

/// Gets the stream of an organisation's audit log.
#[utoipa::path(get, path = "/orgs/{org}/audit-stream", tag = "organization", operation_id = "orgGetAuditStream",
    responses((status = 200, body = AuditStream)))]
async fn org_get(manager: Manager) -> Reply {
    describe(&manager, manager.stream().await?).await
}

/// Creates the stream of an organisation's audit log, or replaces its settings.
#[utoipa::path(put, path = "/orgs/{org}/audit-stream", tag = "organization", operation_id = "orgSetAuditStream",
    request_body = AuditStreamSettings, responses((status = 200, body = AuditStream)))]
async fn org_put(manager: Manager, Body(settings): Body<AuditStreamSettings>) -> Reply {
    manager.save(&settings).await?;
    describe(&manager, manager.stream().await?).await
}

/// Deletes the stream of an organisation's audit log.
#[utoipa::path(delete, path = "/orgs/{org}/audit-stream", tag = "organization", operation_id = "orgDeleteAuditStream",
    responses((status = 204)))]
async fn org_delete(manager: Manager) -> Result<StatusCode, ApiError> {
    manager.delete().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Tests the stream of an organisation's audit log.
///
/// It records an event and sends a batch at once. `last_error` is null if the collector accepted it.
#[utoipa::path(post, path = "/orgs/{org}/audit-stream/test", tag = "organization", operation_id = "orgTestAuditStream",
    responses((status = 200, body = AuditStream)))]
async fn org_test(manager: Manager) -> Reply {
    describe(&manager, manager.test().await?).await
}
