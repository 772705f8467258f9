//! Routes for the public key with which the site's commits are verified.

use std::sync::Arc;

use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use http::StatusCode;

/// Gets the site's OpenPGP signing key, followed by any former ones.
#[utoipa::path(
    get,
    path = "/signing-key.gpg",
    tag = "miscellaneous",
    operation_id = "getSigningKey",
    responses((status = 200, body = String, content_type = "text/plain")),
)]
pub(super) async fn of_site(State(state): State<Arc<AppState>>) -> Result<String, ApiError> {
    let secrets = &state.forge.secrets;
    // Creates the key if nothing was signed yet.
    secrets.signing_key().await?;
    let keys = secrets.public_signing_keys().await?;
    if keys.is_empty() {
        let message =
            "this site has no signing key, because it has no encryption key to store one with";
        return Err(ApiError::new(StatusCode::NOT_FOUND, message));
    }
    Ok(keys.iter().map(|key| key.armored()).collect())
}

/// Gets the key that signs the server's commits in a repository, which is the site's.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/signing-key.gpg",
    tag = "repository",
    operation_id = "repoSigningKey",
    responses((status = 200, body = String, content_type = "text/plain")),
)]
pub(super) async fn of_repository(
    state: State<Arc<AppState>>,
    _: Repo<Read>,
) -> Result<String, ApiError> {
    of_site(state).await
}
