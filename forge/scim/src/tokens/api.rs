//! The REST routes of SCIM tokens.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::{parse_rfc3339, rfc3339};
use http::StatusCode;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ScimModule;
use crate::tokens::Token;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(revoke))
}

/// A token with which an identity provider provisions users and groups.
#[derive(Serialize, ToSchema)]
struct ScimToken {
    id: i64,
    provider: String,
    /// The secret; only when the token is created.
    token: Option<String>,
    token_last_eight: String,
    /// The administrator who created it.
    creator: String,
    /// Why the token is refused, if it is.
    problem: Option<String>,
    #[schema(format = DateTime)]
    created_at: String,
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    #[schema(format = DateTime)]
    last_used_at: Option<String>,
}

/// The settings of a new SCIM token.
#[derive(Deserialize, ToSchema)]
struct CreateScimTokenOption {
    /// The name of a single sign-on provider.
    provider: String,
    /// By default the token does not expire.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
}

fn describe(module: &ScimModule, token: Token) -> ScimToken {
    ScimToken {
        problem: module.problem(&token).map(str::to_owned),
        id: token.id,
        provider: token.provider,
        token: None,
        token_last_eight: token.last_eight,
        creator: token.creator,
        created_at: rfc3339(token.created),
        expires_at: token.expires.map(rfc3339),
        last_used_at: token.last_used.map(rfc3339),
    }
}

/// Lists the SCIM tokens.
#[utoipa::path(
    get,
    path = "/admin/scim/tokens",
    tag = "admin",
    operation_id = "adminListScimTokens",
    params(PageQuery),
    responses((status = 200, body = [ScimToken])),
)]
async fn list(
    _: SiteAdmin,
    Extension(module): Extension<ScimModule>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (tokens, total) = paging.cut(module.tokens().await?);
    let tokens = Vec::from_iter(tokens.into_iter().map(|token| describe(&module, token)));
    Ok(paging.respond(&tokens, total))
}

/// Creates a SCIM token.
///
/// It works while its creator is an active site administrator.
#[utoipa::path(
    post,
    path = "/admin/scim/tokens",
    tag = "admin",
    operation_id = "adminCreateScimToken",
    request_body = CreateScimTokenOption,
    responses((status = 201, body = ScimToken)),
)]
async fn create(
    _: SiteAdmin,
    Extension(module): Extension<ScimModule>,
    Extension(viewer): Extension<Viewer>,
    Body(option): Body<CreateScimTokenOption>,
) -> Result<(StatusCode, Json<ScimToken>), ApiError> {
    ApiError::refuse_delegated(&viewer)?;
    let caller = viewer.signed_in().ok_or_else(ApiError::not_found)?;
    // The creator is the one who learns the secret.
    let creator = caller.sudo_by.as_deref().unwrap_or(&caller.user);
    let expires = match option.expires_at.as_deref().map(parse_rfc3339) {
        None => None,
        Some(Some((seconds, _))) => Some(Timestamp(u64::try_from(seconds).unwrap_or(0) * 1000)),
        Some(None) => return Err(ApiError::invalid("expires_at must be an RFC 3339 time")),
    };
    let (token, secret) = module
        .create_token(creator, &option.provider, expires)
        .await?;
    let created = ScimToken {
        token: Some(secret.reveal().to_owned()),
        ..describe(&module, token)
    };
    Ok((StatusCode::CREATED, Json(created)))
}

/// Revokes a SCIM token.
#[utoipa::path(
    delete,
    path = "/admin/scim/tokens/{id}",
    tag = "admin",
    operation_id = "adminRevokeScimToken",
    params(("id" = i64, Path, description = "The token's id")),
    responses((status = 204, description = "The token is revoked")),
)]
async fn revoke(
    _: SiteAdmin,
    Extension(module): Extension<ScimModule>,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    match module.revoke_token(id).await? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(ApiError::not_found()),
    }
}
