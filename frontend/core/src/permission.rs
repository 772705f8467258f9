//! The extractor through which handlers get a repository. It names the permission, so a route
//! cannot forget the check.

use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::{FromRequestParts, OriginalUri, Path};
use domain::{Action, Repository, Viewer, authorize};
use http::StatusCode;
use http::request::Parts;
use percent_encoding::percent_decode_str;
use serde::Deserialize;

use crate::AppState;
use crate::api::ApiError;
use crate::request::BaseUrl;

/// A permission on a repository, as a type parameter of [`Repo`].
pub trait Permission: Send + Sync {
    /// The action that the viewer must be allowed.
    const ACTION: Action;
}

/// Permission to see and clone a repository.
#[derive(Clone, Copy, Debug)]
pub struct Read;

/// Permission to push to a repository.
#[derive(Clone, Copy, Debug)]
pub struct Write;

/// Permission to change a repository's settings or delete it.
#[derive(Clone, Copy, Debug)]
pub struct Administer;

impl Permission for Read {
    const ACTION: Action = Action::Read;
}

impl Permission for Write {
    const ACTION: Action = Action::Write;
}

impl Permission for Administer {
    const ACTION: Action = Action::Administer;
}

/// The repository named by the path parameters `owner` and `repo`, on which the viewer has
/// permission `P`. A repository that the viewer may not see is rejected like a missing one. A former
/// name is redirected, but only once the permission is granted.
#[derive(Clone, Debug)]
pub struct Repo<P> {
    repository: Repository,
    permission: PhantomData<P>,
}

impl<P> Repo<P> {
    /// Returns the repository.
    pub fn into_inner(self) -> Repository {
        self.repository
    }
}

impl<P> Deref for Repo<P> {
    type Target = Repository;

    fn deref(&self) -> &Repository {
        &self.repository
    }
}

#[derive(Deserialize)]
struct RepoPath {
    owner: String,
    repo: String,
}

impl<P: Permission> FromRequestParts<Arc<AppState>> for Repo<P> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let path = Path::<RepoPath>::from_request_parts(parts, state).await;
        let Path(path) = path.map_err(|error| ApiError::new(error.status(), error.body_text()))?;
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let repository = state
            .forge
            .repositories
            .find(&path.owner, &path.repo)
            .await?;
        ApiError::require(authorize(viewer, P::ACTION, repository.as_ref()))?;
        let repository = repository.ok_or_else(ApiError::not_found)?;
        if !repository.name.eq_ignore_ascii_case(&path.repo) {
            return Err(redirect(parts, &path, &repository).unwrap_or_else(ApiError::not_found));
        }
        Ok(Self {
            repository,
            permission: PhantomData,
        })
    }
}

/// Builds a redirect to the request's address with the repository's present name.
fn redirect(parts: &Parts, path: &RepoPath, repository: &Repository) -> Option<ApiError> {
    let original = parts.extensions.get::<OriginalUri>();
    let uri = original.map_or(&parts.uri, |original| &original.0);
    let mut segments: Vec<&str> = uri.path().split('/').collect();
    let is = |segment: &str, name: &str| percent_decode_str(segment).eq(name.bytes());
    let is_name = |pair: &[&str]| is(pair[0], &path.owner) && is(pair[1], &path.repo);
    let owner = segments.windows(2).position(is_name)?;
    segments[owner + 1] = &repository.name;
    let query = uri.query().map(|query| format!("?{query}"));
    let base = BaseUrl::from_parts(parts);
    let location = [
        base.as_str(),
        &segments.join("/"),
        &query.unwrap_or_default(),
    ]
    .concat();
    // Clients follow a 301 with GET, which would report success for a change that was not made.
    let status = match parts.method.is_safe() {
        true => StatusCode::MOVED_PERMANENTLY,
        false => StatusCode::TEMPORARY_REDIRECT,
    };
    let message = format!("the repository was renamed to {}", repository.full_name());
    Some(ApiError::redirect(
        status,
        message,
        location.try_into().ok()?,
    ))
}
