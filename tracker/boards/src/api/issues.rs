//! The boards of an issue, and the burndown of a milestone.

use axum::extract::Path;
use axum::{Extension, Json};
use domain::Repository;
use frontend_core::api::ApiError;
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use serde::Serialize;
use tracker_core::models;
use utoipa::ToSchema;

use super::ApiResult;
use crate::burndown::{Point, burndown};
use crate::cards::CardId;
use crate::extract::Caller;
use crate::owner::Scope;

pub(super) fn routes() -> Vec<ApiRoute> {
    vec![routes!(projects), routes!(get_burndown)]
}

type Key = Path<(String, String, String)>;

/// The tracker's use cases check the permission and the token's scope.
async fn find(Caller(tracker, viewer): &Caller, owner: &str, name: &str) -> ApiResult<Repository> {
    let found = tracker
        .state
        .forge
        .repositories
        .find_as(viewer, owner, name);
    found.await?.ok_or_else(ApiError::not_found)
}

/// A board that holds an issue.
#[derive(Serialize, ToSchema)]
struct IssueProject {
    /// The board's organisation, or its repository as `owner/name`.
    owner: String,
    number: u64,
    name: String,
    html_url: String,
    card: CardId,
    /// The name of the card's column.
    column: String,
}

/// Lists the boards that hold an issue or a pull request, as far as the caller may read them.
#[utoipa::path(
    get, path = "/issues/{index}/projects", operation_id = "ListProjects",
    responses((status = 200, body = [IssueProject])),
)]
async fn projects(
    caller: Caller,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name, index)): Key,
) -> ApiResult<Json<Vec<IssueProject>>> {
    let repository = find(&caller, &owner, &name).await?;
    let Caller(tracker, viewer) = &caller;
    let issue = tracker.issue(viewer, &repository, index.parse().unwrap_or(0));
    let (issue, mut models) = (issue.await?, Vec::new());
    for scope in Scope::around(tracker, viewer, &repository).await? {
        let placements = scope.placements(issue.id).await?.into_iter();
        models.extend(placements.filter_map(|it| {
            Some(IssueProject {
                owner: scope.name(),
                number: it.number,
                name: it.name,
                html_url: format!("{}{}/{}", base.as_str(), scope.path(), it.number),
                card: it.card?,
                column: it.status?,
            })
        }));
    }
    Ok(Json(models))
}

/// The progress of a milestone over time.
#[derive(Serialize, ToSchema)]
struct MilestoneBurndown {
    milestone: models::Milestone,
    days: Vec<Point>,
}

/// Gets the open and total counts of a milestone for each day.
#[utoipa::path(
    get, path = "/milestones/{milestone}/burndown", operation_id = "GetMilestoneBurndown",
    responses((status = 200, body = MilestoneBurndown)),
)]
async fn get_burndown(
    caller: Caller,
    Path((owner, name, key)): Key,
) -> ApiResult<Json<MilestoneBurndown>> {
    let repository = find(&caller, &owner, &name).await?;
    let Caller(tracker, viewer) = &caller;
    let milestone = tracker.milestone(viewer, &repository, &key).await?;
    Ok(Json(MilestoneBurndown {
        days: burndown(tracker, viewer, &repository, &milestone).await?,
        milestone: models::Milestone::new(&milestone),
    }))
}
