//! Redirects from the former name of a user or an organisation, for routes that have neither a
//! [`Repo`](super::Repo) nor an [`Org`](super::Org) extractor.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use http::StatusCode;

use crate::AppState;
use crate::api::ApiError;
use crate::permission::redirect;

/// Middleware for pages and REST routes. It replaces the 404 for an account's former name by a
/// redirect, if the viewer may see the account.
#[boxed::future]
pub async fn redirect_former_name(
    State(state): State<Arc<AppState>>,
    request: Request,
    next: Next,
) -> Response {
    let Some(name) = account_in(request.uri().path()).map(str::to_owned) else {
        return next.run(request).await;
    };
    let (parts, body) = request.into_parts();
    let response = next.run(Request::from_parts(parts.clone(), body)).await;
    if response.status() != StatusCode::NOT_FOUND {
        return response;
    }
    let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
    match state
        .forge
        .organizations
        .follow_namespace(viewer, &name)
        .await
    {
        Ok(Some(found)) if !found.owner.name.eq_ignore_ascii_case(&name) => {
            redirect(&parts, "account", &[&name], &[&found.owner.name]).into_response()
        }
        Ok(_) => response,
        Err(error) => ApiError::from(error).into_response(),
    }
}

/// Returns the account's name in the path of an owner's page, or in a REST path without its prefix.
fn account_in(path: &str) -> Option<&str> {
    let mut segments = path.split('/').skip(1);
    match (segments.next()?, segments.next()) {
        ("users" | "packages", name) => name,
        (name, None | Some("-")) => Some(name),
        _ => None,
    }
}
