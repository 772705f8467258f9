//! The routes of deployments, and those by which Runtime reports states and stores values.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Action;
use domain::permissions::authorize_unit;
use domain::repositories::is_website;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Deployments, Read, Repo, Write};
use git_id::ObjectId;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use super::FromRuntime;
use crate::Platform;
use crate::client::Service;
use crate::deploy::store::{Model, State};
use crate::deploy::values::Values;
use crate::limits::{MESSAGE_CHARS, VALUES_BYTES};

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct DeploymentPath {
    /// The deployment's id.
    id: i64,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct EnvironmentPath {
    /// The environment's name.
    environment: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DeploymentQuery {
    /// Only the deployments of the commit with this full id.
    commit: Option<String>,
}

/// A request to deploy.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CreateDeploymentOption {
    /// A target in `.devflow/deploy.yml` that has a branch.
    target: String,
}

/// Runtime's report on a deployment.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DeploymentStateOption {
    /// `running`, `success`, `failure` or `cancelled`.
    state: State,
    /// One line of at most 500 characters.
    #[serde(default)]
    description: String,
    /// The address of the app or of a log. Without it, the previous one stays.
    url: Option<String>,
}

/// List a repository's deployments, newest first
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/devflow/deployments",
    operation_id = "repoListDeployments",
    tag = "repository",
    params(DeploymentQuery, PageQuery),
    responses((status = 200, body = Vec<Model>)),
)]
pub(super) async fn list(
    Extension(platform): Extension<Platform>,
    repo: Repo<Read, Deployments>,
    paging: Paging,
    Query(query): Query<DeploymentQuery>,
) -> Result<Response, ApiError> {
    let commit = query
        .commit
        .map(|text| text.to_ascii_lowercase().parse::<ObjectId>());
    let commit = commit
        .transpose()
        .map_err(|_| ApiError::invalid("`commit` must be a full commit id"))?;
    let commit = commit.map(|id| id.to_string());
    let page = platform
        .deployments(repo.key, commit.as_deref(), paging.slice())
        .await?;
    let models = Vec::from_iter(page.items.into_iter().map(Model::from));
    Ok(paging.respond(&models, page.total))
}

/// Deploy the branch of a target, once its checks have passed
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/devflow/deployments",
    operation_id = "repoCreateDeployment",
    tag = "repository",
    request_body = CreateDeploymentOption,
    responses((status = 201, body = Model), (status = 409, description = "Runtime is off")),
)]
pub(super) async fn create(
    Extension(platform): Extension<Platform>,
    Extension(viewer): Extension<domain::Viewer>,
    repo: Repo<Write, Deployments>,
    Body(option): Body<CreateDeploymentOption>,
) -> Result<(StatusCode, Json<Model>), ApiError> {
    if viewer.user().is_some_and(|user| user.job.is_some()) {
        let message = "a job deploys with the action devflow/runtime-deploy";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let deployment = Box::pin(platform.request_deployment(&repo, option.target.trim())).await?;
    Ok((StatusCode::CREATED, Json(deployment.into())))
}

/// Get a deployment
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/devflow/deployments/{id}",
    operation_id = "repoGetDeployment",
    tag = "repository",
    params(DeploymentPath),
    responses((status = 200, body = Model)),
)]
pub(super) async fn get(
    Extension(platform): Extension<Platform>,
    repo: Repo<Read, Deployments>,
    Path(path): Path<DeploymentPath>,
) -> Result<Json<Model>, ApiError> {
    Ok(Json(platform.deployment(repo.key, path.id).await?.into()))
}

/// Report the state of a deployment, as Runtime
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/devflow/deployments/{id}/status",
    operation_id = "repoSetDeploymentState",
    tag = "repository",
    params(DeploymentPath),
    request_body = DeploymentStateOption,
    responses((status = 200, body = Model), (status = 409, description = "It has ended or has not started")),
)]
pub(super) async fn set_state(
    repo: Repo<Write, Deployments>,
    runtime: FromRuntime,
    Path(path): Path<DeploymentPath>,
    Body(option): Body<DeploymentStateOption>,
) -> Result<Json<Model>, ApiError> {
    let (description, url) = (
        option.description.trim(),
        option.url.as_deref().map(str::trim),
    );
    if matches!(option.state, State::Waiting | State::Queued) {
        return Err(ApiError::invalid(
            "`state` must be running, success, failure or cancelled",
        ));
    }
    if description.chars().count() > MESSAGE_CHARS || description.contains(char::is_control) {
        let message =
            format!("`description` must be one line of at most {MESSAGE_CHARS} characters");
        return Err(ApiError::invalid(message));
    }
    if !url.is_none_or(is_website) {
        return Err(ApiError::invalid(
            "`url` must be an http:// or https:// address of at most 1024 bytes",
        ));
    }
    let recorded =
        runtime
            .platform
            .record_state((repo.key, path.id), option.state, description, url);
    Ok(Json(recorded.await?.into()))
}

/// Replace the secrets, service addresses and flags of an environment, as Runtime
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/devflow/environments/{environment}",
    operation_id = "repoSetDevFlowValues",
    tag = "repository",
    params(EnvironmentPath),
    request_body = Values,
    responses((status = 204)),
)]
pub(super) async fn set_values(
    repo: Repo<Write, Deployments>,
    runtime: FromRuntime,
    Path(path): Path<EnvironmentPath>,
    Body(values): Body<Values, VALUES_BYTES>,
) -> Result<StatusCode, ApiError> {
    runtime
        .platform
        .store_values(&repo, &path.environment, values)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete the values of an environment, as Runtime or an administrator
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/devflow/environments/{environment}",
    operation_id = "repoDeleteDevFlowValues",
    tag = "repository",
    params(EnvironmentPath),
    responses((status = 204)),
)]
pub(super) async fn delete_values(
    Extension(platform): Extension<Platform>,
    Extension(viewer): Extension<domain::Viewer>,
    repo: Repo<Write, Deployments>,
    Path(path): Path<EnvironmentPath>,
) -> Result<StatusCode, ApiError> {
    if platform
        .services
        .require_caller(Service::Runtime, &viewer)
        .is_err()
    {
        ApiError::require(authorize_unit(
            &viewer,
            Action::Administer,
            Some(domain::Unit::Code),
            Some(&repo),
        ))?;
    }
    platform.delete_values(&repo, &path.environment).await?;
    Ok(StatusCode::NO_CONTENT)
}
