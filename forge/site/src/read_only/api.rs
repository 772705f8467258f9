use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, routes};
use http::StatusCode;
use platform_db::read_only::{SITE, Window};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A time in which the site or an owner is read-only.
#[derive(Serialize, ToSchema)]
struct ReadOnlyWindow {
    /// The user or organization, or `null` for the site.
    owner: Option<String>,
    /// The text that clients show when a change is refused.
    message: String,
    /// When it began.
    #[schema(format = DateTime)]
    since: String,
}

impl From<&Window> for ReadOnlyWindow {
    fn from(window: &Window) -> Self {
        Self {
            owner: (window.owner != SITE).then(|| window.name.clone()),
            message: window.message.clone(),
            since: frontend_core::time::rfc3339(window.since),
        }
    }
}

/// The options of a read-only window.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReadOnlyOptions {
    /// One line of at most 300 characters, which clients show when a change is refused.
    message: String,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, open_site, close_site))
        .routes(routes!(open_owner, close_owner))
}

/// Lists the read-only windows.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/admin/read-only", tag = "admin", operation_id = "adminListReadOnlyWindows",
    responses((status = 200, body = Vec<ReadOnlyWindow>)),
)]
async fn list(
    _: SiteAdmin,
    state: State<Arc<AppState>>,
) -> Result<Json<Vec<ReadOnlyWindow>>, ApiError> {
    let windows = state.forge.db.load_windows().await?;
    let all = windows.all().map(|it| ReadOnlyWindow::from(&**it));
    Ok(Json(all.collect()))
}

/// Makes the site read-only.
///
/// Gitea has no such route.
#[utoipa::path(
    put, path = "/admin/read-only", tag = "admin", operation_id = "adminMakeSiteReadOnly",
    request_body = ReadOnlyOptions,
    responses((status = 200, body = ReadOnlyWindow)),
)]
async fn open_site(
    _: SiteAdmin,
    state: State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Body(options): Body<ReadOnlyOptions>,
) -> Result<Json<ReadOnlyWindow>, ApiError> {
    let window = super::open(&state.forge, &viewer, "", &options.message).await?;
    Ok(Json(ReadOnlyWindow::from(&window)))
}

/// Makes the site writable.
///
/// The windows of owners stay. Gitea has no such route.
#[utoipa::path(
    delete, path = "/admin/read-only", tag = "admin", operation_id = "adminMakeSiteWritable",
    responses((status = 204)),
)]
async fn close_site(_: SiteAdmin, state: State<Arc<AppState>>) -> Result<StatusCode, ApiError> {
    super::close(&state.forge, "").await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Makes a user or an organization read-only.
///
/// Gitea has no such route.
#[utoipa::path(
    put, path = "/admin/read-only/{name}", tag = "admin", operation_id = "adminMakeOwnerReadOnly",
    params(("name" = String, Path)),
    request_body = ReadOnlyOptions,
    responses((status = 200, body = ReadOnlyWindow)),
)]
async fn open_owner(
    _: SiteAdmin,
    state: State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    Body(options): Body<ReadOnlyOptions>,
) -> Result<Json<ReadOnlyWindow>, ApiError> {
    let window = super::open(&state.forge, &viewer, &name, &options.message).await?;
    Ok(Json(ReadOnlyWindow::from(&window)))
}

/// Makes a user or an organization writable.
///
/// Gitea has no such route.
#[utoipa::path(
    delete, path = "/admin/read-only/{name}", tag = "admin", operation_id = "adminMakeOwnerWritable",
    params(("name" = String, Path)),
    responses((status = 204)),
)]
async fn close_owner(
    _: SiteAdmin,
    state: State<Arc<AppState>>,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    super::close(&state.forge, &name).await?;
    Ok(StatusCode::NO_CONTENT)
}
