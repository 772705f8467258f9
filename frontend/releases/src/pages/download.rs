//! Downloading assets, also with an access token.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{FromRequestParts, Request, State};
use axum::response::Response;
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Releases, Repo, authenticate_download, path_parameters};
use frontend_core::request::{Peer, encode_path, set_file_policies};
use http::request::Parts;
use http::{HeaderValue, Method, header};
use platform_blobs::ByteRange;
use serde::Deserialize;

use crate::asset::Asset;
use crate::context::scope;
use crate::release::Selector;
use crate::store::ReleaseStore;

#[derive(Deserialize)]
struct DownloadPath {
    /// `{tag}/{name}`, or only the name for the latest release.
    file: String,
}

/// `GET /{owner}/{repo}/releases/download/{tag}/{name}` and `…/releases/latest/download/{name}`.
pub(super) async fn download(
    State(state): State<Arc<AppState>>,
    Extension(store): Extension<ReleaseStore>,
    request: Request,
) -> Result<Response, ApiError> {
    let (mut parts, _) = request.into_parts();
    let mut found = find(&state, &store, &mut parts).await;
    // Credentials on a public download may be meant for a proxy, so they are tried second.
    if found.is_err() && authenticate_download(&mut parts, &state).await? {
        found = find(&state, &store, &mut parts).await;
    }
    let asset = found?;
    let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
    let tenant = Tenant::of(viewer, Peer::of(&parts.extensions));
    let permit = state
        .fetches
        .enter(tenant, Cost::of_fetch(Some(asset.size)))
        .await?;
    let blob = asset.blob()?;
    let mut response = store
        .blobs
        .serve(&blob, &parts.method, &parts.headers)
        .await?;
    let is_resumed = matches!(ByteRange::of(&parts.headers, asset.size), ByteRange::Partial(range) if range.start > 0);
    if parts.method == Method::GET && response.status().is_success() && !is_resumed {
        store.downloads.add(asset.id, 1);
    }
    set_file_policies(response.headers_mut());
    if let Ok(value) = HeaderValue::try_from(disposition(&asset.name)) {
        response
            .headers_mut()
            .insert(header::CONTENT_DISPOSITION, value);
    }
    Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
}

async fn find(
    state: &Arc<AppState>,
    store: &ReleaseStore,
    parts: &mut Parts,
) -> Result<Asset, ApiError> {
    let repo = Repo::<Read, Releases>::from_request_parts(parts, state).await?;
    let DownloadPath { file } = path_parameters(parts).await?;
    let scope = scope(&repo, parts.extensions.get().unwrap_or(&Viewer::Anonymous));
    let (tag, name) = file.rsplit_once('/').unwrap_or(("", &file));
    let release = match store.find(scope, Selector::Tag(tag)).await? {
        // Gitea's address for the latest release is `download/latest/{name}`.
        None if matches!(tag, "" | "latest") => store.find(scope, Selector::Latest).await?,
        release => release,
    };
    let release = release.ok_or_else(ApiError::not_found)?;
    let asset = store.asset_by_name(&release, name).await?;
    asset.ok_or_else(ApiError::not_found)
}

/// Formats `Content-Disposition` with an ASCII name for old clients and the real one (RFC 6266).
fn disposition(name: &str) -> String {
    let is_plain = |c: char| c == ' ' || (c.is_ascii_graphic() && !matches!(c, '"' | '%' | ';'));
    let plain = name.replace(|c| !is_plain(c), "_");
    format!(
        "attachment; filename=\"{plain}\"; filename*=UTF-8''{}",
        encode_path(name)
    )
}
