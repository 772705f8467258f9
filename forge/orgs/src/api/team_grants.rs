//! A team's members and repositories.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::repositories::Filter;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::{Repository, describe};
use frontend_core::api::user::User;
use frontend_core::permission::Members;
use http::StatusCode;
use serde::Deserialize;

use crate::api::extract::{Api, MemberPath, TeamAccess, TeamPath};
use crate::api::invitations::{OrganizationInvitation, respond_with_invitation};

#[derive(Deserialize)]
pub(super) struct RepositoryPath {
    org: String,
    repo: String,
}

/// Lists a team's own members.
#[utoipa::path(
    get,
    path = "/teams/{id}/members",
    tag = "organization",
    operation_id = "orgListTeamMembers",
    params(TeamPath, PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn members(
    api: Api,
    access: TeamAccess<Members>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = api
        .organizations()
        .team_members(access.team.id, paging.slice())
        .await?;
    Ok(api.respond_with_users(&page, &paging))
}

/// Gets a member of a team.
#[utoipa::path(
    get,
    path = "/teams/{id}/members/{username}",
    tag = "organization",
    operation_id = "orgListTeamMember",
    params(TeamPath, MemberPath),
    responses((status = 200, body = User)),
)]
pub(super) async fn member(
    api: Api,
    access: TeamAccess<Members>,
    Path(path): Path<MemberPath>,
) -> Result<Json<User>, ApiError> {
    let user = api.caller().any_user(&path.username).await?;
    match api
        .organizations()
        .team_has_member(access.team.id, user.id)
        .await?
    {
        true => Ok(Json(api.user_model(&user))),
        false => Err(ApiError::not_found()),
    }
}

/// Adds a user to a team, and if necessary to its organization.
///
/// If the site requires invitations, a user who is not yet a member is invited instead.
#[utoipa::path(
    put,
    path = "/teams/{id}/members/{username}",
    tag = "organization",
    operation_id = "orgAddTeamMember",
    params(TeamPath, MemberPath),
    responses(
        (status = 204),
        (status = 202, body = OrganizationInvitation, description = "The user was invited"),
        (status = 422, description = "The user has the billing role, or there is a block"),
    ),
)]
pub(super) async fn add_member(
    api: Api,
    TeamAccess { org, team }: TeamAccess<Members>,
    Path(path): Path<MemberPath>,
) -> Result<Response, ApiError> {
    let (_, invitation) = api
        .caller()
        .add_team_member(&org, &team, &path.username, None)
        .await?;
    Ok(match invitation {
        Some(invitation) => respond_with_invitation(StatusCode::ACCEPTED, invitation),
        None => StatusCode::NO_CONTENT.into_response(),
    })
}

/// Removes a user from a team.
///
/// The user stays a member of the organization.
#[utoipa::path(
    delete,
    path = "/teams/{id}/members/{username}",
    tag = "organization",
    operation_id = "orgRemoveTeamMember",
    params(TeamPath, MemberPath),
    responses((status = 204), (status = 422, description = "The user is the last owner")),
)]
pub(super) async fn remove_member(
    api: Api,
    TeamAccess { org, team }: TeamAccess<Members>,
    Path(path): Path<MemberPath>,
) -> Result<StatusCode, ApiError> {
    api.caller()
        .remove_team_member(&org, &team, &path.username)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists a team's repositories that the caller may see.
#[utoipa::path(
    get,
    path = "/teams/{id}/repos",
    tag = "organization",
    operation_id = "orgListTeamRepos",
    params(TeamPath, PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn repositories(
    api: Api,
    access: TeamAccess<Members>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = Filter {
        owner: Some(access.org.owner.id),
        team: Some(access.team.id),
        ..Filter::default()
    };
    api.respond_with_repositories(&filter, &paging).await
}

/// Finds a repository of the team's organisation that the viewer may see.
async fn find(
    api: &Api,
    access: &TeamAccess<Members>,
    path: &RepositoryPath,
) -> Result<domain::Repository, ApiError> {
    api.caller()
        .repository_of(&access.org, &path.org, &path.repo)
        .await
}

/// Gets a repository of a team.
#[utoipa::path(
    get,
    path = "/teams/{id}/repos/{org}/{repo}",
    tag = "organization",
    operation_id = "orgListTeamRepo",
    params(TeamPath),
    responses((status = 200, body = Repository)),
)]
pub(super) async fn repository(
    api: Api,
    access: TeamAccess<Members>,
    Path(path): Path<RepositoryPath>,
) -> Result<Json<Repository>, ApiError> {
    let repository = find(&api, &access, &path).await?;
    match api
        .organizations()
        .team_has_repository(&access.team, repository.key)
        .await?
    {
        true if repository.is_visible_to(api.caller().repository_reader()) => Ok(Json(
            describe(&api.state, &repository, &api.viewer, &api.base).await?,
        )),
        _ => Err(ApiError::not_found()),
    }
}

/// Gives a team a repository.
#[utoipa::path(
    put,
    path = "/teams/{id}/repos/{org}/{repo}",
    tag = "organization",
    operation_id = "orgAddTeamRepository",
    params(TeamPath),
    responses((status = 204)),
)]
pub(super) async fn add_repository(
    api: Api,
    access: TeamAccess<Members>,
    Path(path): Path<RepositoryPath>,
) -> Result<StatusCode, ApiError> {
    let repository = find(&api, &access, &path).await?;
    api.caller().require_team_changes(&repository).await?;
    api.organizations()
        .add_team_repository(&access.team, &repository)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Takes a repository from a team.
#[utoipa::path(
    delete,
    path = "/teams/{id}/repos/{org}/{repo}",
    tag = "organization",
    operation_id = "orgRemoveTeamRepository",
    params(TeamPath),
    responses((status = 204), (status = 422, description = "The team has all repositories")),
)]
pub(super) async fn remove_repository(
    api: Api,
    access: TeamAccess<Members>,
    Path(path): Path<RepositoryPath>,
) -> Result<StatusCode, ApiError> {
    let repository = find(&api, &access, &path).await?;
    api.caller().require_team_changes(&repository).await?;
    api.organizations()
        .remove_team_repository(&access.team, &repository)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
