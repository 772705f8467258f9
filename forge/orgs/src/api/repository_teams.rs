//! The teams of a repository.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::organizations::{self, TeamFilter};
use frontend_core::api::ApiError;
use frontend_core::permission::{Administer, AnyUnit, Read, Repo};
use http::StatusCode;
use serde::Deserialize;

use crate::api::extract::Api;
use crate::api::model::Team;
use crate::rules::all_teams;

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct TeamNamePath {
    /// The name of the team.
    team: String,
}

impl Api {
    async fn team_named(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<organizations::Team, ApiError> {
        let found = self
            .organizations()
            .team_by_name_as(&self.viewer, repository.owner.id, name)
            .await?;
        found.ok_or_else(ApiError::not_found)
    }
}

/// Lists a repository's teams.
///
/// Their child teams inherit the access and are not listed.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/teams",
    tag = "repository",
    operation_id = "repoListTeams",
    responses(
        (status = 200, body = [Team]),
        (status = 405, description = "A user owns the repository"),
    ),
)]
pub(super) async fn list(api: Api, repo: Repo<Read, AnyUnit>) -> Result<Response, ApiError> {
    api.caller().require_membership(&repo)?;
    let filter = TeamFilter {
        viewer: Some(&api.viewer),
        repository: Some(repo.key),
        ..TeamFilter::default()
    };
    let teams = all_teams(&api.state, &repo.owner, filter).await?;
    let total = [("x-total-count", teams.len().to_string())];
    Ok((total, Json(api.team_models(teams).await?)).into_response())
}

/// Gets a team if it has the repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/teams/{team}",
    tag = "repository",
    operation_id = "repoCheckTeam",
    params(TeamNamePath),
    responses(
        (status = 200, body = Team),
        (status = 405, description = "A user owns the repository"),
    ),
)]
pub(super) async fn get(
    api: Api,
    repo: Repo<Read, AnyUnit>,
    Path(path): Path<TeamNamePath>,
) -> Result<Json<Team>, ApiError> {
    api.caller().require_membership(&repo)?;
    let team = api.team_named(&repo, &path.team).await?;
    match api
        .organizations()
        .team_has_repository(&team, repo.key)
        .await?
    {
        true => Ok(Json(api.team_model(team).await?)),
        false => Err(ApiError::not_found()),
    }
}

/// Adds a team to a repository.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/teams/{team}",
    tag = "repository",
    operation_id = "repoAddTeam",
    params(TeamNamePath),
    responses(
        (status = 204),
        (status = 405, description = "A user owns the repository"),
        (status = 422, description = "The team has it already"),
    ),
)]
pub(super) async fn add(
    api: Api,
    repo: Repo<Administer>,
    Path(path): Path<TeamNamePath>,
) -> Result<StatusCode, ApiError> {
    api.caller().require_team_changes(&repo).await?;
    let team = api.team_named(&repo, &path.team).await?;
    if api
        .organizations()
        .team_has_repository(&team, repo.key)
        .await?
    {
        return Err(ApiError::invalid("the team already has this repository"));
    }
    api.organizations()
        .add_team_repository(&team, &repo)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Removes a team from a repository.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/teams/{team}",
    tag = "repository",
    operation_id = "repoDeleteTeam",
    params(TeamNamePath),
    responses(
        (status = 204),
        (status = 405, description = "A user owns the repository"),
        (status = 422, description = "The team lacks it, or has all repositories"),
    ),
)]
pub(super) async fn remove(
    api: Api,
    repo: Repo<Administer>,
    Path(path): Path<TeamNamePath>,
) -> Result<StatusCode, ApiError> {
    api.caller().require_team_changes(&repo).await?;
    let team = api.team_named(&repo, &path.team).await?;
    if !api
        .organizations()
        .team_has_repository(&team, repo.key)
        .await?
    {
        return Err(ApiError::invalid("the team does not have this repository"));
    }
    api.organizations()
        .remove_team_repository(&team, &repo)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
