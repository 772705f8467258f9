//! Tells `actions/checkout` whether a repository is to be fetched from the upstream.

use axum::extract::Path;
use axum::{Extension, Json};
use http::HeaderMap;
use serde_json::{Value, json};

use super::{SourceState, binding, load};
use crate::ActionsModule;
use crate::error::Result;
use crate::upstream::is_repository_name;

/// The route, which takes a job's runtime token.
pub(crate) const ROUTE: &str = "/api/actions/checkout-sources/{owner}/{repo}";

/// `GET ROUTE`.
pub(crate) async fn locate(
    Extension(module): Extension<ActionsModule>,
    Path((owner, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Json<Value>> {
    module.engine.running_job(&headers).await?;
    let upstream = &module.upstream;
    let is_upstream = is_upstream(&module, &owner, &name).await?;
    Ok(Json(json!({
        "upstream": is_upstream.then_some(&upstream.url),
        "public_url": module.engine.state.base_url().as_str(),
    })))
}

/// Decides by the owner, so that upstream code never replaces a private or deleted repository.
async fn is_upstream(module: &ActionsModule, owner: &str, repository: &str) -> Result<bool> {
    let (upstream, repositories) = (&module.upstream, &module.engine.state.forge.repositories);
    let name = format!("{owner}/{repository}").to_ascii_lowercase();
    if upstream.url.is_empty() || !is_repository_name(&name) {
        return Ok(false);
    }
    let accounts = &upstream.accounts;
    Ok(match load(&upstream.db, &name).await? {
        Some((SourceState::PinnedUpstream, _)) => true,
        Some((SourceState::Local | SourceState::PinnedLocal, _)) => false,
        _ => {
            let bound = binding::key(&name).find(&upstream.db).await?;
            bound.is_none_or(|it| it.is_free)
                && accounts.by_name_even_disabled(owner).await?.is_none()
                && accounts.reserved_name(owner).await?.is_none()
                // An owner's former name still leads to its repositories.
                && repositories.find(owner, repository).await?.is_none()
        }
    })
}
