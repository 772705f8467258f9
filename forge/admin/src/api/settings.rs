//! Routes that describe what this server offers.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

/// The repository features that are turned off.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct GeneralRepoSettings {
    mirrors_disabled: bool,
    http_git_disabled: bool,
    migrations_disabled: bool,
    stars_disabled: bool,
    time_tracking_disabled: bool,
    lfs_disabled: bool,
}

/// Gets the repository features that are turned off.
#[utoipa::path(
    get,
    path = "/settings/repository",
    tag = "settings",
    operation_id = "getGeneralRepositorySettings",
    responses((status = 200, body = GeneralRepoSettings)),
)]
pub(super) async fn repository() -> Json<GeneralRepoSettings> {
    Json(GeneralRepoSettings {
        mirrors_disabled: false,
        http_git_disabled: false,
        migrations_disabled: false,
        stars_disabled: false,
        time_tracking_disabled: false,
        lfs_disabled: false,
    })
}

/// The settings of the web pages.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct GeneralUISettings {
    /// `system` follows the visitor's light or dark mode.
    default_theme: &'static str,
    allowed_reactions: Vec<String>,
    custom_emojis: Vec<String>,
}

/// Gets the settings of the web pages.
#[utoipa::path(
    get,
    path = "/settings/ui",
    tag = "settings",
    operation_id = "getGeneralUISettings",
    responses((status = 200, body = GeneralUISettings)),
)]
pub(super) async fn ui() -> Json<GeneralUISettings> {
    Json(GeneralUISettings {
        default_theme: "system",
        allowed_reactions: Vec::new(),
        custom_emojis: Vec::new(),
    })
}

/// Describes the server in the NodeInfo 2.1 format.
///
/// The server does not federate, so it lists no protocols and shares no usage figures.
#[utoipa::path(
    get,
    path = "/nodeinfo",
    tag = "miscellaneous",
    operation_id = "getNodeInfo",
    responses((status = 200, body = Object)),
)]
pub(super) async fn node_info(State(state): State<Arc<AppState>>) -> Json<Value> {
    Json(json!({
        "version": "2.1",
        "software": { "name": "devflow-code", "version": env!("CARGO_PKG_VERSION") },
        "protocols": [],
        "services": { "inbound": [], "outbound": [] },
        "openRegistrations": state.site().sign_up.enabled,
        "usage": { "users": {} },
        "metadata": {},
    }))
}
