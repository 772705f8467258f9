//! The extractors through which handlers get a repository or an organisation. They name the
//! permission, so a route cannot forget the check.

mod downloadable;
mod former_name;
mod organization;

use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::{FromRequestParts, OriginalUri, Path};
use domain::permissions::{authorize_as, authorize_unit};
use domain::tokens::{Level, TokenPermission};
use domain::{Action, Repository, Unit, Viewer};
pub use downloadable::{Downloadable, authenticate_download};
pub use former_name::redirect_former_name;
use http::StatusCode;
use http::request::Parts;
pub use organization::{Anyone, Billing, Creators, Members, Org, OrgAudience, Owners};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::AppState;
use crate::api::ApiError;
use crate::request::BaseUrl;

/// A permission on a repository, as a type parameter of [`Repo`].
pub trait Permission: Send + Sync {
    /// The action that the viewer must be allowed.
    const ACTION: Action;
}

/// A unit of a repository, as a type parameter of [`Repo`].
pub trait RepoUnit: Send + Sync {
    /// The unit, or `None` for any unit.
    const UNIT: Option<Unit>;
    /// The permission that a token needs in place of the unit's.
    const TOKEN: Option<TokenPermission> = None;
}

/// Defines types that stand for the values of a trait's constant.
macro_rules! markers {
    ($trait:ident::$constant:ident: $type:ty; $($(#[$doc:meta])* $name:ident = $value:expr;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug)]
        pub struct $name;

        impl $trait for $name {
            const $constant: $type = $value;
        }
    )*};
}
use markers;

markers! {
    Permission::ACTION: Action;
    /// Permission to view a unit.
    Read = Action::Read;
    /// Permission to change a unit's content. An archived repository refuses it.
    Write = Action::Write;
    /// Change the description, the topics and the merge settings.
    Maintain = Action::Maintain;
    /// Permission to change a repository's settings and collaborators.
    Administer = Action::Administer;
    /// Permission to transfer a repository, or with [`Deletion`] to delete it.
    Own = Action::Own;
}

markers! {
    RepoUnit::UNIT: Option<Unit>;
    /// Any unit: for what belongs to the repository as a whole, such as its description and stars.
    AnyUnit = None;
    /// The code.
    Code = Some(Unit::Code);
    /// The releases.
    Releases = Some(Unit::Releases);
    /// Workflows and their runs.
    Actions = Some(Unit::Actions);
    /// The wiki.
    Wiki = Some(Unit::Wiki);
    /// Project boards.
    Projects = Some(Unit::Projects);
}

/// Defines parts of a repository that people use by their rights on the code, and for which tokens
/// have a permission of the same name.
macro_rules! token_parts {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug)]
        pub struct $name;

        impl RepoUnit for $name {
            const UNIT: Option<Unit> = Some(Unit::Code);
            const TOKEN: Option<TokenPermission> = Some(TokenPermission::$name);
        }
    )*};
}

token_parts! {
    /// Commit statuses.
    Statuses;
    /// Deployments.
    Deployments;
    /// Security findings.
    SecurityEvents;
    /// Webhooks.
    Webhooks;
    /// The deletion of the repository.
    Deletion;
}

/// The CI secrets and variables.
#[derive(Clone, Copy, Debug)]
pub struct Secrets;

impl RepoUnit for Secrets {
    const UNIT: Option<Unit> = Some(Unit::Actions);
    const TOKEN: Option<TokenPermission> = Some(TokenPermission::Secrets);
}

/// The repository named by the path parameters `owner` and `repo`, on whose unit `U` the viewer has
/// permission `P`. A repository that the viewer may not see is rejected like a missing one. A former
/// address is redirected, but only once the permission is granted.
#[derive(Clone, Debug)]
pub struct Repo<P, U = Code> {
    repository: Repository,
    permission: PhantomData<(P, U)>,
}

impl<P, U> Repo<P, U> {
    /// Returns the repository.
    pub fn into_inner(self) -> Repository {
        self.repository
    }
}

impl<P, U> Deref for Repo<P, U> {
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

impl<P: Permission, U: RepoUnit> FromRequestParts<Arc<AppState>> for Repo<P, U> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repository = find_permitted(parts, state, P::ACTION, U::UNIT, U::TOKEN).await?;
        Ok(Self {
            repository,
            permission: PhantomData,
        })
    }
}

#[boxed::future]
async fn find_permitted(
    parts: &mut Parts,
    state: &AppState,
    action: Action,
    unit: Option<Unit>,
    permission: Option<TokenPermission>,
) -> Result<Repository, ApiError> {
    let RepoPath { owner, repo } = path_parameters(parts).await?;
    let viewer: &Viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
    let repositories = &state.forge.repositories;
    let repository = repositories.find_as(viewer, &owner, &repo).await?;
    let repository = repository.ok_or_else(ApiError::not_found)?;
    let needed = match action {
        Action::Maintain | Action::Administer if parts.method.is_safe() => Some((
            Level::Read,
            permission.unwrap_or(TokenPermission::Administration),
        )),
        _ => permission.map(|it| (action.scope_level(), it)),
    };
    ApiError::require(match needed {
        Some(needed) => authorize_as(viewer, action, unit, needed, &repository),
        None => authorize_unit(viewer, action, unit, Some(&repository)),
    })?;
    // Readers change things too, such as stars.
    domain::read_only::note_owner(repository.owner.id.0);
    if !repository.is_at(&owner, &repo) {
        let present = [repository.owner.name.as_str(), &repository.name];
        return Err(redirect(parts, "repository", &[&owner, &repo], &present));
    }
    Ok(repository)
}

/// Extracts path parameters by name, for use in an extractor.
pub async fn path_parameters<T: DeserializeOwned + Send>(parts: &mut Parts) -> Result<T, ApiError> {
    match Path::from_request_parts(parts, &()).await {
        Ok(Path(path)) => Ok(path),
        Err(error) => Err(ApiError::new(error.status(), error.body_text())),
    }
}

/// Builds a redirect to the request's address with the `former` segments replaced by `present`.
fn redirect(parts: &Parts, noun: &str, former: &[&str], present: &[&str]) -> ApiError {
    let original = parts.extensions.get::<OriginalUri>();
    let uri = original.map_or(&parts.uri, |original| &original.0);
    let mut segments: Vec<&str> = uri.path().split('/').collect();
    let is_former = |window: &[&str]| {
        let mut pairs = window.iter().zip(former);
        pairs.all(|(segment, name)| percent_decode_str(segment).eq(name.bytes()))
    };
    let Some(start) = segments.windows(former.len()).position(is_former) else {
        return ApiError::not_found();
    };
    segments.splice(start..start + former.len(), present.iter().copied());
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
    let message = format!("the {noun} was renamed to {}", present.join("/"));
    match location.try_into() {
        Ok(location) => ApiError::redirect(status, message, location),
        Err(_) => ApiError::not_found(),
    }
}
