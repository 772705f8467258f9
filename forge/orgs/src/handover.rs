//! Transferring all repositories of a user, which a site administrator does when the user leaves.

use domain::permissions::{authorize_administration, authorize_namespace};
use domain::repositories::Filter;
use domain::tokens::Level;
use domain::{DbError, Page, Repository, Slice, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use serde::Serialize;
use utoipa::ToSchema;

use crate::transfer::{find_recipient, move_to};

/// The most repositories that one request tries to transfer.
pub(crate) const REPOSITORIES_PER_REQUEST: u32 = 500;

/// The result of transferring a user's repositories.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct HandoverReport {
    /// The new `owner/name` of each repository that has moved.
    pub(crate) transferred: Vec<String>,
    /// The repositories that could not be moved.
    pub(crate) failed: Vec<HandoverFailure>,
    /// The number of repositories that were not tried. Repeat the request for them.
    pub(crate) remaining: u64,
}

/// A repository that stays with its owner.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HandoverFailure {
    /// Its `owner/name`.
    pub(crate) repository: String,
    /// The cause.
    pub(crate) message: String,
}

/// Lists a user's repositories by name.
pub(crate) async fn repositories_of(
    state: &AppState,
    viewer: &Viewer,
    user: &User,
    slice: Slice,
) -> Result<Page<Repository>, DbError> {
    let filter = Filter {
        owner: Some(user.id),
        ..Filter::default()
    };
    state.forge.repositories.list(viewer, &filter, slice).await
}

/// Transfers a user's repositories one by one. One that is refused does not stop the others.
pub(crate) async fn transfer_all(
    state: &AppState,
    viewer: &Viewer,
    user: &User,
    new_owner: &str,
) -> Result<HandoverReport, ApiError> {
    ApiError::require(authorize_administration(viewer, Level::Write))?;
    let to = find_recipient(state, viewer, new_owner).await?;
    ApiError::require(authorize_namespace(viewer, &to))?;
    if to.owner.id == user.id {
        return Err(ApiError::invalid(
            "the repositories already belong to this owner",
        ));
    }
    let slice = Slice {
        limit: REPOSITORIES_PER_REQUEST,
        offset: 0,
    };
    let page = repositories_of(state, viewer, user, slice).await?;
    let mut report = HandoverReport {
        remaining: page.total.saturating_sub(slice.limit.into()),
        ..HandoverReport::default()
    };
    for repository in &page.items {
        match move_to(state, repository, &to, &[]).await {
            Ok(moved) => report.transferred.push(moved.full_name()),
            Err(error) if error.status().is_server_error() => return Err(error),
            Err(error) => report.failed.push(HandoverFailure {
                repository: repository.full_name(),
                message: error.message().to_owned(),
            }),
        }
    }
    Ok(report)
}
