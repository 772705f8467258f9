//! Discovery and registration for editors and other MCP clients (RFC 9728 and RFC 7591).

use axum::body::Body;
use axum::{Extension, Json};
use frontend_core::request::{BaseUrl, read_body};
use http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::Client;
use crate::error::ProtocolError;
use crate::limits::BODY_BYTES;
use crate::{OauthModule, redirect_uri};

#[derive(Deserialize)]
struct Metadata {
    client_name: Option<String>,
    redirect_uris: Vec<String>,
}

pub(super) async fn resource(Extension(base): Extension<BaseUrl>) -> Json<Value> {
    Json(json!({
        "resource": format!("{}/mcp", base.as_str()),
        "authorization_servers": [base.as_str()],
        "scopes_supported": ["write:repository", "write:issue", "read:package"],
        "bearer_methods_supported": ["header"],
    }))
}

/// Returns an id that holds the client's metadata, so an anonymous request stores nothing.
pub(super) async fn register(
    Extension(module): Extension<OauthModule>,
    body: Body,
) -> Result<(StatusCode, Json<Value>), ProtocolError> {
    let invalid = |cause: String| ProtocolError::new("invalid_client_metadata", cause);
    let bytes = read_body(body, &module.state.runtime, BODY_BYTES)
        .await
        .map_err(|it| invalid(it.to_string()))?;
    let Metadata {
        client_name,
        mut redirect_uris,
    } = serde_json::from_slice(&bytes).map_err(|it| invalid(it.to_string()))?;
    redirect_uris.retain(|it| redirect_uri::is_native(it));
    let name = client_name.unwrap_or_else(|| "An unnamed program".to_owned());
    let Some(client) = Client::register(&name, &redirect_uris) else {
        let message = "a program can register only a few loopback addresses or links to a known editor; register a web service in the settings";
        return Err(ProtocolError::new("invalid_redirect_uri", message));
    };
    let metadata = json!({
        "client_id": client.id, "client_name": client.name, "redirect_uris": redirect_uris, "token_endpoint_auth_method": "none",
        "grant_types": ["authorization_code", "refresh_token"], "response_types": ["code"],
    });
    Ok((StatusCode::CREATED, Json(metadata)))
}
