//! Gitea's operations on runners and registration tokens.

use axum::Json;
use axum::response::Response;
use ci_dispatch::runners::{DEFAULT_GROUP, Health, Runner, RunnerFilter};
use ci_management::group_id;
use domain::automations::Pause;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::routes;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Routes;
use crate::context::{Context, ScopeKind};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list))
        .routes(routes!(get, update, delete))
        .routes(routes!(get_token, create_token))
        .routes(routes!(reset_token))
}

/// A page of runners.
#[derive(Serialize, ToSchema)]
struct ActionRunnersResponse {
    total_count: u64,
    runners: Vec<ActionRunner>,
}

/// A runner.
#[derive(Serialize, ToSchema)]
struct ActionRunner {
    id: i64,
    name: String,
    /// `online` or `offline`.
    status: &'static str,
    busy: bool,
    disabled: bool,
    /// Why it is paused until an administrator takes it over, as in `Automation`.
    paused_reason: Option<&'static str>,
    ephemeral: bool,
    labels: Vec<ActionRunnerLabel>,
    version: String,
    /// 0 for the default group.
    runner_group_id: i64,
    runner_group_name: String,
    last_contact_at: String,
}

/// A label of a runner.
#[derive(Serialize, ToSchema)]
struct ActionRunnerLabel {
    /// Its position among the runner's labels.
    id: i64,
    name: String,
    /// Always `custom`.
    r#type: &'static str,
}

impl ActionRunner {
    fn new(context: &Context, runner: Runner) -> Self {
        let is_offline = runner.health(context.engine.db.now()) == Health::Offline;
        let labels = (0..)
            .zip(runner.labels.0)
            .map(|(id, name)| ActionRunnerLabel {
                id,
                name,
                r#type: "custom",
            });
        Self {
            id: runner.id.0,
            name: runner.name,
            status: if is_offline { "offline" } else { "online" },
            busy: runner.is_busy,
            disabled: runner.is_disabled,
            paused_reason: runner.pause.map(Pause::as_str),
            ephemeral: runner.is_ephemeral,
            labels: labels.collect(),
            version: runner.version,
            runner_group_id: runner.group_id.map_or(0, |id| id.0),
            runner_group_name: runner
                .group_name
                .unwrap_or_else(|| DEFAULT_GROUP.to_owned()),
            last_contact_at: rfc3339(runner.last_seen),
        }
    }
}

/// The changes to a runner. At least one is required.
#[derive(Deserialize, ToSchema)]
struct EditActionRunnerOption {
    /// Whether it gets no new jobs.
    disabled: Option<bool>,
    /// A group of the runner's scope, or 0 for the default group.
    runner_group_id: Option<i64>,
}

/// The token with which runners register.
#[derive(Serialize, ToSchema)]
struct RegistrationToken {
    token: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct RunnerQuery {
    /// Only disabled or only enabled runners.
    disabled: Option<bool>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct TokenQuery {
    /// The group that the runners join; by default none.
    runner_group_id: Option<i64>,
}

/// Lists runners. The site's list has those of all scopes.
#[utoipa::path(get, path = "/runners", operation_id = "get{Scope}Runners",
    params(RunnerQuery, PageQuery), responses((status = 200, body = ActionRunnersResponse)))]
async fn list(
    context: Context,
    paging: Paging,
    Query(query): Query<RunnerQuery>,
) -> Result<Response, ApiError> {
    let scopes = (context.kind != ScopeKind::Site).then(|| vec![context.runner_scope()]);
    let filter = RunnerFilter {
        scopes,
        is_disabled: query.disabled,
        ..RunnerFilter::default()
    };
    let page = context.runners.list(&filter, paging.slice()).await?;
    let runners = page
        .items
        .into_iter()
        .map(|it| ActionRunner::new(&context, it))
        .collect();
    Ok(paging.respond(
        &ActionRunnersResponse {
            total_count: page.total,
            runners,
        },
        page.total,
    ))
}

/// Gets a runner.
#[utoipa::path(get, path = "/runners/{runner_id}", operation_id = "get{Scope}Runner",
    params(("runner_id" = i64, Path)), responses((status = 200, body = ActionRunner)))]
async fn get(context: Context) -> Result<Json<ActionRunner>, ApiError> {
    Ok(Json(ActionRunner::new(&context, context.runner().await?)))
}

/// Disables or enables a runner, or moves it to a group.
#[utoipa::path(patch, path = "/runners/{runner_id}", operation_id = "update{Scope}Runner",
    params(("runner_id" = i64, Path)), request_body = EditActionRunnerOption,
    responses((status = 200, body = ActionRunner)))]
async fn update(
    context: Context,
    Body(body): Body<EditActionRunnerOption>,
) -> Result<Json<ActionRunner>, ApiError> {
    if body.disabled.is_none() && body.runner_group_id.is_none() {
        return Err(ApiError::invalid(
            "missing field `disabled` or `runner_group_id`",
        ));
    }
    let runner = context
        .change_runner(body.disabled, body.runner_group_id)
        .await?;
    Ok(Json(ActionRunner::new(&context, runner)))
}

/// Deletes a runner.
#[utoipa::path(delete, path = "/runners/{runner_id}", operation_id = "delete{Scope}Runner",
    params(("runner_id" = i64, Path)), responses((status = 204)))]
async fn delete(context: Context) -> Result<StatusCode, ApiError> {
    context.delete_runner().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets the registration token, as older versions of Gitea do.
#[utoipa::path(get, path = "/runners/registration-token", operation_id = "{scope}GetRunnerRegistrationToken",
    params(TokenQuery), responses((status = 200, body = RegistrationToken)))]
async fn get_token(
    context: Context,
    query: Query<TokenQuery>,
) -> Result<Json<RegistrationToken>, ApiError> {
    create_token(context, query).await
}

/// Returns the registration token. The first call creates it.
#[utoipa::path(post, path = "/runners/registration-token", operation_id = "{scope}CreateRunnerRegistrationToken",
    params(TokenQuery), responses((status = 200, body = RegistrationToken)))]
async fn create_token(
    context: Context,
    Query(query): Query<TokenQuery>,
) -> Result<Json<RegistrationToken>, ApiError> {
    context.require_token_scopes()?;
    let group = query.runner_group_id.and_then(group_id);
    let token = context
        .runners
        .registration_token(context.runner_scope(), group)
        .await?;
    Ok(Json(RegistrationToken { token }))
}

/// Replaces the registration token. Registered runners keep working.
#[utoipa::path(post, path = "/runners/registration-token/reset", operation_id = "{scope}ResetRunnerRegistrationToken",
    params(TokenQuery), responses((status = 200, body = RegistrationToken)))]
async fn reset_token(
    context: Context,
    Query(query): Query<TokenQuery>,
) -> Result<Json<RegistrationToken>, ApiError> {
    context.require_token_scopes()?;
    let token = context
        .reset_token(query.runner_group_id.unwrap_or(0))
        .await?;
    Ok(Json(RegistrationToken { token }))
}
