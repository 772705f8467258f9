use axum::extract::FromRequestParts;
use domain::permissions::{Reason, authorize_administration};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Viewer};
use http::request::Parts;

use crate::api::ApiError;

/// An extractor that admits only site administrators whose credentials have the admin scope. On the
/// routes of the audit log, its permission suffices.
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
        let log = &TokenPermission::AuditLog;
        let reads_log = level == Level::Read
            && parts.extensions.get::<TokenPermission>() == Some(log)
            && viewer
                .signed_in()
                .is_some_and(|it| it.scopes.permissions().contains_key(log));
        match authorize_administration(viewer, level) {
            Access::Forbidden(Reason::Scope { .. }) if reads_log => Ok(Self),
            access => ApiError::require(access).map(|()| Self),
        }
    }
}
