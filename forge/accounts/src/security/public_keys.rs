//! `/{user}.keys` and `/{user}.gpg`: a user's public keys as plain text.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use domain::keys::KeyOwner;
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use http::header;

use crate::security::keys::ALL_KEYS;

/// Middleware of the pages that serves public keys. The router cannot match the suffix of a
/// segment, and no account's name has these suffixes.
#[boxed::future]
pub async fn serve_public_keys(
    visitor: Visitor,
    request: Request,
    next: Next,
) -> Result<Response, PageError> {
    let file = visitor.path().strip_prefix('/');
    let file = file.filter(|file| !file.contains('/') && request.method().is_safe());
    let Some((name, kind @ ("keys" | "gpg"))) = file.and_then(|file| file.rsplit_once('.')) else {
        return Ok(next.run(request).await);
    };
    let forge = &visitor.state().forge;
    let user = forge.accounts.find_visible(&visitor.viewer, name).await?;
    let account = user.ok_or_else(PageError::not_found)?.id;
    let text: String = if kind == "keys" {
        let keys = forge
            .keys
            .list(KeyOwner::Account(account), ALL_KEYS)
            .await?;
        keys.items
            .into_iter()
            .map(|key| key.content + "\n")
            .collect()
    } else {
        let keys = forge.gpg_keys.list(account).await?;
        keys.iter().map(|key| key.public.armored()).collect()
    };
    // A removed key must not outlive its removal in a cache.
    Ok(([(header::CACHE_CONTROL, "private, no-cache")], text).into_response())
}
