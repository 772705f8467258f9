//! GitHub's operations on runner groups.

use axum::Json;
use axum::response::Response;
use ci_dispatch::runners::{GroupSettings, RunnerGroup};
use ci_management::check_repository_count;
use domain::RepositoryKey;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Unsupported};
use frontend_core::routes;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Routes;
use crate::context::Context;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list, create))
        .routes(routes!(get, update, delete))
}

/// A page of runner groups.
#[derive(Serialize, ToSchema)]
struct ActionRunnerGroupList {
    total_count: u64,
    runner_groups: Vec<ActionRunnerGroup>,
}

/// A group of runners.
#[derive(Serialize, ToSchema)]
struct ActionRunnerGroup {
    id: i64,
    name: String,
    visibility: ActionRunnerGroupVisibility,
    selected_repository_ids: Vec<i64>,
    runner_count: u64,
}

/// The repositories that may use a runner group.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum ActionRunnerGroupVisibility {
    All,
    Selected,
}

/// The settings of a runner group. An absent field keeps its value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
struct ActionRunnerGroupOption {
    name: Option<String>,
    visibility: Option<ActionRunnerGroupVisibility>,
    /// Implies the visibility `selected`.
    selected_repository_ids: Option<Vec<i64>>,
    /// Only true is supported.
    allows_public_repositories: Option<bool>,
    runners: Unsupported,
    restricted_to_workflows: Unsupported,
    selected_workflows: Unsupported,
}

fn model(
    RunnerGroup {
        id,
        name,
        repositories,
        runner_count,
        ..
    }: RunnerGroup,
) -> ActionRunnerGroup {
    let visibility = match repositories.0 {
        Some(_) => ActionRunnerGroupVisibility::Selected,
        None => ActionRunnerGroupVisibility::All,
    };
    let selected_repository_ids = repositories.iter().flatten().map(|key| key.0).collect();
    ActionRunnerGroup {
        id: id.0,
        name,
        visibility,
        selected_repository_ids,
        runner_count,
    }
}

async fn save(
    context: &Context,
    old: Option<RunnerGroup>,
    body: ActionRunnerGroupOption,
) -> Result<Json<ActionRunnerGroup>, ApiError> {
    if body.allows_public_repositories == Some(false) {
        return Err(ApiError::invalid(
            "invalid field `allows_public_repositories`: select the repositories instead",
        ));
    }
    let kept = old.as_ref().and_then(|old| old.repositories.0.clone());
    let keys = body
        .selected_repository_ids
        .map(|ids| Vec::from_iter(ids.into_iter().map(RepositoryKey)));
    let repositories = match (body.visibility, keys) {
        (Some(ActionRunnerGroupVisibility::All), Some(keys)) if !keys.is_empty() => {
            return Err(ApiError::invalid(
                "`selected_repository_ids` needs the visibility `selected`",
            ));
        }
        (Some(ActionRunnerGroupVisibility::All), _) => None,
        (Some(ActionRunnerGroupVisibility::Selected), None) => Some(kept.unwrap_or_default()),
        (None, None) => kept,
        (_, Some(keys)) => {
            check_repository_count(keys.len())?;
            let known = Vec::from_iter(
                context
                    .repository_names(&keys)
                    .await?
                    .into_iter()
                    .map(|(key, _)| key),
            );
            if let Some(key) = keys.iter().find(|key| !known.contains(key)) {
                return Err(ApiError::invalid(format!(
                    "there is no repository {key} here"
                )));
            }
            Some(known)
        }
    };
    let name = body
        .name
        .or(old.as_ref().map(|old| old.name.clone()))
        .unwrap_or_default();
    Ok(Json(model(
        context
            .save_group(old.as_ref(), &GroupSettings { name, repositories })
            .await?,
    )))
}

/// Lists runner groups, without the default one.
#[utoipa::path(get, path = "/runner-groups", operation_id = "{scope}ListRunnerGroups",
    params(PageQuery), responses((status = 200, body = ActionRunnerGroupList)))]
async fn list(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let page = context
        .runners
        .groups(context.runner_scope(), paging.slice())
        .await?;
    let runner_groups = page.items.into_iter().map(model).collect();
    Ok(paging.respond(
        &ActionRunnerGroupList {
            total_count: page.total,
            runner_groups,
        },
        page.total,
    ))
}

/// Creates a runner group.
#[utoipa::path(post, path = "/runner-groups", operation_id = "{scope}CreateRunnerGroup",
    request_body = ActionRunnerGroupOption, responses((status = 201, body = ActionRunnerGroup)))]
async fn create(
    context: Context,
    Body(body): Body<ActionRunnerGroupOption>,
) -> Result<(StatusCode, Json<ActionRunnerGroup>), ApiError> {
    Ok((StatusCode::CREATED, save(&context, None, body).await?))
}

/// Gets a runner group.
#[utoipa::path(get, path = "/runner-groups/{runner_group_id}", operation_id = "{scope}GetRunnerGroup",
    params(("runner_group_id" = i64, Path)), responses((status = 200, body = ActionRunnerGroup)))]
async fn get(context: Context) -> Result<Json<ActionRunnerGroup>, ApiError> {
    Ok(Json(model(context.group().await?)))
}

/// Changes a runner group.
#[utoipa::path(patch, path = "/runner-groups/{runner_group_id}", operation_id = "{scope}EditRunnerGroup",
    params(("runner_group_id" = i64, Path)), request_body = ActionRunnerGroupOption,
    responses((status = 200, body = ActionRunnerGroup)))]
async fn update(
    context: Context,
    Body(body): Body<ActionRunnerGroupOption>,
) -> Result<Json<ActionRunnerGroup>, ApiError> {
    save(&context, Some(context.group().await?), body).await
}

/// Deletes a runner group that has no runners.
#[utoipa::path(delete, path = "/runner-groups/{runner_group_id}", operation_id = "{scope}DeleteRunnerGroup",
    params(("runner_group_id" = i64, Path)), responses((status = 204)))]
async fn delete(context: Context) -> Result<StatusCode, ApiError> {
    context.delete_group().await?;
    Ok(StatusCode::NO_CONTENT)
}
