//! The token endpoint.

use axum::Extension;
use axum::extract::Request;
use axum::response::Response;
use frontend_core::request::BaseUrl;
use platform_db::ReadPoint;
use serde_json::{Value, json};

use crate::OauthModule;
use crate::authorization::{Authorization, RefreshToken};
use crate::client::Client;
use crate::device::GRANT_TYPE;
use crate::endpoints::caller;
use crate::endpoints::device::Encoding;
use crate::error::ProtocolError;
use crate::parameters::Parameters;
use crate::rate_limit::Attempt;
use crate::request::check_verifier;
use crate::scope::Scope;

struct Exchange {
    module: OauthModule,
    base: BaseUrl,
    client: Client,
    parameters: Parameters,
}

pub(super) async fn exchange(
    Extension(module): Extension<OauthModule>,
    Extension(base): Extension<BaseUrl>,
    request: Request,
) -> Result<Response, ProtocolError> {
    let accepted = Encoding::accepted(request.headers());
    let (client, parameters) = caller::read(&module, request).await?;
    let exchange = Exchange {
        module,
        base,
        client,
        parameters,
    };
    if exchange.parameters.get("grant_type").is_none() && exchange.parameters.get("code").is_some()
    {
        return Ok(accepted.respond(exchange.redeem_code().await));
    }
    let tokens = match exchange.parameters.require("grant_type")? {
        "authorization_code" => exchange.redeem_code().await,
        "refresh_token" => exchange.refresh().await,
        GRANT_TYPE => return Ok(accepted.respond(exchange.poll_device().await)),
        _ => Err(ProtocolError::new(
            "unsupported_grant_type",
            format!("the grant_type must be authorization_code, refresh_token or {GRANT_TYPE}"),
        )),
    };
    Ok(Encoding::Json.respond(tokens))
}

impl Exchange {
    async fn redeem_code(&self) -> Result<Value, ProtocolError> {
        let found = self
            .module
            .by_code(self.parameters.require("code")?)
            .await?;
        let found = found.filter(|found| found.client_id == self.client.id);
        let unknown = "the code is unknown, expired, revoked or for another client";
        let found = found.ok_or_else(|| ProtocolError::grant(unknown))?;
        // These checks come first, so that a code from a log or a history cannot revoke anything.
        let verifier = self.parameters.get("code_verifier");
        check_verifier(found.code_challenge.as_deref(), verifier)?;
        let redirect_uri = self.parameters.get("redirect_uri");
        let may_omit = found.is_github && redirect_uri.is_none();
        if !may_omit
            && found.redirect_uri.is_some()
            && found.redirect_uri.as_deref() != redirect_uri
        {
            let message = "the redirect_uri must be that of the authorization request";
            return Err(ProtocolError::grant(message));
        }
        if !found.is_code_used()
            && let Some(tokens) = self.issue(&found, None, &found.scope).await?
        {
            return Ok(tokens);
        }
        (self.module.revoke(&found, &self.client, "code used twice")).await?;
        let message = "the code was used before, so its tokens are now revoked";
        Err(ProtocolError::grant(message))
    }

    async fn poll_device(&self) -> Result<Value, ProtocolError> {
        let (module, code) = (&self.module, self.parameters.require("device_code")?);
        // In this order, an approval between the two queries is not missed.
        if let Some(request) = module.device_request(&self.client, code).await? {
            return Err(if request.is_denied {
                ProtocolError::new("access_denied", "the user did not agree")
            } else if request.expires <= module.db.now() {
                ProtocolError::new("expired_token", "the device code has expired; start again")
            } else if module.allows(Attempt::Poll(request.id)) {
                ProtocolError::new("authorization_pending", "the user has not decided yet")
            } else {
                ProtocolError::new("slow_down", "wait 5 seconds longer between polls")
            });
        }
        let unknown = "the device code is unknown, used, expired or for another client";
        let found = module.by_device_code(code).await?;
        let found = found.filter(|it| it.client_id == self.client.id && !it.is_code_used());
        let found = found.ok_or_else(|| ProtocolError::grant(unknown))?;
        let tokens = self.issue(&found, None, &found.scope).await?;
        tokens.ok_or_else(|| ProtocolError::grant(unknown))
    }

    async fn refresh(&self) -> Result<Value, ProtocolError> {
        let unknown = "the refresh token is unknown, expired, revoked or for another client";
        let token = RefreshToken::parse(self.parameters.require("refresh_token")?);
        let token = token.ok_or_else(|| ProtocolError::grant(unknown))?;
        let found = self.module.by_refresh_token(token).await?;
        let found = found.filter(|found| found.client_id == self.client.id);
        let found = found.ok_or_else(|| ProtocolError::grant(unknown))?;
        let replaced = || ProtocolError::grant("another request has just used this refresh token");
        if found.was_just_replaced(token, self.module.db.now()) {
            return Err(replaced());
        }
        if !found.is_current(token) {
            let reason = "refresh token used twice";
            self.module.revoke(&found, &self.client, reason).await?;
            let message = "the refresh token was used before, so its successors are now revoked";
            return Err(ProtocolError::grant(message));
        }
        let requested = self.parameters.get("scope").map(Scope::parse).transpose()?;
        let requested = requested.unwrap_or_else(|| found.scope.clone());
        if !found.scope.covers(&requested) {
            let message = format!("the scope exceeds the granted one: {}", found.scope);
            return Err(ProtocolError::new("invalid_scope", message));
        }
        let scope = found.scope.with_access(requested.access.clone());
        if requested.is_public_only() && !scope.is_public_only() {
            let message = "a refresh can add public-only only with a scope such as read:user";
            return Err(ProtocolError::new("invalid_scope", message));
        }
        let tokens = self.issue(&found, Some(token), &scope).await?;
        tokens.ok_or_else(replaced)
    }

    /// Returns the response with new tokens, or `None` if another request was first.
    async fn issue(
        &self,
        authorization: &Authorization,
        used: Option<RefreshToken<'_>>,
        scope: &Scope,
    ) -> Result<Option<Value>, ProtocolError> {
        let (module, accounts) = (&self.module, &self.module.state.forge.accounts);
        let user = (accounts.by_id(authorization.user_id, ReadPoint::Linearizable)).await?;
        let user = user.filter(|user| {
            user.is_active && !user.must_change_password && !user.must_enroll_two_factor
        });
        let unusable = "the account is disabled, or must change its password first";
        let user = user.ok_or_else(|| ProtocolError::grant(unusable))?;
        let mut response = json!({
            "token_type": "bearer",
            "expires_in": authorization.token_life(&self.client).as_secs(),
            "scope": scope.to_string(),
        });
        // It is signed first, so that a failure does not use up the code or the refresh token.
        if scope.has("openid") {
            let id_token = Box::pin(module.id_token(&user, authorization, scope, &self.base));
            response["id_token"] = json!(id_token.await?);
        }
        let Some(issued) = module
            .issue(authorization, &self.client, used, scope)
            .await?
        else {
            return Ok(None);
        };
        response["access_token"] = json!(issued.access_token.reveal());
        if !self.client.has_long_lived_tokens() && !authorization.is_github {
            response["refresh_token"] = json!(issued.refresh_token);
        }
        Ok(Some(response))
    }
}
