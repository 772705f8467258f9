//! The collaborators of a repository, and the other users who have access to it.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use domain::permissions::RepositoryRole;
use domain::permissions::{AccessLevel, Reason, Rights};
use domain::tokens::Category;
use domain::{Repository, Slice, Unit};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::browsing;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::permission::{Administer, AnyUnit, Read, Repo};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::{Api, parse_choice};
use crate::rules::find_collaborator_candidate;

/// The most assignees or reviewers in a response without `page`, which Gitea's clients do not send.
const UNPAGED_USERS: u32 = 1000;

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct CollaboratorPath {
    /// The name of the user.
    collaborator: String,
}

/// A collaborator's level.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct AddCollaboratorOption {
    /// `read`, `write` or `admin`. By default a collaborator keeps the level, and a new one gets `write`.
    permission: Option<String>,
}

/// A user, with the level as a collaborator.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Collaborator {
    #[serde(flatten)]
    user: User,
    /// `read`, `write` or `admin`. Gitea has no such field.
    permission: &'static str,
}

/// A user's level on a repository's code, from all sources.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct RepoCollaboratorPermission {
    /// `none`, `read`, `write`, `admin` or `owner`.
    permission: &'static str,
    /// The same as `permission`.
    role_name: &'static str,
    user: User,
}

impl Api {
    async fn candidate(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<domain::User, ApiError> {
        let found =
            find_collaborator_candidate(&self.state, &self.viewer, repository, name).await?;
        found.ok_or_else(|| ApiError::invalid("the user does not exist"))
    }

    async fn respond_with_granted(
        &self,
        repository: &Repository,
        rights: Rights,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        self.caller().require_insider(repository)?;
        let slice = match paging.requested_page() {
            None | Some(0) => Slice {
                limit: UNPAGED_USERS,
                offset: 0,
            },
            Some(_) => paging.slice(),
        };
        let page = self
            .repositories()
            .granted_users(repository, rights, slice)
            .await?;
        Ok(self.respond_with_users(&page, paging))
    }
}

/// Lists a repository's collaborators.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/collaborators",
    tag = "repository",
    operation_id = "repoListCollaborators",
    params(PageQuery),
    responses((status = 200, body = [Collaborator])),
)]
pub(super) async fn list(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    paging: Paging,
) -> Result<Response, ApiError> {
    api.caller().require_insider(&repo)?;
    let page = api
        .repositories()
        .collaborators(repo.key, paging.slice())
        .await?;
    let models = page.items.iter().map(|collaborator| Collaborator {
        user: api.user_model(&collaborator.user),
        permission: collaborator.role.level().as_str(),
    });
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}

/// Checks whether a user is a collaborator.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/collaborators/{collaborator}",
    tag = "repository",
    operation_id = "repoCheckCollaborator",
    params(CollaboratorPath),
    responses((status = 204), (status = 422, description = "The user does not exist")),
)]
pub(super) async fn check(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    Path(path): Path<CollaboratorPath>,
) -> Result<StatusCode, ApiError> {
    api.caller().require_insider(&repo)?;
    let user = api.candidate(&repo, &path.collaborator).await?;
    let level = api
        .repositories()
        .collaborator_level(repo.key, user.id)
        .await?;
    level
        .map(|_| StatusCode::NO_CONTENT)
        .ok_or_else(ApiError::not_found)
}

/// Adds a collaborator or changes the level.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/collaborators/{collaborator}",
    tag = "repository",
    operation_id = "repoAddCollaborator",
    params(CollaboratorPath),
    request_body = AddCollaboratorOption,
    responses((status = 204)),
)]
pub(super) async fn put(
    api: Api,
    repo: Repo<Administer>,
    Path(path): Path<CollaboratorPath>,
    Body(body): Body<AddCollaboratorOption>,
) -> Result<StatusCode, ApiError> {
    api.privileged_user()?;
    let given = body.permission.as_deref();
    let given = parse_choice(
        "permission",
        given,
        RepositoryRole::parse,
        "read, triage, write, maintain or admin",
    )?;
    let user = api.candidate(&repo, &path.collaborator).await?;
    api.caller().put_collaborator(&repo, &user, given).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Removes a collaborator.
///
/// Administrators remove anyone, and collaborators themselves.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/collaborators/{collaborator}",
    tag = "repository",
    operation_id = "repoDeleteCollaborator",
    params(CollaboratorPath),
    responses((status = 204), (status = 422, description = "The user does not exist")),
)]
pub(super) async fn remove(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    Path(path): Path<CollaboratorPath>,
) -> Result<StatusCode, ApiError> {
    api.caller()
        .require_collaborator_removal(&repo, &path.collaborator)?;
    let user = api.candidate(&repo, &path.collaborator).await?;
    api.repositories().remove_collaborator(&repo, &user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets a user's level on a repository.
///
/// Its administrators get anyone's, and other users their own.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/collaborators/{collaborator}/permission",
    tag = "repository",
    operation_id = "repoGetRepoPermissions",
    params(CollaboratorPath),
    responses((status = 200, body = RepoCollaboratorPermission)),
)]
pub(super) async fn permission(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    Path(path): Path<CollaboratorPath>,
) -> Result<Json<RepoCollaboratorPermission>, ApiError> {
    let viewer = browsing(&api.viewer, Category::Repository)?;
    let user = if viewer.name.eq_ignore_ascii_case(&path.collaborator) {
        viewer.clone()
    } else if repo.rights_of(api.privileged_user()?).level() >= AccessLevel::Admin {
        let found = find_collaborator_candidate(&api.state, &api.viewer, &repo, &path.collaborator);
        found.await?.ok_or_else(ApiError::not_found)?
    } else {
        return Err(ApiError::forbidden(Reason::NotPermitted));
    };
    let level = api
        .caller()
        .rights_of(&repo, &user)
        .await?
        .level_on(Unit::Code);
    Ok(Json(RepoCollaboratorPermission {
        permission: level.as_str(),
        role_name: level.as_str(),
        user: api.user_model(&user),
    }))
}

/// Lists the users who may write a repository's code, issues or pull requests.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/assignees",
    tag = "repository",
    operation_id = "repoGetAssignees",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn assignees(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let rights = [Unit::Code, Unit::Issues, Unit::Pulls].map(Rights::to_write);
    api.respond_with_granted(&repo, Rights::from_iter(rights), &paging)
        .await
}

/// Lists the users who were granted access to a repository's pull requests.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/reviewers",
    tag = "repository",
    operation_id = "repoGetReviewers",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn reviewers(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let rights = Rights::of_unit(Unit::Pulls, AccessLevel::Read);
    api.respond_with_granted(&repo, rights, &paging).await
}
