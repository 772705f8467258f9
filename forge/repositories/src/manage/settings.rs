//! Changing the settings and the deploy keys of a repository.

use domain::keys::{Key, KeyOwner, NewKey};
use domain::repositories::Edit;
use domain::tokens::Level;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::lookup::require_git_permissions;
use frontend_core::permission::{Administer, Repo};
use http::StatusCode;

use super::{FieldError, authorize_visibility};

/// Changes the settings of a repository that the viewer administers.
#[boxed::future]
pub async fn edit(
    state: &AppState,
    viewer: &Viewer,
    repository: &Repository,
    edit: Edit<'_>,
) -> Result<Repository, FieldError> {
    if edit.needs_administrator(repository) {
        ApiError::require(domain::authorize(
            viewer,
            domain::Action::Administer,
            Some(repository),
        ))
        .map_err(|error| FieldError { field: None, error })?;
    }
    authorize_visibility(viewer, edit.visibility.unwrap_or(repository.visibility))?;
    let edit = Edit {
        viewer: Some(viewer),
        ..edit
    };
    Ok(state.forge.repositories.edit(repository, edit).await?)
}

/// Returns the owner of a repository's deploy keys. Only its administrators see and change them.
pub fn deploy_key_owner(repo: &Repo<Administer>, viewer: &Viewer) -> Result<KeyOwner, ApiError> {
    Ok(KeyOwner::Repository {
        repository: repo.key,
        by: viewer.account().ok_or_else(ApiError::not_found)?,
    })
}

/// Adds a deploy key, unless it would outlive the limits of the viewer's token.
#[boxed::future]
pub async fn add_deploy_key(
    state: &AppState,
    viewer: &Viewer,
    repo: &Repo<Administer>,
    key: NewKey<'_>,
) -> Result<Key, ApiError> {
    let owner = deploy_key_owner(repo, viewer)?;
    ApiError::refuse_delegated(viewer)?;
    require_git_permissions(
        viewer,
        if key.read_only {
            Level::Read
        } else {
            Level::Write
        },
    )?;
    let signed_in = viewer.signed_in();
    if signed_in.is_some_and(|signed_in| signed_in.scopes.public_only()) {
        let message = "the key would go on when the repository is private, which this token does not reach: use one without \"public-only\"";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    Ok(state.forge.keys.add(owner, key).await?)
}
