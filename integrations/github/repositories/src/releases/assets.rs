//! The files of releases.

use axum::extract::{Path, Request};
use frontend_core::permission::{Read, Write};
use frontend_releases::{NewAsset, ReleaseContext, Selector};
use github_core::{Body, Context, Error, Media, Paging, Query, Result, created, no_content, ok};
use github_models::release::ReleaseAsset;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http::request::Parts;
use serde::Deserialize;

use super::{IdPath, translate};

#[derive(Deserialize)]
pub(super) struct UploadQuery {
    name: String,
    #[serde(default)]
    label: String,
}

#[derive(Deserialize)]
pub(super) struct AssetInput {
    name: Option<String>,
    label: Option<String>,
    state: Option<String>,
}

pub(super) async fn list(
    cx: Context,
    releases: ReleaseContext<Read>,
    Path((_, _, id)): IdPath,
    paging: Paging,
) -> Result {
    let release = releases.release(Selector::Id(id)).await?;
    let page = releases.store.asset_page(&release, paging.slice()).await?;
    let models = ReleaseAsset::load(&cx, &releases.repo, &release, &page.items).await?;
    Ok(paging.respond(&models, page.total))
}

pub(super) async fn upload(
    cx: Context,
    releases: ReleaseContext<Write>,
    Path((_, _, id)): IdPath,
    Query(query): Query<UploadQuery>,
    request: Request,
) -> Result {
    let release = releases.release(Selector::Id(id)).await?;
    let (parts, body) = request.into_parts();
    let [content_type, length] =
        [CONTENT_TYPE, CONTENT_LENGTH].map(|name| parts.headers.get(name)?.to_str().ok());
    let new = NewAsset {
        name: &query.name,
        label: &query.label,
        content_type: content_type.filter(|text| !text.is_empty()),
        size: length.and_then(|length| length.parse().ok()),
    };
    let _permit = releases.admit_upload(new.size).await?;
    let asset = releases
        .upload(&release, new, body)
        .await
        .map_err(translate)?;
    let models = ReleaseAsset::load(&cx, &releases.repo, &release, &[asset]).await?;
    Ok(created(&models.first()))
}

pub(super) async fn show(
    cx: Context,
    releases: ReleaseContext<Read>,
    Path((_, _, id)): IdPath,
    media: Media,
    parts: Parts,
) -> Result {
    let (release, asset) = releases.store.find_asset(releases.scope(), id).await?;
    if media == Media::OctetStream {
        return Ok(releases.store.serve(&cx.state, &asset, &parts).await?);
    }
    let models = ReleaseAsset::load(&cx, &releases.repo, &release, &[asset]).await?;
    Ok(ok(&models.first()))
}

pub(super) async fn update(
    cx: Context,
    releases: ReleaseContext<Write>,
    Path((_, _, id)): IdPath,
    Body(input): Body<AssetInput>,
) -> Result {
    let (store, repo) = (&releases.store, &releases.repo);
    let (release, mut asset) = store.find_asset(releases.scope(), id).await?;
    if input.state.is_some_and(|state| state != "uploaded") {
        return Err(Error::unsupported("state"));
    }
    let (name, label) = (input.name.as_deref(), input.label.as_deref());
    store
        .edit_asset(repo, &release, &mut asset, name, label)
        .await
        .map_err(translate)?;
    let models = ReleaseAsset::load(&cx, repo, &release, &[asset]).await?;
    Ok(ok(&models.first()))
}

pub(super) async fn delete(releases: ReleaseContext<Write>, Path((_, _, id)): IdPath) -> Result {
    let (release, asset) = releases.store.find_asset(releases.scope(), id).await?;
    releases
        .store
        .delete_asset(&releases.repo, &release, &asset)
        .await?;
    Ok(no_content())
}
