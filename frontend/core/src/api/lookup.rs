use domain::permissions::authorize_account;
use domain::tokens::{Category, Level};
use domain::{Action, Repository, User, Viewer, authorize};

use crate::AppState;
use crate::api::ApiError;

/// The repository that a path names, if the viewer may do that with it.
pub async fn repository(
    state: &AppState,
    viewer: &Viewer,
    action: Action,
    owner: &str,
    name: &str,
) -> Result<Repository, ApiError> {
    let found = state.forge.repositories.find(owner, name).await?;
    ApiError::require(authorize(viewer, action, found.as_ref()))?;
    found.ok_or_else(ApiError::not_found)
}

/// The account that a path names.
pub async fn user(state: &AppState, name: &str) -> Result<User, ApiError> {
    state
        .forge
        .accounts
        .by_name(name)
        .await?
        .ok_or_else(ApiError::not_found)
}

/// The viewer's account, if its proof may be used so.
pub fn signed_in(viewer: &Viewer, level: Level, category: Category) -> Result<&User, ApiError> {
    ApiError::require(authorize_account(viewer, level, category))?;
    viewer.user().ok_or_else(ApiError::not_found)
}
