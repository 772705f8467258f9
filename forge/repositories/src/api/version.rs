//! Routes that describe the server.

use axum::Json;
use frontend_content::limits::MAX_JSON_FILE_BYTES;
use frontend_core::limits::{PAGE_DEFAULT, PAGE_MAX};
use serde::Serialize;
use utoipa::ToSchema;

use crate::limits::TREE_PAGE_SIZE;

/// The Gitea release whose API this server follows, which Gitea's SDKs use for feature detection.
/// This program's own version follows the plus sign.
const VERSION: &str = concat!("1.26.0+devflow-", env!("CARGO_PKG_VERSION"));

/// The server's version.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ServerVersion {
    version: &'static str,
}

/// Gets the server's version.
#[utoipa::path(
    get,
    path = "/version",
    tag = "miscellaneous",
    operation_id = "getVersion",
    responses((status = 200, body = ServerVersion)),
)]
pub(super) async fn get() -> Json<ServerVersion> {
    Json(ServerVersion { version: VERSION })
}

/// The limits of the REST API.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct GeneralAPISettings {
    max_response_items: u32,
    default_paging_num: u32,
    default_git_trees_per_page: usize,
    /// The largest file whose content is included in a JSON response, in bytes.
    default_max_blob_size: u64,
}

/// Gets the limits of the REST API.
#[utoipa::path(
    get,
    path = "/settings/api",
    tag = "settings",
    operation_id = "getGeneralAPISettings",
    responses((status = 200, body = GeneralAPISettings)),
)]
pub(super) async fn api_settings() -> Json<GeneralAPISettings> {
    Json(GeneralAPISettings {
        max_response_items: PAGE_MAX,
        default_paging_num: PAGE_DEFAULT,
        default_git_trees_per_page: TREE_PAGE_SIZE,
        default_max_blob_size: MAX_JSON_FILE_BYTES,
    })
}
