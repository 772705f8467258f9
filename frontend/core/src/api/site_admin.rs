use axum::extract::FromRequestParts;
use domain::Viewer;
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use http::request::Parts;

use crate::api::ApiError;

/// An extractor that admits only site administrators whose credentials have the admin scope.
#[derive(Clone, Copy, Debug)]
pub struct SiteAdmin;

impl<S: Send + Sync> FromRequestParts<S> for SiteAdmin {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let level = match parts.method.is_safe() {
            true => Level::Read,
            false => Level::Write,
        };
        ApiError::require(authorize_administration(viewer, level)).map(|()| Self)
    }
}
