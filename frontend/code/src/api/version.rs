use axum::Json;
use serde::Serialize;
use utoipa::ToSchema;

/// The Gitea release whose API this server follows, which Gitea's SDKs use for feature detection.
/// This program's own version follows the plus sign.
const VERSION: &str = concat!("1.24.0+devflow-", env!("CARGO_PKG_VERSION"));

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
