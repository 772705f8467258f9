//! The rules for profiles and keys that all APIs share.

use domain::permissions::authorize_browsing;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Access, User, Viewer};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{permitted, signed_in};
use http::StatusCode;

/// Returns the viewer for looking up a profile. Any token finds public ones; the others need `read:user`.
pub fn profile_reader(viewer: &Viewer) -> &Viewer {
    match authorize_browsing(viewer, Category::User) {
        Access::Granted => viewer,
        _ => &Viewer::Anonymous,
    }
}

/// Fails unless the viewer's credentials may add an SSH key to an account.
pub fn authorize_new_key(viewer: &Viewer) -> Result<(), ApiError> {
    // The key would reach what the token no longer does.
    if viewer.user().is_some_and(|user| {
        user.aged_token
            .as_ref()
            .is_some_and(|it| it.withholds_grants || user.is_admin)
    }) {
        return Err(ApiError::forbidden(domain::permissions::Reason::TokenAge));
    }
    if viewer.signed_in().is_some_and(|it| it.scopes.is_all()) {
        return Ok(());
    }
    let message = "a key may do all that its account may: add it with the password, or with a token of scope \"all\"";
    Err(ApiError::new(StatusCode::FORBIDDEN, message))
}

/// Returns the viewer's account if its credentials may list its SSH keys, or change them.
pub fn key_holder(viewer: &Viewer, level: Level) -> Result<&User, ApiError> {
    match level {
        Level::Read => permitted(viewer, level, TokenPermission::SshKeys),
        Level::Write => signed_in(viewer, level, Category::User),
    }
}
