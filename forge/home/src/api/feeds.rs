//! Activity feeds and heatmaps.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use domain::TeamId;
use domain::permissions::{Audience, authorize_organization, privileged_user};
use domain::social::Feed;
use domain::tokens::{Category, Level};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::describe_all;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Anyone, Org, Read, Repo};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::activity::Activity;
use crate::api::call::Call;
use crate::pages::parse_day;

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct DateQuery {
    /// Only the activities of this day in UTC, as `YYYY-MM-DD`.
    date: String,
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct ActorQuery {
    /// Only the user's own activities. Only the user and administrators get any others.
    #[serde(rename = "only-performed-by")]
    only_performed_by: bool,
}

/// The number of a user's activities in one hour.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct UserHeatmapData {
    /// The start of the hour, in seconds since the Unix epoch.
    timestamp: u64,
    contributions: u64,
}

impl Call {
    /// Responds with a feed. `receiver` is the id of the account whose feed it is.
    async fn feed(
        &self,
        feed: Feed,
        receiver: i64,
        query: &DateQuery,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        self.browse(Category::Repository)?;
        let day = parse_day(&query.date);
        if day.is_none() && !query.date.is_empty() {
            return Err(ApiError::invalid(
                "invalid parameter `date`: use the form YYYY-MM-DD",
            ));
        }
        let page = self
            .social
            .feed(&self.viewer, feed, day, paging.slice())
            .await?;
        let mut repositories: Vec<_> = page.items.iter().map(|it| it.repository.clone()).collect();
        repositories.sort_by_key(|repository| repository.key);
        repositories.dedup_by_key(|repository| repository.key);
        let models = describe_all(&self.state, &repositories, &self.viewer, &self.base).await?;
        let activities = page.items.iter().filter_map(|activity| {
            let repository = models
                .iter()
                .find(|model| model.id() == activity.repository.key.0)?;
            Some(Activity::of(
                activity,
                repository.clone(),
                receiver,
                &self.base,
            ))
        });
        Ok(paging.respond(&Vec::from_iter(activities), page.total))
    }
}

/// Lists the activities on a user's dashboard, or those of the user.
#[utoipa::path(
    get,
    path = "/users/{name}/activities/feeds",
    tag = "user",
    operation_id = "userListActivityFeeds",
    params(("name" = String, Path, description = "The user name"), ActorQuery, DateQuery, PageQuery),
    responses((status = 200, body = [Activity])),
)]
pub(super) async fn of_user(
    call: Call,
    paging: Paging,
    Path(name): Path<String>,
    Query(query): Query<DateQuery>,
    Query(actor): Query<ActorQuery>,
) -> Result<Response, ApiError> {
    let account = call.account(&name).await?;
    let is_trusted =
        privileged_user(&call.viewer).is_some_and(|user| user.id == account.id || user.is_admin);
    let feed = match is_trusted && !actor.only_performed_by {
        _ if account.is_organization => Feed::Owner(account.id),
        true => Feed::Dashboard(account.id),
        false => Feed::Actor(account.id),
    };
    call.feed(feed, account.id.0, &query, &paging).await
}

/// Lists the activities in an organization's repositories.
#[utoipa::path(
    get,
    path = "/orgs/{org}/activities/feeds",
    tag = "organization",
    operation_id = "orgListActivityFeeds",
    params(("org" = String, Path, description = "The organization name"), DateQuery, PageQuery),
    responses((status = 200, body = [Activity])),
)]
pub(super) async fn of_organization(
    call: Call,
    paging: Paging,
    org: Org<Anyone>,
    Query(query): Query<DateQuery>,
) -> Result<Response, ApiError> {
    let id = org.owner.id;
    call.feed(Feed::Owner(id), id.0, &query, &paging).await
}

/// Lists the activities in a team's repositories.
#[utoipa::path(
    get,
    path = "/teams/{id}/activities/feeds",
    tag = "organization",
    operation_id = "orgListTeamActivityFeeds",
    params(("id" = i64, Path, description = "The team id"), DateQuery, PageQuery),
    responses((status = 200, body = [Activity])),
)]
pub(super) async fn of_team(
    call: Call,
    paging: Paging,
    Path(id): Path<String>,
    Query(query): Query<DateQuery>,
) -> Result<Response, ApiError> {
    let organizations = &call.state.forge.organizations;
    let id = TeamId(id.parse().map_err(|_| ApiError::not_found())?);
    let team = organizations
        .team_as(&call.viewer, id)
        .await?
        .ok_or_else(ApiError::not_found)?;
    let organization = organizations
        .namespace_by_id(&call.viewer, team.organization)
        .await?;
    let organization = organization.filter(|it| it.includes(&call.viewer, Audience::Members));
    let organization = organization.ok_or_else(ApiError::not_found)?;
    ApiError::require(authorize_organization(
        &call.viewer,
        Audience::Members,
        Level::Read,
        &organization,
    ))?;
    call.feed(Feed::Team(id), team.organization.0, &query, &paging)
        .await
}

/// Lists the activities in a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/activities/feeds",
    tag = "repository",
    operation_id = "repoListActivityFeeds",
    params(DateQuery, PageQuery),
    responses((status = 200, body = [Activity])),
)]
pub(super) async fn of_repository(
    call: Call,
    paging: Paging,
    repo: Repo<Read, AnyUnit>,
    Query(query): Query<DateQuery>,
) -> Result<Response, ApiError> {
    call.feed(Feed::Repository(repo.key), repo.owner.id.0, &query, &paging)
        .await
}

/// Counts a user's activities in each hour of the last year.
#[utoipa::path(
    get,
    path = "/users/{name}/heatmap",
    tag = "user",
    operation_id = "userGetHeatmapData",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 200, body = [UserHeatmapData])),
)]
pub(super) async fn heatmap(
    call: Call,
    Path(name): Path<String>,
) -> Result<Json<Vec<UserHeatmapData>>, ApiError> {
    let feed = Feed::Actor(call.account(&name).await?.id);
    let hours = call.social.heatmap(&call.viewer, feed).await?.into_iter();
    let hours = hours.map(|(start, contributions)| UserHeatmapData {
        timestamp: start.seconds(),
        contributions,
    });
    Ok(Json(hours.collect()))
}
