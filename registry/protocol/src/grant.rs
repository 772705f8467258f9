//! Grants: signed credentials for the upload requests to which a client sends no access token.

use domain::Viewer;
use frontend_core::auth::Proof;
use frontend_core::request::Peer;
use frontend_core::signed_token::{Purpose, SigningKey};
use http::{StatusCode, header};
use runtime::Timestamp;

use crate::limits::GRANT_LIFETIME;
use crate::{Context, Error, Result};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-27 package upload grants");

/// Tells grants from access tokens.
const PREFIX: &str = "grant.";

/// The viewer, the registry's path, and the segments with which a request's path must start.
type Claims = (Proof, String, Vec<String>);

impl Context {
    /// Returns a grant and its expiry. As a bearer token or as the query parameter `grant`, it stands
    /// for the viewer in requests at or below a path. The permission is checked again then.
    #[boxed::future]
    pub async fn grant(&self, path: &[&str]) -> Result<(String, Timestamp)> {
        let key = SigningKey::of(&self.registry().state, PURPOSE).await?;
        let expires = self.now().plus(GRANT_LIFETIME);
        let claims = (Proof::of(&self.viewer), self.root(), path);
        Ok((format!("{PREFIX}{}", key.sign(&claims, expires)), expires))
    }

    /// Returns the viewer of the request's grant, if it has one.
    pub(crate) async fn granted_viewer(&self) -> Result<Option<Viewer>> {
        let (state, in_query) = (&self.registry().state, self.query("grant"));
        let bearer = (self.header(header::AUTHORIZATION)).and_then(|it| it.strip_prefix("Bearer "));
        let token = in_query.as_deref().or(bearer);
        let Some(grant) = token.and_then(|it| it.strip_prefix(PREFIX)) else {
            return Ok(None);
        };
        let key = SigningKey::of(state, PURPOSE).await?;
        match key.verify::<Claims>(grant, self.now()) {
            Some((proof, root, path)) if root == self.root() && self.path.starts_with(&path) => {
                let peer = Peer::of(&self.parts.extensions);
                Ok(Some(proof.viewer(state, peer).await?))
            }
            _ => Err(Error::new(
                StatusCode::UNAUTHORIZED,
                "the upload's grant has expired or is for another path",
            )),
        }
    }

    /// Returns the registry's address without its host, which can differ between frontends.
    fn root(&self) -> &str {
        &self.site.url[self.site.base_url.len()..]
    }
}
