use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::{ApiError, caller};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::Peer;
use http::request::Parts;

/// [`Repo<Read>`] for downloads, which scripts request too: without a session, the viewer is
/// identified as in the REST API. Later extractors see that viewer.
pub(super) struct DownloadableRepo(Repo<Read>);

impl FromRequestParts<Arc<AppState>> for DownloadableRepo {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        if let None | Some(Viewer::Anonymous) = parts.extensions.get() {
            // Credentials on a public download may be meant for a proxy in front of this server.
            if let Ok(repo) = Repo::from_request_parts(parts, state).await {
                return Ok(Self(repo));
            }
            let peer = Peer::of(&parts.extensions);
            let viewer = caller::viewer(state, &parts.uri, &parts.headers, peer).await?;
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
