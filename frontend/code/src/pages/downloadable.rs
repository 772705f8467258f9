use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::auth::authenticate;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::Peer;
use http::request::Parts;

/// [`Repo<Read>`] for downloads, which scripts request too: without a session, the viewer is
/// identified by a token or password. Later extractors see that viewer.
pub(super) struct DownloadableRepo(Repo<Read>);

impl FromRequestParts<Arc<AppState>> for DownloadableRepo {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        if let None | Some(Viewer::Anonymous) = parts.extensions.get() {
            let viewer = authenticate(state, &parts.headers, Peer::of(&parts.extensions)).await?;
            parts.extensions.insert(viewer);
        }
        Repo::from_request_parts(parts, state).await.map(Self)
    }
}

impl Deref for DownloadableRepo {
    type Target = Repository;

    fn deref(&self) -> &Repository {
        &self.0
    }
}
