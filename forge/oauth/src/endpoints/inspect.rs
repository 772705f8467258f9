//! The endpoints that take an issued token: userinfo, introspection (RFC 7662) and revocation
//! (RFC 7009).

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::User;
use domain::tokens::{AuthenticateError, TokenSecret};
use frontend_core::auth::presented_token;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use http::HeaderMap;
use http::{Method, StatusCode};
use platform_db::{DbError, ReadPoint};
use runtime::Timestamp;
use serde_json::{Value, json};

use crate::OauthModule;
use crate::authorization::{Authorization, RefreshToken};
use crate::endpoints::caller;
use crate::error::ProtocolError;
use crate::scope::Scope;

/// An access token or a refresh token that can be used now.
struct ActiveToken {
    user: User,
    authorization: Authorization,
    scope: Scope,
    expires: Option<Timestamp>,
}

impl OauthModule {
    async fn access_token(&self, secret: &TokenSecret) -> Result<Option<ActiveToken>, DbError> {
        let found = match self.state.forge.tokens.authenticate(secret).await {
            Ok(found) => found,
            Err(AuthenticateError::Db(error)) => return Err(error),
            Err(_) => return Ok(None),
        };
        let authorization = self.by_access_token(&found.user, found.token.id).await?;
        Ok(authorization.map(|authorization| ActiveToken {
            scope: authorization.scope.with_access(Some(found.token.scopes)),
            expires: found.token.expires,
            user: found.user,
            authorization,
        }))
    }

    async fn refresh_token(&self, token: RefreshToken<'_>) -> Result<Option<ActiveToken>, DbError> {
        let found = self.by_refresh_token(token).await?;
        let Some(authorization) = found.filter(|found| found.is_current(token)) else {
            return Ok(None);
        };
        let accounts = &self.state.forge.accounts;
        let user = (accounts.by_id(authorization.user_id, ReadPoint::Linearizable)).await?;
        Ok(user.map(|user| ActiveToken {
            scope: authorization.scope.clone(),
            expires: Some(authorization.expires),
            user,
            authorization,
        }))
    }

    async fn active_token(&self, text: &str) -> Result<Option<ActiveToken>, DbError> {
        let found = match (TokenSecret::parse(text), RefreshToken::parse(text)) {
            (Some(secret), _) => self.access_token(&secret).await?,
            (_, Some(token)) => self.refresh_token(token).await?,
            _ => None,
        };
        Ok(found
            .filter(|found| !found.user.must_change_password && !found.user.must_enroll_two_factor))
    }
}

pub(super) async fn userinfo(
    Extension(module): Extension<OauthModule>,
    Extension(base): Extension<BaseUrl>,
    headers: HeaderMap,
) -> Result<Json<Value>, ProtocolError> {
    let message = "send a valid access token of an OAuth application in the Authorization header";
    let invalid = || ProtocolError::new("invalid_token", message);
    let secret = presented_token(&headers).ok_or_else(invalid)?;
    let token = module
        .active_token(secret.reveal())
        .await?
        .ok_or_else(invalid)?;
    let claims = module.claims(&token.user, &token.scope, &base);
    Ok(Json(claims.await?))
}

/// Describes a token to the confidential client that it was issued to.
pub(super) async fn introspect(
    Extension(module): Extension<OauthModule>,
    Extension(base): Extension<BaseUrl>,
    request: Request,
) -> Result<Json<Value>, ProtocolError> {
    let (client, parameters) = caller::read(&module, request).await?;
    if !client.is_confidential() {
        let message = "only a confidential client may introspect tokens";
        return Err(ProtocolError::new("invalid_client", message));
    }
    let token = module.active_token(parameters.require("token")?).await?;
    let Some(token) = token.filter(|token| token.authorization.client_id == client.id) else {
        return Ok(Json(json!({"active": false})));
    };
    Ok(Json(json!({
        "active": true,
        "scope": token.scope.to_string(),
        "client_id": client.id,
        "aud": [client.id],
        "iss": base.as_str(),
        "sub": token.user.id.to_string(),
        "username": token.user.name,
        "exp": token.expires.map(Timestamp::seconds),
    })))
}

/// Ends the authorization of an access token or a refresh token. An unknown token is no error.
pub(super) async fn revoke(
    Extension(module): Extension<OauthModule>,
    request: Request,
) -> Result<(), ProtocolError> {
    let (client, parameters) = caller::read(&module, request).await?;
    let text = parameters.require("token")?;
    let found = match (TokenSecret::parse(text), RefreshToken::parse(text)) {
        (Some(secret), _) => (module.access_token(&secret).await?).map(|it| it.authorization),
        (_, Some(token)) => module.by_refresh_token(token).await?,
        _ => None,
    };
    match found {
        None => Ok(()),
        Some(found) if found.client_id == client.id => Ok(module
            .revoke(&found, &client, "requested by the client")
            .await?),
        Some(_) => Err(ProtocolError::grant(
            "the token was issued to another client",
        )),
    }
}

/// Serves GitHub's routes with which a client checks one of its tokens, revokes it, or revokes its whole grant.
pub(super) async fn manage(
    Extension(module): Extension<OauthModule>,
    mut request: Request,
) -> Result<Response, ProtocolError> {
    let (method, is_grant) = (
        request.method().clone(),
        request.uri().path().ends_with("/grant"),
    );
    request.headers_mut().insert(
        http::header::CONTENT_TYPE,
        http::HeaderValue::from_static("application/json"),
    );
    let (client, parameters) = caller::read(&module, request).await?;
    let secret = parameters.require("access_token")?;
    let token = module.active_token(secret).await?;
    let Some(token) =
        token.filter(|it| client.is_confidential() && it.authorization.client_id == client.id)
    else {
        return Ok((
            StatusCode::NOT_FOUND,
            Json(json!({ "message": "Not Found" })),
        )
            .into_response());
    };
    if method == Method::POST {
        return Ok(Json(json!({
            "token": secret, "scopes": Vec::from_iter(token.scope.to_string().split_whitespace()), "expires_at": token.expires.map(rfc3339),
            "app": { "client_id": client.id, "name": client.name }, "user": { "id": token.user.id, "login": token.user.name },
        })).into_response());
    }
    module
        .revoke(&token.authorization, &client, "requested by the client")
        .await?;
    if is_grant
        && let Some(grant) = module
            .grants(&token.user)
            .await?
            .into_iter()
            .find(|it| it.client_id == client.id)
    {
        module.revoke_grants(&token.user, &grant).await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}
