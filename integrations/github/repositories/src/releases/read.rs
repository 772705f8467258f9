//! Listing and finding releases.

use axum::extract::Path;
use frontend_core::permission::Read;
use frontend_releases::{ReleaseContext, ReleaseRow, Selector};
use github_core::{Context, Error, Paging, Result, ok};
use github_models::release::Release;

use super::IdPath;

pub(super) async fn model<P>(
    cx: &Context,
    releases: &ReleaseContext<P>,
    release: ReleaseRow,
) -> Result<Release> {
    let mut models = Release::load_from(&releases.store, cx, &releases.repo, vec![release]).await?;
    models.pop().ok_or_else(Error::not_found)
}

pub(super) async fn list(cx: Context, releases: ReleaseContext<Read>, paging: Paging) -> Result {
    let store = &releases.store;
    let page = store
        .list(releases.scope(), None, None, paging.slice())
        .await?;
    let models = Release::load_from(store, &cx, &releases.repo, page.items).await?;
    Ok(paging.respond(&models, page.total))
}

pub(super) async fn latest(cx: Context, releases: ReleaseContext<Read>) -> Result {
    let release = releases.release(Selector::Latest).await?;
    Ok(ok(&model(&cx, &releases, release).await?))
}

pub(super) async fn by_id(
    cx: Context,
    releases: ReleaseContext<Read>,
    Path((_, _, id)): IdPath,
) -> Result {
    let release = releases.release(Selector::Id(id)).await?;
    Ok(ok(&model(&cx, &releases, release).await?))
}

/// Finds only a published release: clients use this route to learn whether a tag is still free.
pub(super) async fn by_tag(
    cx: Context,
    releases: ReleaseContext<Read>,
    Path((_, _, tag)): Path<(String, String, String)>,
) -> Result {
    let release = releases.release(Selector::Tag(&tag)).await?;
    if release.is_draft {
        return Err(Error::not_found());
    }
    Ok(ok(&model(&cx, &releases, release).await?))
}
