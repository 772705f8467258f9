//! Account lookups that fail with the REST API's errors. Handlers get repositories through
//! [`Repo`](crate::permission::Repo).

use domain::permissions::{authorize_account, authorize_account_permission, authorize_browsing};
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Namespace, User, Viewer};

use crate::AppState;
use crate::api::ApiError;

/// Finds a user or an organisation that the viewer may see, or fails with 404.
#[boxed::future]
pub async fn namespace(
    state: &AppState,
    viewer: &Viewer,
    name: &str,
) -> Result<Namespace, ApiError> {
    let found = state.forge.organizations.namespace(viewer, name).await?;
    found.ok_or_else(ApiError::not_found)
}

/// Finds a user, never an organisation, that the viewer may see, or fails with 404.
#[boxed::future]
pub async fn user(state: &AppState, viewer: &Viewer, name: &str) -> Result<User, ApiError> {
    state
        .forge
        .accounts
        .find_visible(viewer, name)
        .await?
        .ok_or_else(ApiError::not_found)
}

/// Returns the viewer's account if its credentials have the scope.
pub fn signed_in(viewer: &Viewer, level: Level, category: Category) -> Result<&User, ApiError> {
    ApiError::require(authorize_account(viewer, level, category))?;
    viewer.user().ok_or_else(ApiError::not_found)
}

/// Returns the viewer's account if its credentials have the permission.
pub fn permitted(
    viewer: &Viewer,
    level: Level,
    permission: TokenPermission,
) -> Result<&User, ApiError> {
    ApiError::require(authorize_account_permission(viewer, level, permission))?;
    viewer.user().ok_or_else(ApiError::not_found)
}

/// Returns the viewer's account if its credentials may request a category's listings. The caller must
/// show only what the viewer may read.
pub fn browsing(viewer: &Viewer, category: Category) -> Result<&User, ApiError> {
    ApiError::require(authorize_browsing(viewer, category))?;
    viewer
        .user()
        .map_or_else(|| signed_in(viewer, Level::Read, category), Ok)
}

/// Like [`signed_in`] for the whole category of repositories, within one repository that the viewer is
/// known to administer. A token for chosen repositories can pass.
pub fn with_all_permissions(viewer: &Viewer, level: Level) -> Result<&User, ApiError> {
    match viewer.signed_in() {
        Some(it) if it.scopes.include(level, Category::Repository) => Ok(&it.user),
        _ => signed_in(viewer, level, Category::Repository),
    }
}

/// Fails unless the viewer's credentials may do what a key or a mirror that they set up will do:
/// fetch, or push anything.
pub fn require_git_permissions(viewer: &Viewer, level: Level) -> Result<(), ApiError> {
    permitted(viewer, level, TokenPermission::Contents)?;
    if level == Level::Write {
        permitted(viewer, level, TokenPermission::Workflows)?;
    }
    Ok(())
}
