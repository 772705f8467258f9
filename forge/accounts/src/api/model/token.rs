use std::collections::BTreeMap;

use domain::tokens::{Token, TokenSecret};
use domain::{DbError, Viewer};
use frontend_core::AppState;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

use crate::token_access::TokenDetails;

/// An access token. As in Gitea, `sha1` holds the secret, and only in the response that creates the
/// token.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AccessToken {
    id: i64,
    name: String,
    sha1: String,
    token_last_eight: String,
    scopes: Vec<String>,
    /// The level of each permission that `scopes` names.
    #[serde(skip_serializing_if = "Option::is_none")]
    permissions: Option<BTreeMap<String, String>>,
    /// The only repositories that it is for; absent if it is for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    repositories: Option<Vec<String>>,
    /// The user who was shown a service token; absent if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    issuer: Option<String>,
    /// Whether a service token's issuer is no longer an owner of its organization.
    #[serde(skip_serializing_if = "Option::is_none")]
    needs_rotation: Option<bool>,
    created_at: String,
    last_used_at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
}

impl AccessToken {
    /// Describes a page of tokens.
    pub(crate) async fn list(
        state: &AppState,
        viewer: &Viewer,
        tokens: &[Token],
    ) -> Result<Vec<Self>, DbError> {
        let details = TokenDetails::load(state, viewer, tokens).await?;
        Ok(tokens
            .iter()
            .map(|token| Self::new(token, None, &details))
            .collect())
    }

    /// Describes a new token with its secret, which must be returned even if a name cannot be loaded.
    pub(crate) async fn created(
        state: &AppState,
        viewer: &Viewer,
        token: &Token,
        secret: &TokenSecret,
    ) -> Self {
        let details = TokenDetails::load(state, viewer, std::slice::from_ref(token)).await;
        let details =
            details.inspect_err(|error| tracing::warn!(%error, "cannot describe a new token"));
        Self::new(token, Some(secret), &details.unwrap_or_default())
    }

    fn new(token: &Token, secret: Option<&TokenSecret>, details: &TokenDetails) -> Self {
        let permissions = token.scopes.permissions().iter();
        let permissions = BTreeMap::from_iter(
            permissions.map(|(it, level)| (it.name().to_owned(), level.to_string())),
        );
        Self {
            id: token.id.0,
            name: token.name.clone(),
            sha1: secret
                .map(|secret| secret.reveal().to_owned())
                .unwrap_or_default(),
            token_last_eight: token.last_eight.clone(),
            scopes: token.scopes.names(),
            permissions: (!permissions.is_empty()).then_some(permissions),
            repositories: details.repositories(token),
            issuer: details.issued(token).and_then(|it| it.creator.clone()),
            needs_rotation: details.issued(token).map(|it| it.needs_rotation),
            created_at: rfc3339(token.created),
            last_used_at: rfc3339(token.last_used.unwrap_or(token.created)),
            expires_at: token.expires.map(rfc3339),
        }
    }
}
