use domain::tokens::{Token, TokenSecret};
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

/// An access token. As in Gitea, `sha1` holds the secret, and only in the response that creates the
/// token.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AccessToken {
    id: i64,
    name: String,
    sha1: String,
    token_last_eight: String,
    scopes: Vec<String>,
    created_at: String,
    last_used_at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
}

impl AccessToken {
    pub(crate) fn new(token: &Token, secret: Option<&TokenSecret>) -> Self {
        Self {
            id: token.id.0,
            name: token.name.clone(),
            sha1: secret
                .map(|secret| secret.reveal().to_owned())
                .unwrap_or_default(),
            token_last_eight: token.last_eight.clone(),
            scopes: token.scopes.names(),
            created_at: rfc3339(token.created),
            last_used_at: rfc3339(token.last_used.unwrap_or(token.created)),
            expires_at: token.expires.map(rfc3339),
        }
    }
}
