//! Downloads outside the REST API, which scripts request too.

use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use http::request::Parts;

use crate::AppState;
use crate::api::{ApiError, caller};
use crate::permission::{Code, Read, Repo, RepoUnit};
use crate::request::Peer;

/// [`Repo<Read, U>`] for downloads: without a session, the viewer is identified as in the REST API.
/// Later extractors see that viewer.
#[derive(Clone, Debug)]
pub struct Downloadable<U = Code>(Repo<Read, U>);

impl<U: RepoUnit> FromRequestParts<Arc<AppState>> for Downloadable<U> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let mut repo = Repo::from_request_parts(parts, state).await;
        if repo.is_err() && authenticate_download(parts, state).await? {
            repo = Repo::from_request_parts(parts, state).await;
        }
        repo.map(Self)
    }
}

impl<U> Deref for Downloadable<U> {
    type Target = Repository;

    fn deref(&self) -> &Repository {
        &self.0
    }
}

/// Identifies a viewer without a session as the REST API does, and returns whether it found one.
///
/// Call it only after anonymous access has failed: credentials on a public download may be meant
/// for a proxy in front of this server.
#[boxed::future]
pub async fn authenticate_download(parts: &mut Parts, state: &AppState) -> Result<bool, ApiError> {
    if !matches!(parts.extensions.get(), None | Some(Viewer::Anonymous)) {
        return Ok(false);
    }
    let peer = Peer::of(&parts.extensions);
    let viewer = caller::viewer(state, &parts.uri, &parts.headers, peer).await?;
    let is_identified = viewer != Viewer::Anonymous;
    parts.extensions.insert(viewer);
    Ok(is_identified)
}
