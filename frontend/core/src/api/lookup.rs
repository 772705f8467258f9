//! Account lookups that fail with the REST API's errors. Handlers get repositories through
//! [`Repo`](crate::permission::Repo).

use domain::permissions::authorize_account;
use domain::tokens::{Category, Level};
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
