//! The credentials of a request: in a header, in its path or query, or as a signed URL.

use std::sync::Arc;

use axum::extract::{Request, State};
use domain::Viewer;
use frontend_core::auth::{Proof, authenticate, authenticate_token};
use frontend_core::request::Peer;
use frontend_core::signed_token::{Purpose, SigningKey};
use http::{Method, StatusCode, header};

use crate::limits::SIGNED_URL_LIFETIME;
use crate::{Context, Error, PackageServer, Result, encode_segment};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-27 signed package URLs");

/// The query parameter of a signed URL.
const SIGNATURE: &str = "signature";

/// A segment that [`hide_path_token`] took out of the path, still percent-encoded.
#[derive(Clone)]
pub(crate) struct PathToken {
    /// The type for which the segment is a token. For any other type it is part of the path.
    pub(crate) format: &'static str,
    /// Its position among all non-empty segments.
    pub(crate) position: usize,
    pub(crate) text: String,
}

/// Moves a [`token_segment`](crate::Format::token_segment) to the request's extensions, because
/// paths are logged. The type of a named registry is not known yet, so every type is asked.
pub(crate) async fn hide_path_token(
    State(server): State<Arc<PackageServer>>,
    mut request: Request,
) -> Request {
    let uri = request.uri().clone();
    let mut path = Vec::from_iter(uri.path().split('/').filter(|it| !it.is_empty()));
    let start = if path.starts_with(&["api"]) {
        crate::routes::api_segments(&path)
    } else {
        crate::aliases::split(&path).map_or(2, |it| it.1)
    };
    let found = server.formats.iter().find_map(|format| {
        let position = start + format.token_segment(path.get(start..)?)?;
        (position < path.len()).then_some((format.name(), position))
    });
    if let Some((format, position)) = found {
        let text = std::mem::replace(&mut path[position], "secret").to_owned();
        let hidden = format!("/{}?{}", path.join("/"), uri.query().unwrap_or_default());
        *request.uri_mut() = hidden.parse().unwrap_or_default();
        request.extensions_mut().insert(PathToken {
            format,
            position,
            text,
        });
    }
    request
}

impl Context {
    /// Returns whether the site refuses anonymous clients even its public packages.
    pub fn requires_sign_in(&self) -> bool {
        self.registry().state.site().requires_sign_in
    }

    /// Returns the URL of a path below the registry's address, for a client that sends no
    /// credentials to it. For ten minutes it allows `GET` and `HEAD` of that path as the viewer,
    /// whose permission is checked again. An anonymous viewer gets a URL without a query. Never put
    /// it in a cached document.
    #[boxed::future]
    pub async fn signed_url(&self, path: &[&str]) -> Result<String> {
        let url = self.url_of(path);
        if self.is_anonymous() {
            return Ok(url);
        }
        let key = SigningKey::of(&self.registry().state, PURPOSE).await?;
        let claims = (Proof::of(&self.viewer), self.path_hash(path));
        let signature = key.sign(&claims, self.now().plus(SIGNED_URL_LIFETIME));
        Ok(format!("{url}?{SIGNATURE}={signature}"))
    }

    fn url_of(&self, path: &[&str]) -> String {
        (path.iter()).fold(self.site.url.clone(), |url, it| {
            url + "/" + &encode_segment(it)
        })
    }

    /// Hashes a URL without its host, which can differ between frontends.
    fn path_hash(&self, path: &[&str]) -> String {
        let url = self.url_of(path);
        let hash = blake3::hash(&url.as_bytes()[self.site.base_url.len()..]);
        hex::encode(&hash.as_bytes()[..16])
    }

    /// Returns the viewer for whom the request's URL was signed, if the signature allows it.
    async fn signed_viewer(&self, signature: &str) -> Result<Option<Viewer>> {
        let state = &self.registry().state;
        let key = SigningKey::of(state, PURPOSE).await?;
        let is_read = matches!(self.parts.method, Method::GET | Method::HEAD);
        match key.verify::<(Proof, String)>(signature, self.now()) {
            Some((proof, hash)) if is_read && hash == self.path_hash(&self.path()) => {
                let peer = Peer::of(&self.parts.extensions);
                Ok(Some(proof.viewer(state, peer).await?))
            }
            _ => Ok(None),
        }
    }

    /// Accepts a grant, a signed URL, Basic and bearer credentials, a bare token, and a token in the
    /// type's own header, path segment or query parameter, in that order.
    pub(crate) async fn authenticate(&self) -> Result<Viewer> {
        if let Some(migration) = registry_core::Migration::current() {
            return Ok(migration.viewer);
        }
        let (state, format) = (&self.registry().state, self.format);
        let (headers, peer) = (&self.parts.headers, Peer::of(&self.parts.extensions));
        let has_header = headers.contains_key(header::AUTHORIZATION);
        if let Some(viewer) = self.granted_viewer().await? {
            return Ok(viewer);
        }
        if let Some(signature) = self.query(SIGNATURE) {
            match self.signed_viewer(&signature).await? {
                Some(viewer) => return Ok(viewer),
                None if has_header => {}
                None => {
                    let message = "the URL's signature has expired or is not for this request";
                    return Err(Error::new(StatusCode::UNAUTHORIZED, message));
                }
            }
        }
        let in_query = format.token_parameter().and_then(|name| self.query(name));
        let in_path = self.parts.extensions.get::<PathToken>();
        let value = (self.header(header::AUTHORIZATION))
            .or_else(|| self.header(format.token_header()?))
            .or(in_path.map(|token| token.text.as_str()))
            .or(in_query.as_deref());
        Ok(match value.map(str::trim) {
            Some("" | "Basic Og==") => Viewer::Anonymous,
            Some(token) if !token.contains(' ') || !has_header => {
                authenticate_token(state, token, peer).await?
            }
            _ => authenticate(state, headers, peer).await?,
        })
    }
}
