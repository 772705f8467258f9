use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::repositories::Filter;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::model::{Repository, describe};
use crate::api::repositories;
use crate::manage;

/// Options for creating a fork.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateForkOption {
    /// The fork's name; by default the name of the original.
    name: Option<String>,
    /// The organization that gets the fork; by default the signed-in user does.
    organization: Option<String>,
}

/// Forks a repository into the signed-in user's account or an organization.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/forks",
    tag = "repository",
    operation_id = "createFork",
    request_body = CreateForkOption,
    responses((status = 202, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn create(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Read>,
    Body(body): Body<CreateForkOption>,
) -> Result<(StatusCode, Json<Repository>), ApiError> {
    let namespace = manage::fork_owner(&state, &viewer, body.organization.as_deref()).await?;
    let fork = manage::fork(&state, &repo, namespace, body.name.as_deref()).await?;
    Ok((
        StatusCode::ACCEPTED,
        Json(describe(&state, &fork, &viewer, &base).await?),
    ))
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct ForksQuery {
    /// Lists the public and internal forks at any depth, which stay visible if the repository is private.
    exposed: Option<bool>,
}

/// Lists forks.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/forks",
    tag = "repository",
    operation_id = "listForks",
    params(PageQuery, ForksQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
    repo: Repo<Read>,
    Query(query): Query<ForksQuery>,
) -> Result<Response, ApiError> {
    let is_exposed = query.exposed == Some(true);
    let filter = Filter {
        fork_of: (!is_exposed).then_some(repo.key),
        exposed_forks_of: is_exposed.then_some(repo.key),
        ..Filter::default()
    };
    repositories::list(&state, &viewer, &base, &filter, &paging).await
}
