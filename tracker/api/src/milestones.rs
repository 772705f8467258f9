//! Milestones.

use axum::Json;
use axum::extract::Path;
use frontend_core::api::Query;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::StatusCode;
use serde::Deserialize;
use tracker_core::{MilestoneEdit, MilestoneFilter, models};
use utoipa::ToSchema;

use crate::context::{ApiResult, Context, Created, created, paged};
use crate::input::{self, StateFilter, due_date};

pub(crate) fn routes() -> Vec<ApiRoute> {
    vec![routes!(list, create), routes!(get, edit, delete)]
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct MilestoneQuery {
    /// The state; open by default.
    #[param(inline)]
    state: Option<StateFilter>,
    /// A part of the title.
    name: Option<String>,
}

/// The fields of a milestone. A new one needs a title.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
struct MilestoneOption {
    /// An empty title keeps the old one.
    title: String,
    description: Option<String>,
    /// Only the date counts. An empty text removes it.
    due_on: Option<String>,
    /// `open` or `closed`.
    state: String,
}

impl MilestoneOption {
    fn into_edit(self) -> ApiResult<MilestoneEdit> {
        Ok(MilestoneEdit {
            title: Some(self.title).filter(|title| !title.is_empty()),
            description: self.description,
            due: self
                .due_on
                .map(|text| due_date("due_on", &text))
                .transpose()?,
            state: input::state(&self.state)?,
        })
    }
}

type Key = Path<(String, String, String)>;

/// Lists a repository's milestones by due date.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/milestones", operation_id = "issueGetMilestonesList",
    params(MilestoneQuery, PageQuery), responses((status = 200, body = [models::Milestone])),
)]
async fn list(cx: Context<Read>, Query(query): Query<MilestoneQuery>, paging: Paging) -> ApiResult {
    let filter = MilestoneFilter {
        state: query.state.unwrap_or_default().state(),
        title: query.name.unwrap_or_default(),
        ..MilestoneFilter::default()
    };
    let page = cx
        .tracker
        .milestones(&cx.viewer, &cx.repo, &filter, paging.slice())
        .await?;
    Ok(paged(&paging, &page, models::Milestone::new))
}

/// Creates a milestone.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/milestones", operation_id = "issueCreateMilestone",
    request_body = MilestoneOption, responses((status = 201, body = models::Milestone)),
)]
async fn create(
    cx: Context<Write>,
    Body(input): Body<MilestoneOption>,
) -> ApiResult<Created<models::Milestone>> {
    let milestone = cx
        .tracker
        .create_milestone(&cx.viewer, &cx.repo, input.into_edit()?)
        .await?;
    Ok(created(Json(models::Milestone::new(&milestone))))
}

/// Gets a milestone.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/milestones/{milestone}", operation_id = "issueGetMilestone",
    responses((status = 200, body = models::Milestone)),
)]
async fn get(cx: Context<Read>, Path((.., key)): Key) -> ApiResult<Json<models::Milestone>> {
    let milestone = cx.tracker.milestone(&cx.viewer, &cx.repo, &key).await?;
    Ok(Json(models::Milestone::new(&milestone)))
}

/// Edits, closes or reopens a milestone.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/milestones/{milestone}", operation_id = "issueEditMilestone",
    request_body = MilestoneOption, responses((status = 200, body = models::Milestone)),
)]
async fn edit(
    cx: Context<Write>,
    Path((.., key)): Key,
    Body(input): Body<MilestoneOption>,
) -> ApiResult<Json<models::Milestone>> {
    let id = cx.tracker.milestone(&cx.viewer, &cx.repo, &key).await?.id;
    let edited = cx
        .tracker
        .edit_milestone(&cx.viewer, &cx.repo, id, input.into_edit()?);
    Ok(Json(models::Milestone::new(&edited.await?)))
}

/// Deletes a milestone. Its issues stay.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/milestones/{milestone}", operation_id = "issueDeleteMilestone",
    responses((status = 204)),
)]
async fn delete(cx: Context<Write>, Path((.., key)): Key) -> ApiResult<StatusCode> {
    let id = cx.tracker.milestone(&cx.viewer, &cx.repo, &key).await?.id;
    cx.tracker
        .delete_milestone(&cx.viewer, &cx.repo, id)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
