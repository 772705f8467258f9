//! Downloading assets, also with an access token.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{FromRequestParts, Request, State};
use axum::response::Response;
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Releases, Repo, authenticate_download, path_parameters};
use http::request::Parts;
use serde::Deserialize;

use crate::asset::Asset;
use crate::release::{Scope, Selector};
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
    store.serve(&state, &found?, &parts).await
}

async fn find(
    state: &Arc<AppState>,
    store: &ReleaseStore,
    parts: &mut Parts,
) -> Result<Asset, ApiError> {
    let repo = Repo::<Read, Releases>::from_request_parts(parts, state).await?;
    let DownloadPath { file } = path_parameters(parts).await?;
    let scope = Scope::of(&repo, parts.extensions.get().unwrap_or(&Viewer::Anonymous));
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
