//! Creating, changing, deleting and listing teams.

use axum::Json;
use axum::response::Response;
use domain::organizations::TeamFilter;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Members, Org, Owners};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::{Api, TeamAccess, TeamPath};
use crate::api::model::Team;
use crate::api::team_options::TeamOption;

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct TeamQuery {
    /// Text in the name.
    q: String,
    /// Whether to search descriptions too; true by default.
    include_desc: Option<bool>,
}

/// A page of the teams that match a search.
#[derive(Debug, Serialize, ToSchema)]
struct TeamSearchResults {
    ok: bool,
    data: Vec<Team>,
}

async fn find(
    api: &Api,
    filter: TeamFilter<'_>,
    paging: &Paging,
) -> Result<(Vec<Team>, u64), ApiError> {
    let page = api.organizations().teams(&filter, paging.slice()).await?;
    Ok((api.team_models(page.items).await?, page.total))
}

/// Lists an organization's teams.
#[utoipa::path(
    get,
    path = "/orgs/{org}/teams",
    tag = "organization",
    operation_id = "orgListTeams",
    params(PageQuery),
    responses((status = 200, body = [Team])),
)]
pub(super) async fn list(
    api: Api,
    org: Org<Members>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = TeamFilter {
        viewer: Some(&api.viewer),
        organization: Some(org.owner.id),
        ..TeamFilter::default()
    };
    let (teams, total) = find(&api, filter, &paging).await?;
    Ok(paging.respond(&teams, total))
}

/// Searches an organization's teams.
#[utoipa::path(
    get,
    path = "/orgs/{org}/teams/search",
    tag = "organization",
    operation_id = "teamSearch",
    params(TeamQuery, PageQuery),
    responses((status = 200, body = TeamSearchResults)),
)]
pub(super) async fn search(
    api: Api,
    org: Org<Members>,
    Query(query): Query<TeamQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = TeamFilter {
        viewer: Some(&api.viewer),
        organization: Some(org.owner.id),
        text: query.q.trim(),
        in_description: query.include_desc.unwrap_or(true),
        ..TeamFilter::default()
    };
    let (data, total) = find(&api, filter, &paging).await?;
    Ok(paging.respond(&TeamSearchResults { ok: true, data }, total))
}

/// Lists the teams to which the signed-in user belongs directly.
#[utoipa::path(
    get,
    path = "/user/teams",
    tag = "user",
    operation_id = "userListTeams",
    params(PageQuery),
    responses((status = 200, body = [Team])),
)]
pub(super) async fn list_own(api: Api, paging: Paging) -> Result<Response, ApiError> {
    let page = api.caller().own_teams(paging.slice()).await?;
    Ok(paging.respond(&api.team_models(page.items).await?, page.total))
}

/// Creates a team.
#[utoipa::path(
    post,
    path = "/orgs/{org}/teams",
    tag = "organization",
    operation_id = "orgCreateTeam",
    request_body = TeamOption,
    responses((status = 201, body = Team)),
)]
pub(super) async fn create(
    api: Api,
    org: Org<Owners>,
    Body(body): Body<TeamOption>,
) -> Result<(StatusCode, Json<Team>), ApiError> {
    let team = api
        .organizations()
        .create_team(&org.owner, body.apply(None)?)
        .await?;
    Ok((StatusCode::CREATED, Json(api.team_model(team).await?)))
}

/// Gets a team.
#[utoipa::path(
    get,
    path = "/teams/{id}",
    tag = "organization",
    operation_id = "orgGetTeam",
    params(TeamPath),
    responses((status = 200, body = Team)),
)]
pub(super) async fn get(api: Api, access: TeamAccess<Members>) -> Result<Json<Team>, ApiError> {
    Ok(Json(api.team_model(access.team).await?))
}

/// Changes a team's settings.
#[utoipa::path(
    patch,
    path = "/teams/{id}",
    tag = "organization",
    operation_id = "orgEditTeam",
    params(TeamPath),
    request_body = TeamOption,
    responses(
        (status = 200, body = Team),
        (status = 409, description = "It was changed at the same time"),
    ),
)]
pub(super) async fn edit(
    api: Api,
    TeamAccess { org, team }: TeamAccess<Owners>,
    Body(body): Body<TeamOption>,
) -> Result<Json<Team>, ApiError> {
    let settings = body.apply(Some(&team.settings))?;
    let team = api
        .organizations()
        .edit_team(&org.owner, &team, settings)
        .await?;
    Ok(Json(api.team_model(team).await?))
}

/// Deletes a team.
#[utoipa::path(
    delete,
    path = "/teams/{id}",
    tag = "organization",
    operation_id = "orgDeleteTeam",
    params(TeamPath),
    responses(
        (status = 204),
        (status = 422, description = "It is the team Owners, or has child teams"),
    ),
)]
pub(super) async fn delete(
    api: Api,
    TeamAccess { org, team }: TeamAccess<Owners>,
) -> Result<StatusCode, ApiError> {
    api.organizations().delete_team(&org.owner, &team).await?;
    Ok(StatusCode::NO_CONTENT)
}
