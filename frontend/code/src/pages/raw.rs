use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_ui::error::PageError;
use git_store::View;
use http::{HeaderMap, StatusCode};

use crate::content::RawFile;
use crate::pages::location::{Location, RefKind};

/// `GET /{owner}/{repo}/raw/{kind}/{ref}/{path}`: downloads a file.
pub(super) async fn raw(
    State(state): State<Arc<AppState>>,
    Path((_, _, kind, rest)): Path<(String, String, String, String)>,
    headers: HeaderMap,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let kind = RefKind::parse(&kind).ok_or_else(PageError::not_found)?;
    let location = Location::find(&view, kind, &rest).ok_or_else(PageError::not_found)?;
    let file = RawFile::read(&view, location.tip, &location.path).await?;
    let file = file.ok_or_else(PageError::not_found)?;
    file.into_response(&location.path, &headers).ok_or_else(|| {
        let message = "This file is too large to be sent; clone the repository instead.";
        PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    })
}
